/** Has a machine connect to a port. */
import { spawn } from 'node:child_process';
import { addressOf, type Endpoint } from '../../cluster/endpoints.js';
import type { Machine } from '../../cluster/hosts.js';
import { messageOf } from '../lib/errors.js';
import { loginSetupFor, reachOf, type Reach } from './ssh-command.js';
import { tunnelTo, type Tunnel } from './ssh-tunnel.js';

/** Milliseconds. `connect` leaves time for the second repetition of a lost SYN, which comes after 3 s. */
const deadlines = { shell: 15_000, connect: 4_000 };

/** By bash, over the shared connection. A machine without it takes a login. */
export async function reachFrom(
  machine: Machine,
  endpoint: Endpoint,
  tunnel: Tunnel = tunnelTo(machine),
): Promise<Reach> {
  const attempt = `timeout ${deadlines.connect / 1000} bash -c 'exec 3<>/dev/tcp/${endpoint.host}/${endpoint.port}'`;
  let printed: string;
  try {
    printed = (await tunnel.shell(`LC_ALL=C ${attempt} </dev/null 2>&1; echo "status=$?"`, deadlines.shell)).stdout;
  } catch (error) {
    return { kind: 'unknown', cause: messageOf(error) };
  }
  if (/^status=0$/m.test(printed)) return { kind: 'open' };
  if (/^status=124$/m.test(printed)) return { kind: 'silent' };
  const cause = /^bash: connect: (.+)$/m.exec(printed)?.[1];
  if (cause === undefined) return reachBySshd(machine, endpoint);
  return cause === 'Connection refused' ? { kind: 'refused' } : { kind: 'rejected', cause };
}

/** It needs no program there. The clients of a shared connection do not learn why sshd could not reach a port. */
export async function reachBySshd(machine: Machine, endpoint: Endpoint): Promise<Reach> {
  const login = loginSetupFor(machine);
  // of each option ssh takes the first value
  const own = ['-o', 'LogLevel=DEBUG2', '-S', 'none', '-W', addressOf(endpoint)];
  const child = spawn('ssh', [...own, ...login.arguments]);
  child.stdout.resume();
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<Reach>((resolve) => {
      const giveUp = (deadline: number, result: Reach) => {
        clearTimeout(timer);
        timer = setTimeout(resolve, deadline, result);
      };
      giveUp(login.deadline, { kind: 'unknown', cause: `the login took longer than ${login.deadline / 1000} s` });
      let [printed, isConnecting] = ['', false];
      child.stderr.setEncoding('utf8').on('data', (text: string) => {
        printed += text;
        const result = reachOf(printed);
        if (result !== undefined) resolve(result);
        if (isConnecting || !printed.includes('Entering interactive session')) return;
        isConnecting = true;
        giveUp(deadlines.connect, { kind: 'silent' });
      });
      child.once('error', ({ message }) => {
        resolve({ kind: 'unknown', cause: message });
      });
      child.once('close', () => {
        const lines = printed.split(/\r?\n/).filter((line) => line !== '' && !line.startsWith('debug'));
        resolve({ kind: 'unknown', cause: lines.at(-1) ?? 'ssh ended without a result' });
      });
    });
  } finally {
    clearTimeout(timer);
    child.kill();
  }
}
