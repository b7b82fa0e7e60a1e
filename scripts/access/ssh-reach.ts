/** Has a machine's sshd connect to a port, which needs no program there. */
import { spawn } from 'node:child_process';
import { addressOf, type Endpoint } from '../../cluster/endpoints.js';
import type { Machine } from '../../cluster/hosts.js';
import { destinationOf, loginOptions, reachOf, type Reach } from './ssh-command.js';

/** Milliseconds. `connect` leaves time for the second repetition of a lost SYN, which comes after 3 s. */
const deadlines = { login: 20_000, connect: 4_000 };

/** Each call logs in: the clients of a shared connection do not learn why a port could not be reached. */
export async function reachFrom(machine: Machine, endpoint: Endpoint): Promise<Reach> {
  // of each option ssh takes the first value
  const own = ['-o', 'LogLevel=DEBUG2', '-S', 'none', '-W', addressOf(endpoint)];
  const child = spawn('ssh', [...own, ...loginOptions, ...destinationOf(machine)]);
  child.stdout.resume();
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise<Reach>((resolve) => {
      const giveUp = (deadline: number, result: Reach) => {
        clearTimeout(timer);
        timer = setTimeout(resolve, deadline, result);
      };
      giveUp(deadlines.login, { kind: 'unknown', cause: `the login took longer than ${deadlines.login / 1000} s` });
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
