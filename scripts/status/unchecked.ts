/** What the status could not read from a server that answers otherwise. Unknown is not absent. */
import { commandName } from '../../base/commands.mjs';
import type { OnUnknown } from '../access/sql.js';
import { findNode, type ClusterView } from '../access/view.js';
import type { Detail, Unchecked } from '../access/view-details.js';

/** `judged`: what it finds can make the cluster unhealthy. The deadline is in milliseconds, for each server. */
const details = {
  pressures: { subject: 'WAL archiving and backlogs', judged: true, deadline: 2_000 },
  backups: { subject: 'the backups', judged: true, deadline: 2_000 },
  logicalSlots: { subject: 'the logical slots', judged: true, deadline: 2_000 },
  protection: { subject: 'data protection', judged: true, deadline: 2_000 },
  preloadProblems: { subject: 'whether clients can log in', judged: true, deadline: 2_000 },
  accessProblems: { subject: 'the access rules', judged: true, deadline: 2_000 },
  verification: { subject: 'the last verification of the data', judged: true, deadline: 5_000 },
  // a command that connects to each database
  missing: { subject: 'whether the image has what the data needs', judged: true, deadline: 10_000 },
  extensions: { subject: 'the extensions', judged: false, deadline: 10_000 },
  differences: { subject: 'differences of settings', judged: false, deadline: 2_000 },
  pendingSettings: { subject: 'settings that wait for a restart', judged: false, deadline: 2_000 },
  version: { subject: 'its version', judged: false, deadline: 2_000 },
  failovers: { subject: 'recent failovers', judged: false, deadline: 2_000 },
} as const;

/** Milliseconds. A busy machine must not make a cluster unhealthy. */
const secondDeadline = 30_000;

export interface DetailReader {
  readonly read: <T>(detail: Detail, ask: (deadline: number, onUnknown: OnUnknown) => Promise<T>) => Promise<T>;
  /** What has stayed unknown so far. */
  readonly unchecked: readonly Unchecked[];
}

/**
 * Gives a detail a second, longer try while the verdict depends on it. So nobody waits for it during a failover.
 *
 * @param seemsHealthy by what was read before the details
 */
export function openDetailReader(seemsHealthy: boolean): DetailReader {
  const unchecked: Unchecked[] = [];
  const read: DetailReader['read'] = async (detail, ask) => {
    const attempt = async (deadline: number) => {
      const failures: Unchecked[] = [];
      return { failures, value: await ask(deadline, (id, problem) => failures.push({ detail, id, problem })) };
    };
    const first = await attempt(details[detail].deadline);
    const decides = seemsHealthy && first.failures.some(isJudged) && !unchecked.some(isJudged);
    const { failures, value } = decides ? await attempt(secondDeadline) : first;
    unchecked.push(...failures);
    return value;
  };
  return { read, unchecked };
}

/** What forbids calling the cluster healthy, although nothing was found. Pure. */
export function uncheckedProblems(view: ClusterView): string[] {
  return (view.unchecked ?? []).filter(isJudged).map((one) => sentenceOf(view, one));
}

/** All that was not checked and is not among `problems`. Pure. */
export function uncheckedRemarks(view: ClusterView, problems: readonly string[]): string[] {
  return (view.unchecked ?? []).map((one) => sentenceOf(view, one)).filter((line) => !problems.includes(line));
}

function isJudged({ detail }: Unchecked): boolean {
  return details[detail].judged;
}

function sentenceOf(view: ClusterView, { detail, id, problem }: Unchecked): string {
  const container = findNode(view, id)?.container ?? `node ${id}`;
  const fix = `if that lasts, see ${commandName('logs')}`;
  const renewal = detail === 'verification' ? `; ${commandName('verify')} replaces a damaged record` : '';
  return `${container}: could not check ${details[detail].subject}: ${problem}; ${fix}${renewal}`;
}
