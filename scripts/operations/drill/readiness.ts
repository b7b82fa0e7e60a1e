/** Whether the cluster can take a fault now, and the waits for that. */
import { commandName } from '../../../base/commands.mjs';
import type { Endpoint } from '../../../cluster/endpoints.js';
import type { Live } from '../../access/open.js';
import { openWatch } from '../../access/read.js';
import { primaryOf, type ClusterView, type NodeView } from '../../access/view.js';
import { unlessAborted } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import { nestedReport } from '../../lib/report.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { underWayText } from '../../status/backup-lines.js';
import { failoverSafety } from '../../status/failover.js';
import { problemsOf, votersOf } from '../../status/health.js';
import { networkRemarks } from '../../status/network.js';
import { notYetIn } from '../../status/outlook.js';
import { unreachedRemarks } from '../../status/pooler-reach.js';
import { readStatus } from '../../status/read-status.js';
import { readBackupsOf } from '../backups/make-backup.js';
import { awaitMigrations } from '../clients/await-migrations.js';
import { awaitSlotCopies } from '../leader/await-slots.js';
import { canLoseServer } from './plan.js';
import { superuserOf } from './scratch.js';

type Progress = (line: string) => void;

/** Milliseconds. A wait goes on beyond these while a server copies or replays data. */
const deadlines = { safe: 300_000, healthy: 120_000, backup: 600_000, checkpoint: 600_000 };
const fix = `see ${commandName('status')} and ${commandName('logs')}`;

/** The problems of the cluster, or else why a failover is not as safe as its size allows. Pure. */
export function whyUnready(view: ClusterView): readonly string[] {
  const problems = problemsOf(view);
  return problems.length === 0 && canLoseServer(view) ? failoverSafety(view).reasons : problems;
}

export function expectPrimary(view: ClusterView): NodeView & { readonly endpoint: Endpoint } {
  const primary = primaryOf(view);
  if (primary?.endpoint === undefined) throw new UserError(`no server accepts writes; ${fix}`);
  return { ...primary, endpoint: primary.endpoint };
}

/** The standbys that may become the primary. Pure. */
export function candidatesIn(view: ClusterView): NodeView[] {
  return view.nodes.filter(({ id }) => id !== primaryOf(view)?.id && votersOf(view).includes(id));
}

/** Asks only the servers, and often, so that the time of its return tells when failover was safe again. @throws UserError */
export async function awaitSafe(live: Live, progress: Progress): Promise<ClusterView> {
  const look = openWatch(live, live.clock);
  const probe = async () => {
    const view = await look().catch(asPassing);
    if (view === undefined) return notYet('no server was found');
    const reasons = whyUnready(view);
    return reasons.length === 0 ? found(view) : notYetIn(view, reasons.join('; '));
  };
  const waiting = { deadline: deadlines.safe, longestPause: 200, fix, clock: live.clock, progress };
  return waitUntil('every server to be back', probe, waiting);
}

/** The status has these only as remarks, because the cluster works until a failover needs that connection. Pure. */
export function brokenConnections(view: ClusterView): string[] {
  return [...unreachedRemarks(view), ...networkRemarks(view)];
}

/** Waits for all that the status checks. @throws UserError */
export async function awaitHealthy(live: Live, progress: Progress): Promise<ClusterView> {
  const probe = async () => {
    const view = await readStatus(live).catch(asPassing);
    if (view === undefined) return notYet('no server was found');
    const reasons = [...whyUnready(view), ...brokenConnections(view)];
    return reasons.length === 0 ? found(view) : notYetIn(view, reasons.join('; '));
  };
  const waiting = { deadline: deadlines.healthy, every: 500, fix, clock: live.clock, progress };
  return waitUntil('a healthy cluster', probe, waiting);
}

/** A UserError would end the wait, and Docker does not answer for a while after a reboot. */
function asPassing(error: unknown): never {
  throw error instanceof UserError ? new Error(error.message, { cause: error }) : error;
}

/** Any standby may be elected, so each of them needs the slots. @param left what the refusal says of the cluster */
export async function awaitSlots(live: Live, view: ClusterView, progress: Progress, left?: string): Promise<void> {
  for (const candidate of candidatesIn(view)) await awaitSlotCopies(live, view, [candidate], progress, left);
}

/** Waits until a fault would cost no backup, no slot, no migration and no copy of all data. @throws UserError if that does not come */
export async function awaitHarmless(
  live: Live,
  view: ClusterView,
  end: AbortSignal,
  progress: Progress,
): Promise<void> {
  const { container, postgres, endpoint } = expectPrimary(view);
  const left = 'the fault was not made';
  // The status has a list that is written only before and after a scheduled backup.
  const hasNoBackup = async () => {
    const { underWay } = await readBackupsOf(live, container);
    return underWay === undefined ? found(true) : notYet(underWayText(underWay), { moving: String(underWay.copied) });
  };
  const waiting = { deadline: deadlines.backup, every: 1_000, fix, clock: live.clock, progress };
  if (view.backups !== undefined) await waitUntil('the running backup to end', hasNoBackup, waiting);
  await awaitSlots(live, view, progress, left);
  // Without a checkpoint since its promotion, the primary could not be rewound (safety.md R19).
  if (postgres.accepting && postgres.lacksCheckpoint === true)
    await unlessAborted(end, superuserOf(live).sql.query(endpoint, 'checkpoint', { deadline: deadlines.checkpoint }));
  await awaitMigrations(live, { primary: { container, endpoint }, report: nestedReport(progress), left });
}
