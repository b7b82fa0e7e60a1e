/** The only way out of a rig: an HTTP proxy at the operator's address, which lets apt reach Debian's mirrors. */
import { once } from 'node:events';
import { createServer, get, type Server } from 'node:http';
import { pipeline } from 'node:stream';
import type { Rig } from '../rig.js';
import { operatorAddress } from '../rig/network.js';
import { listenerIn } from './listener.js';

const port = 3142;
const mirror = /^http:\/\/(deb|security)\.debian\.org\//;

/** A line for a file in /etc/apt/apt.conf.d. */
export const proxySetting = `Acquire::http::Proxy "http://${operatorAddress}:${port}";`;

export async function openDebianProxy(rig: Rig): Promise<Server> {
  const server = createServer(({ url = '', headers }, response) => {
    if (!mirror.test(url)) return void response.writeHead(403).end();
    get(url, { headers }, (answer) => {
      pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers), () => undefined);
    }).on('error', () => response.destroy());
  });
  await once(server.listen(await listenerIn(rig, port)), 'listening');
  return server;
}
