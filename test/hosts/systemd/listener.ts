import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Server as Listener } from 'node:net';
import type { Rig } from '../rig.js';
import { operatorAddress } from '../rig/network.js';

/** A socket stays in the network in which it was made, so a process there makes it and hands it over. */
export async function listenerIn(rig: Rig, port: number): Promise<Listener> {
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
