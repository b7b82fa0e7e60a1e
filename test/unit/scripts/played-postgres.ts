/** The first messages of PostgreSQL on the loopback interface, with or without TLS. It asks for no password. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { onTestFinished } from 'vitest';
import type { Endpoint } from '../../../cluster/endpoints.js';
import type { Identity } from '../../../scripts/state/tls-state.js';

export interface PlayedPostgres {
  readonly endpoint: Endpoint;
  /** `tls` or `plain` for each login that was tried. */
  readonly logins: string[];
}

function message(type: string, body: string): Buffer {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(4 + body.length);
  return Buffer.concat([Buffer.from(type), length, Buffer.from(body)]);
}

/** @param identity undefined: it has no TLS @param refusal the SQLSTATE and message for a login in plain text */
export async function playPostgres(
  identity: Identity | undefined,
  refusal?: readonly [string, string],
): Promise<PlayedPostgres> {
  const logins: string[] = [];
  const sockets: Socket[] = [];
  const serve = (socket: Socket) => {
    sockets.push(socket.on('error', () => undefined));
    socket.once('data', (packet: Buffer) => {
      const isSecure = socket instanceof TLSSocket;
      if (packet.length === 8) {
        socket.write(identity === undefined ? 'N' : 'S');
        const options = { isServer: true, cert: identity?.certificate, key: identity?.key };
        serve(identity === undefined ? socket : new TLSSocket(socket, options));
        return;
      }
      logins.push(isSecure ? 'tls' : 'plain');
      if (refusal !== undefined && !isSecure) {
        socket.end(message('E', `SFATAL\0C${refusal[0]}\0M${refusal[1]}\0\0`));
        return;
      }
      socket.write(Buffer.concat([message('R', '\0\0\0\0'), message('Z', 'I')]));
      socket.on('data', (request: Buffer) => {
        if (request.toString('latin1', 0, 1) === 'Q')
          socket.write(Buffer.concat([message('I', ''), message('Z', 'I')]));
      });
    });
  };
  const server = createServer(serve);
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { endpoint: { host: '127.0.0.1', port: (server.address() as AddressInfo).port }, logins };
}
