/** What the status could not read from a server that answers otherwise. Unknown is not absent. */
import { commandName } from '../../base/commands.mjs';
import type { OnUnknown } from '../access/sql.js';
import { findNode, whyBusy, type ClusterView, type NodeView } from '../access/view.js';
import type { Detail, Unchecked } from '../access/view-details.js';

/** `judged`: what it finds can make the cluster unhealthy. `isProgram`: docker exec reads it, and no query. */
const details = {
  nodes: { subject: 'whether a server is gone or a promotion has begun', judged: true, isProgram: true },
  pressures: { subject: 'WAL archiving and backlogs', judged: true },
  backups: { subject: 'the backups', judged: true },
  isBackupIdle: { subject: 'whether the declared backups are on', judged: true },
  logicalSlots: { subject: 'the logical slots', judged: true },
  protection: { subject: 'data protection', judged: true },
  preloadProblems: { subject: 'whether clients can log in', judged: true },
  accessProblems: { subject: 'the access rules', judged: true },
  verification: { subject: 'the last verification of the data', judged: true },
  upgrade: { subject: 'what is left of an upgrade', judged: true },
  architectureChange: { subject: 'whether the indexes fit the processor architecture', judged: true },
  missing: { subject: 'whether the image has what the data needs', judged: true, isProgram: true },
  takeover: { subject: 'what it lacks to take over', judged: true, isProgram: true },
  missingDisks: { subject: 'whether the disk for its data is mounted', judged: false },
  extensions: { subject: 'the extensions', judged: false, isProgram: true },
  invalidIndexes: { subject: 'the indexes', judged: false, isProgram: true },
  differences: { subject: 'differences of settings', judged: false },
  pendingSettings: { subject: 'settings that wait for a restart', judged: false },
  heartbeat: { subject: 'the heartbeat', judged: false },
  firewall: { subject: 'whether a firewall is declared', judged: false },
  version: { subject: 'its version', judged: false },
  failovers: { subject: 'recent failovers', judged: false },
} as const;

/** Milliseconds for the first and the second try. A query waits longer by itself if the server is slow. */
const deadlines = { query: [2_000, 2_000], program: [10_000, 30_000] } as const;

export const busyRemedy = 'end sessions there, or lower the load';

type Readers = { readonly [Name in Detail]?: (deadline: number, onUnknown: OnUnknown) => Promise<ClusterView[Name]> };

/**
 * Reads the details at once. One gets a second try while the verdict depends on it, so nobody waits during a failover.
 *
 * @param seemsHealthy by what was read before the details
 */
export async function readAll(seemsHealthy: boolean, readers: Readers): Promise<Partial<ClusterView>> {
  const reading = (Object.keys(readers) as Detail[]).map(async (detail) => {
    const attempt = async (deadline: number) => {
      const failures: Unchecked[] = [];
      const value = await readers[detail]?.(deadline, (id, problem) => failures.push({ detail, id, problem }));
      return { failures, field: [detail, value] as const };
    };
    const [firstDeadline, secondDeadline] = deadlines['isProgram' in details[detail] ? 'program' : 'query'];
    const first = await attempt(firstDeadline);
    return seemsHealthy && first.failures.some(isJudged) ? attempt(secondDeadline) : first;
  });
  const read = await Promise.all(reading);
  return { ...Object.fromEntries(read.map(({ field }) => field)), unchecked: read.flatMap(({ failures }) => failures) };
}

/** What forbids calling the cluster healthy, although nothing was found. Pure. */
export function uncheckedProblems(view: ClusterView): string[] {
  return (view.unchecked ?? []).filter(isJudged).map((one) => sentenceOf(view, one));
}

/** All that was not checked and is not among `problems`. Pure. */
export function uncheckedRemarks(view: ClusterView, problems: readonly string[]): string[] {
  const busy = view.nodes.filter((node) => whyBusy(node) !== undefined).map(({ id }) => id);
  const rest = (view.unchecked ?? []).filter(({ id }) => id === undefined || !busy.includes(id));
  return rest.map((one) => sentenceOf(view, one)).filter((line) => !problems.includes(line));
}

/** The problem of a server that runs but could not be queried, with all that is unknown for that reason. Pure. */
export function busyProblem({ unchecked = [] }: ClusterView, node: NodeView): string | undefined {
  const why = whyBusy(node);
  if (why === undefined) return undefined;
  const own = unchecked.filter(({ id }) => id === node.id).map(({ detail }) => details[detail].subject);
  const subjects = node.postgres.accepting ? ['its replay', 'damaged pages', ...new Set(own)] : ['its state'];
  return `${why}; ${busyRemedy}; could not check ${subjects.join(', ')}`;
}

function isJudged({ detail }: Unchecked): boolean {
  return details[detail].judged;
}

function sentenceOf(view: ClusterView, { detail, id, problem }: Unchecked): string {
  const who = id === undefined ? `cluster ${view.prefix}` : (findNode(view, id)?.container ?? `node ${id}`);
  const fix = `if that lasts, see ${commandName('logs')}`;
  const renewal = detail === 'verification' ? `; ${commandName('verify')} replaces a damaged record` : '';
  return `${who}: could not check ${details[detail].subject}: ${problem}; ${fix}${renewal}`;
}
