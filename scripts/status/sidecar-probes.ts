/** Tries the published ports of the poolers and the exporter as their clients do. A running container proves nothing. */
import { get, type IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import pg from 'pg';
import { withoutTls, type Endpoint } from '../../cluster/endpoints.js';
import { within } from '../lib/clock.js';
import { messageOf } from '../lib/errors.js';

/**
 * Why clients cannot log in; undefined if they can. A pooler asks for the password only after it has looked the role up
 * on a server. So this needs no password, and leaves no connection in a pool. No client uses this role.
 *
 * @param deadline milliseconds
 */
export async function whyNoLogin({ host, port }: Endpoint, deadline: number): Promise<string | undefined> {
  const asked = new Error('asked for the password');
  const stream = new Socket();
  const login = { user: 'pgraft_replication', database: 'postgres', password: async () => Promise.reject(asked) };
  // overrides PGOPTIONS, most of which PgBouncer would refuse
  const options = '-c application_name=pgraft-cluster';
  const client = new pg.Client({ host, port, ...login, ...withoutTls, options, stream: () => stream });
  client.on('error', () => undefined);
  try {
    await within(deadline, 'the pooler', client.connect());
    return undefined;
  } catch (error) {
    return error === asked ? undefined : messageOf(error);
  } finally {
    stream.destroy();
  }
}

/**
 * Why Prometheus gets no metrics; undefined if it does.
 *
 * @param server the host name of a server that answers; without one, only the metrics of the disk are asked for
 * @param deadline milliseconds
 */
export async function whyNoMetrics(
  { host, port }: Endpoint,
  server: string | undefined,
  deadline: number,
): Promise<string | undefined> {
  const path = server === undefined ? '/metrics' : `/probe?target=${server}`;
  const request = get({ host, port, path, agent: false });
  const answer = new Promise<IncomingMessage>((resolve, reject) => request.on('response', resolve).on('error', reject));
  const whole = answer.then(async (response) => ({ status: response.statusCode, body: await text(response) }));
  try {
    const { status, body } = await within(deadline, 'the exporter', whole);
    if (status !== 200) return `${path} is answered with status ${status}`;
    return server === undefined || /^pg_up 1$/m.test(body) ? undefined : `it cannot log in to ${server}`;
  } catch (error) {
    return messageOf(error);
  } finally {
    request.destroy();
  }
}
