/** What the review says of a standby cluster's `delay`. Pure. */
import { commandName } from '../../base/commands.mjs';
import { delaySeconds } from '../../cluster/settings/standby.js';
import { durationText, standbyOf } from '../status/standby.js';
import { count } from './format.js';
import type { Facts, ReviewInput } from './situation.js';
import { passiveRole } from './standby.js';

const day = 86_400;

export function delayWarnings(input: ReviewInput, facts: Facts): string[] {
  return isNewDelay(input, facts) ? [...replayWarnings(input), ...expiryWarnings(input)] : [];
}

/** A delay that is deployed already must not make every later deploy Careful. */
export function delayRemarks(input: ReviewInput, facts: Facts): string[] {
  if (input.changes.any && isNewDelay(input, facts)) return [];
  return [...expiryWarnings(input), ...unseenRemarks(input, facts)];
}

/** For a review without the servers, in which no other edit explains the plan. */
function unseenRemarks(
  { standbyOf: declared, situation, changes: { edits } }: ReviewInput,
  { first }: Facts,
): string[] {
  const mayChange = edits.made.length === 0 && edits.unrecorded.some(({ setting }) => setting === 'standbyOf');
  if (declared === undefined || first || situation.kind !== 'unknown' || !mayChange) return [];
  return ['If this lowers or removes a delay, the servers replay the WAL that waits at once.'];
}

function isNewDelay(input: ReviewInput, facts: Facts): boolean {
  const [present, declared] = [presentDelay(input), input.standbyOf && delaySeconds(input.standbyOf)];
  return passiveRole(input, facts) === 'new' || (present !== undefined && present !== declared);
}

/** Seconds. The state has only a hash of it. */
function presentDelay({ situation }: ReviewInput): number | undefined {
  return situation.kind === 'live' ? standbyOf(situation.view)?.delay : undefined;
}

function replayWarnings(input: ReviewInput): string[] {
  // a deploy refuses to drop standbyOf
  if (input.standbyOf === undefined) return [];
  const [from, to] = [presentDelay(input) ?? 0, delaySeconds(input.standbyOf)];
  if (to >= from) return [];
  const [change, wal] =
    to === 0
      ? ['is removed', 'all WAL that waits']
      : [`falls to ${durationText(to)}`, 'the WAL that is older than that'];
  return [
    `The delay of ${durationText(from)} ${change}, so the servers replay ${wal} at once. ` +
      `${commandName('promote', '--force', '--to')} can then no longer undo a mistake in that WAL.`,
  ];
}

function expiryWarnings({ standbyOf: declared, retention }: ReviewInput): string[] {
  if (declared === undefined || retention === undefined || delaySeconds(declared) < retention.days * day) return [];
  const days = count(retention.days, 'day');
  const keeps = retention.isKnown
    ? `Cluster ${declared.cluster} keeps its backups for ${days}, so`
    : `If cluster ${declared.cluster} keeps its backups for ${days}, as this one would,`;
  return [
    `${keeps} WAL can expire before the delay of ${declared.delay ?? ''} has passed, and the copy then stops following. ` +
      'Shorten the delay, or raise backup.days of the source.',
  ];
}
