/** Asks a server or a pooler for its certificate, as a client does, and leaves before the login. */
import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:tls';
import type { Endpoint } from '../../cluster/endpoints.js';
import { within } from '../lib/clock.js';
import type { Engine } from './engine.js';

/** Its length, and the code 80877103. */
const sslRequest = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);

/**
 * Undefined if it declines TLS. The caller judges the certificate.
 *
 * @param deadline milliseconds
 * @throws Error when there is no answer, or the handshake fails
 */
export async function servedCertificate(
  engine: Engine,
  endpoint: Endpoint,
  deadline: number,
): Promise<X509Certificate | undefined> {
  const socket = engine.connect(endpoint);
  const closed = new Promise<never>((_, reject) => {
    socket.on('error', reject).once('close', () => {
      reject(new Error('the connection was closed'));
    });
  });
  const ask = async () => {
    socket.write(sslRequest);
    const [answer] = (await once(socket, 'data')) as [Buffer];
    if (answer.toString() === 'N') return undefined;
    const secure = connect({ socket, rejectUnauthorized: false }).on('error', () => undefined);
    await once(secure, 'secureConnect');
    const certificate = secure.getPeerX509Certificate();
    // without TLS's own goodbye, PostgreSQL logs an error
    await once(secure.end(), 'finish');
    return certificate;
  };
  try {
    return await within(deadline, 'the TLS handshake', Promise.race([ask(), closed]));
  } finally {
    socket.destroy();
  }
}
