/**
 * Whether the processes of a container may signal each other. Without signals PostgreSQL starts, but finishes no checkpoint,
 * promotion or shutdown. AppArmor forbids them under some versions of Docker, in whole containers or only after `docker exec`.
 */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { collectErrors } from '../lib/child-errors.js';
import { within } from '../lib/clock.js';
import { messageOf, unlessInterrupted } from '../lib/errors.js';
import type { Engine } from './engine.js';
import { signalTest } from './image/volume-reading.js';
import { runArguments } from './temporary-container.js';

export type Signals =
  | { readonly kind: 'allowed' }
  /** `container`: for a container's own processes. `exec`: for those of `docker exec`, and not known for the others. */
  | { readonly kind: 'denied'; readonly scope: 'container' | 'exec' }
  | { readonly kind: 'unknown'; readonly problem: string };

/** Milliseconds. */
const deadlines = { start: 20_000, exec: 10_000, end: 10_000 };

/** Its host name is its id. It ends with its input, or by the timeout if its caller was cut off. */
const waiting = 'echo "$HOSTNAME $(sh -c "$0")"; read -r -t 60';

/** What the output of `signalTest` means, if `docker exec` has run it. Pure. */
export function signalsAfterExec(output: string, problem = ''): Signals {
  if (output.trim() === 'allowed') return { kind: 'allowed' };
  if (output.trim() === 'denied') return { kind: 'denied', scope: 'exec' };
  return { kind: 'unknown', problem: problem || 'the test has given no answer' };
}

/** Tests a new container, and `docker exec` in it. It leaves nothing behind, and takes any failure for `unknown`. */
export async function trySignals(engine: Engine, image: string): Promise<Signals> {
  try {
    return await inNewContainer(engine, image);
  } catch (error) {
    unlessInterrupted(error);
    return { kind: 'unknown', problem: messageOf(error) };
  }
}

async function inNewContainer(engine: Engine, image: string): Promise<Signals> {
  const child = engine.spawn(runArguments({ image, entrypoint: 'bash', command: ['-c', waiting, signalTest] }));
  const errors = collectErrors(child);
  child.stdin.on('error', () => undefined);
  const ended = once(child, 'close').catch(() => undefined);
  const first = once(createInterface({ input: child.stdout }), 'line').then(([line]) => String(line));
  try {
    const line = await within(deadlines.start, 'docker run', Promise.race([first, ended.then(() => '')]));
    const [id = '', verdict] = line.split(' ');
    if (verdict === 'denied') return { kind: 'denied', scope: 'container' };
    if (verdict !== 'allowed') return signalsAfterExec('', errors());
    const { stdout, problem } = await engine.exec(id, ['sh', '-c', signalTest], { deadline: deadlines.exec });
    return signalsAfterExec(stdout, problem);
  } finally {
    child.stdin.end();
    await within(deadlines.end, engine.name, ended).catch(() => child.kill());
  }
}

/** The cause and the fix. Pure. */
export function deniedSignalsText({ machine, name }: Engine, scope: 'container' | 'exec'): string {
  const where = machine === undefined ? "on Docker's machine" : `on ${name}`;
  const cause =
    scope === 'container'
      ? "a container's processes may not signal each other, and PostgreSQL hangs without signals"
      : 'a process of "docker exec" may not signal its child, so timeouts and major upgrades hang';
  return (
    `${where}, ${cause}; on Ubuntu 26.04, AppArmor causes that with a Docker before 29.10.1, so install that version or a newer one, ` +
    "and reboot the machine; otherwise allow signals in Docker's profile for AppArmor or seccomp"
  );
}
