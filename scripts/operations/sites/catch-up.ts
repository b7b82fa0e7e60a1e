/** Has the servers of a standby cluster replay what the archive holds. */
import { commandName } from '../../../base/commands.mjs';
import type { Docker } from '../../access/docker.js';
import { readFollowFacts, type FollowFacts } from '../../access/follow-facts.js';
import { systemClock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { positionOf } from '../../lib/lsn.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import type { WalPosition } from './demotion.js';
import { endBlockingReaders } from './end-readers.js';
import { runStep } from './node-steps.js';
import { pollSource } from './poll-source.js';

/** Milliseconds without progress. */
const deadline = 120_000;
/** Milliseconds, with progress or without: a busy source may always be ahead. */
const replayDeadline = 60_000;
/** Milliseconds for which fetched WAL is replayed before the archive is read again. */
const pollInterval = 2_000;
/** Milliseconds for which a replay may stand still before it is asked whether it waits for readers. */
const readersPatience = 250;
/** Milliseconds for which a replay may stand still before an obstacle counts as the cause, and not a long record. */
const obstaclePatience = 20_000;
/** The same without a known obstacle: the store may be slow. It has an end, since a newer archive hides any obstacle. */
const stallPatience = 90_000;

/** It serves no reads until it is restored again. */
export class FaultyFollowerError extends UserError {}

/** @param survey it also looks for a newer archive @throws UserError unless it follows one */
export async function askFollower(
  container: string,
  how: 'status' | 'poll' | 'survey',
  docker: Docker,
): Promise<FollowFacts> {
  const facts =
    how === 'status'
      ? readFollowFacts(await runStep(container, ['follow', how], docker))
      : await pollSource(container, how, docker);
  if (facts === undefined) throw new UserError(`${container} follows no archive; run ${commandName('start')}`);
  if (facts.fault !== undefined) throw new FaultyFollowerError(`${container} cannot be promoted: ${facts.fault}`);
  return facts;
}

interface Goal {
  /** @default - what the archive has when this begins */
  readonly end?: WalPosition;
  /** A problem with the archive ends the wait once the replay stands still. @default - it is an error */
  readonly allowPartial?: boolean;
  readonly progress?: (line: string) => void;
}

/** @returns its position @throws UserError when it cannot get there */
export async function catchUp(container: string, goal: Goal, docker: Docker): Promise<WalPosition> {
  const { end, allowPartial = false, progress } = goal;
  let polled = -Infinity;
  let before: { readonly lsn: string; readonly since: number } | undefined;
  let stand = { lsn: '', since: 0 };
  const probe = async () => {
    const isDue = systemClock.now() - polled >= pollInterval;
    // each poll would move the goal, unless that is given
    const polls = polled === -Infinity || (isDue && end !== undefined);
    const facts = await askFollower(container, polls ? 'poll' : 'status', docker);
    if (polls || isDue) polled = systemClock.now();
    const { replayed: lsn, timeline = 0, problem, code, behind, lag, paused } = facts;
    // a pause for a raised limit ends with a restart, and neither is the end of the archive
    if (lsn === undefined || paused !== undefined) before = undefined;
    if (lsn === undefined) {
      // it comes back with its former listing, by which it may not be behind
      polled = -Infinity;
      return notYet(`${container} does not serve reads`);
    }
    const isStuck = problem !== undefined && isDue && lsn === before?.lsn;
    if (isDue && lsn !== before?.lsn) before = { lsn, since: systemClock.now() };
    const hasListed = behind === undefined && lag !== undefined;
    const patience = code === undefined ? stallPatience : obstaclePatience;
    const isOverdue = before !== undefined && systemClock.now() - before.since >= patience;
    const isThere =
      end === undefined
        ? hasListed && problem === undefined
        : timeline === end.timeline && positionOf(lsn) >= positionOf(end.lsn);
    if (isThere || (allowPartial && isStuck && (hasListed || isOverdue))) return found({ timeline, lsn });
    const isHeld = lsn === stand.lsn && systemClock.now() - stand.since >= readersPatience;
    if (isHeld) await endBlockingReaders(container, docker);
    if (isHeld || lsn !== stand.lsn) stand = { lsn, since: systemClock.now() };
    const seen = `${container} has replayed up to ${lsn}${problem === undefined ? '' : `: ${problem}`}`;
    const hindrances = isStuck && !allowPartial ? [{ key: lsn, cause: seen, patience: obstaclePatience }] : [];
    return notYet(seen, { moving: lsn, hindrances });
  };
  const wait = {
    // a standstill counts only from the first answer, which a store that hangs holds up
    deadline: allowPartial ? deadline + stallPatience : deadline,
    every: 20,
    longestPause: 200,
    fix: `see ${commandName('status')}`,
    clock: systemClock,
  };
  return waitUntil(`${container} to replay the archive`, probe, { ...wait, ...(progress && { progress }) });
}

/** Unlike catchUp(), it ends no session, and gives up soon. @throws UserError when the server is not there by then */
export async function awaitReplay(container: string, progress: (line: string) => void, docker: Docker): Promise<void> {
  const probe = async () => {
    const { replayed, behind, lag, code, problem } = await askFollower(container, 'status', docker);
    if (code !== undefined) throw new UserError(`${container}: ${problem ?? code}`);
    if (replayed === undefined) return notYet(`${container} does not serve reads`);
    const isThere = behind === undefined && lag !== undefined;
    return isThere ? found(true) : notYet(`${container} has replayed up to ${replayed}`);
  };
  await askFollower(container, 'poll', docker);
  const wait = { deadline: replayDeadline, fix: `see ${commandName('status')}`, clock: systemClock, progress };
  await waitUntil(`${container} to replay the archive`, probe, wait);
}

export function comparePositions(one: WalPosition, other: WalPosition): number {
  return one.timeline - other.timeline || positionOf(one.lsn) - positionOf(other.lsn);
}
