/** The only way out of a rig: an HTTP proxy at the operator's address, which lets apt reach Debian's mirrors. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, get, type Server } from 'node:http';
import type { Server as Listener } from 'node:net';
import { pipeline } from 'node:stream';
import type { Rig } from '../rig.js';
import { operatorAddress } from '../rig/network.js';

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
  await once(server.listen(await listenerIn(rig)), 'listening');
  return server;
}

/** A socket stays in the network in which it was made, so a process there makes it and hands it over. */
async function listenerIn(rig: Rig): Promise<Listener> {
  const handOver = `const listener = require('node:net').createServer().listen(${port}, '${operatorAddress}',
    () => process.send('listening', listener));`;
  const [program, ...args] = rig.network.operator.enter([process.execPath, '--input-type=commonjs', '-e', handOver]);
  const child = spawn(program, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  try {
    const [, listener] = (await once(child, 'message', { signal: AbortSignal.timeout(60_000) })) as [string, Listener];
    return listener;
  } finally {
    child.kill();
  }
}
