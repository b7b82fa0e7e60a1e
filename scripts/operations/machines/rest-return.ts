/**
 * Keeps leadership from returning to a preferred primary while an operation has the cluster's lock. The servers read
 * the age of a file (images/server/pgraft/server/preferred_return.c), so an operation that is killed leaves nothing.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Docker } from '../../access/docker.js';
import { runIn } from '../../access/image/client.js';
import { snippets } from '../../access/image/snippets.js';
import { within } from '../../lib/clock.js';

/** Milliseconds. */
const timing = { every: 10_000, first: 5_000 };

/**
 * Returns once the servers that answer know of the operation.
 *
 * @param docker one engine, so that a silent machine delays no other
 * @param end aborted when the operation has ended
 */
export async function restReturn(prefix: string, docker: Docker, end: AbortSignal, every = timing.every) {
  const first = touchServers(prefix, docker, end, every);
  const repeat = async () => {
    let answers = await first;
    // a deploy that removes the setting stores its declaration before it ends the preference
    const hadPreference = answers.includes('yes');
    while (hadPreference || answers.length === 0 || answers.includes('yes')) {
      await sleep(every, undefined, { signal: end, ref: false });
      answers = await touchServers(prefix, docker, end, every);
    }
  };
  repeat().catch(() => undefined);
  await within(timing.first, 'the servers', first).catch(() => undefined);
}

/** A server that cannot be reached must not keep an operation from running. @returns the answers */
async function touchServers(prefix: string, docker: Docker, end: AbortSignal, deadline: number): Promise<string[]> {
  const { containers } = await docker.objects(prefix).catch(() => ({ containers: [] }));
  const running = end.aborted ? [] : containers.filter(({ status }) => status === 'running');
  const touch = async (container: string) => runIn(docker, container, snippets.noteOperation, { deadline, end });
  const outcomes = await Promise.all(running.map(async ({ container }) => touch(container).catch(() => undefined)));
  return outcomes.flatMap((outcome) => (outcome?.ok === true ? [outcome.stdout.trim()] : []));
}
