/** Streams the output of a command in one server to commands in others, through this machine and with flat memory. */
import { randomUUID } from 'node:crypto';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { waitForExit } from '../../lib/command.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Docker } from '../docker.js';

export interface Relay {
  readonly source: string;
  readonly send: readonly string[];
  readonly targets: readonly string[];
  readonly receive: readonly string[];
  /** Ends all commands, and so fails the relay. */
  readonly end: AbortSignal;
}

/**
 * Prints a mark after a command that has succeeded, and stays. Docker drops the output that a slow reader has not taken
 * soon after the exit, and an interrupted `docker exec` exits with 0.
 */
const marking = '"$@" && printf %s "$0" && cat >/dev/null';

/** The slowest target sets the pace. @returns what each has printed @throws UserError naming the first server that fails */
export async function relay({ source, send, targets, receive, end }: Relay, docker: Docker): Promise<string[]> {
  end.throwIfAborted();
  const mark = randomUUID();
  const sender = begin(source, ['sh', '-c', marking, mark, ...send], docker);
  const receivers = targets.map((target) => begin(target, receive, docker));
  const stop = () => {
    for (const { child } of [sender, ...receivers]) {
      child.stdin.destroy();
      child.kill();
    }
  };
  const pass = async () => {
    const inputs = receivers.map(({ child }) => child.stdin);
    if (!(await copyUntil(Buffer.from(mark), sender.child.stdout, inputs))) throw await sender.failure();
    for (const input of inputs) input.end();
  };
  const answers = receivers.map(async ({ child, status, failure }) => {
    const output = await text(child.stdout);
    if ((await status) !== 0) throw await failure();
    return output.trim();
  });
  end.addEventListener('abort', stop);
  try {
    return (await Promise.all([Promise.all(answers), pass()]))[0];
  } finally {
    end.removeEventListener('abort', stop);
    stop();
  }
}

function begin(container: string, command: readonly string[], docker: Docker) {
  const child = docker.engineOf(container).spawn(['exec', '--interactive', container, ...command]);
  // its status tells of that
  child.stdin.on('error', () => undefined);
  const errors = text(child.stderr).catch(messageOf);
  const status = waitForExit(child).catch(() => undefined);
  const failure = async () => {
    // later lines are of the programs that this one has taken along
    const [cause = ''] = (await errors).trim().replace('pgraft-node: ', '').split('\n');
    return new UserError(`${container}: ${cause || 'the connection to it has ended'}`);
  };
  return { child, status, failure };
}

/** @returns whether the mark has come, which is not copied */
async function copyUntil(mark: Buffer, from: Readable, to: readonly Writable[]): Promise<boolean> {
  let last = Buffer.alloc(0);
  for await (const part of from as AsyncIterable<Buffer>) {
    const bytes = Buffer.concat([last, part]);
    last = bytes.subarray(-mark.length);
    const before = bytes.subarray(0, -mark.length);
    await Promise.all(to.map(async (one) => new Promise((resolve) => one.write(before, resolve))));
    if (last.equals(mark)) return true;
  }
  return false;
}
