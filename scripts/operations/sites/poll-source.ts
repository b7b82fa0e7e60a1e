/** Has a server of a standby cluster read its source's archive now. */
import type { Docker } from '../../access/docker.js';
import { readFollowFacts, type FollowFacts } from '../../access/follow-facts.js';
import { askState } from '../../access/node-state.js';
import { debounce, systemClock } from '../../lib/clock.js';
import { runStep } from './node-steps.js';

/** Milliseconds. A promotion that can do without the server is held up for so long. */
const restartPatience = 30_000;
const pause = 250;

/**
 * A poll that finds a failover or a raised limit restarts PostgreSQL, and ends before it has read the archive.
 * So it is repeated.
 *
 * @param how `survey` also looks for a newer archive
 * @returns facts without `replayed` if PostgreSQL has not come back; the archive may then be unread
 */
export async function pollSource(
  container: string,
  how: 'poll' | 'survey',
  docker: Docker,
): Promise<FollowFacts | undefined> {
  // counts from the first answer, which waits for the shutdown
  const isOverdue = debounce(restartPatience, systemClock);
  for (;;) {
    const facts = readFollowFacts(await runStep(container, ['follow', 'poll'], docker, how));
    const mayRestart = facts?.copy !== undefined && facts.replayed === undefined && facts.fault === undefined;
    if (!mayRestart || isOverdue(mayRestart) || (await staysDown(container, docker))) return facts;
    await systemClock.sleep(pause);
  }
}

async function staysDown(container: string, docker: Docker): Promise<boolean> {
  const answer = await askState(docker, container);
  return !answer.asked || answer.state.site !== 'following' || answer.state.reason === 'crashing';
}
