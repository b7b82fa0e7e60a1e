/**
 * A process that is started early loads its modules while its parent still checks. It reads and changes nothing until
 * it gets its environment on standard input.
 */
import { text } from 'node:stream/consumers';

/**
 * For the parent.
 *
 * @param {{ stdin: import('node:stream').Writable | null }} child
 * @param {Readonly<Record<string, string | undefined>>} env in place of the one that it was started with
 */
export function letBegin({ stdin }, env) {
  // its exit status tells if it has ended
  stdin?.on('error', () => undefined).end(`${JSON.stringify(env)}\n`);
}

/** For the child. @returns {Promise<boolean>} false if the parent has ended, or does not need it */
export async function awaitBegin() {
  const line = await text(process.stdin);
  if (!line.endsWith('\n')) return false;
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, JSON.parse(line));
  return true;
}
