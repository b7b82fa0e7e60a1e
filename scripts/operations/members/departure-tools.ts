/** What the hooks Leave and Roll share. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isAlive } from '../../../base/lock.mjs';
import { UserError } from '../../lib/errors.js';
import { openReport, type Report } from '../../lib/report.js';
import { ownerOfRun, whyStuck, type LockHolder, type RollingUpdateLock } from '../../lib/rolling-update-lock.js';
import { withLive, type Live } from '../../access/open.js';
import type { ClusterView } from '../../access/view.js';
import { expectAgreement } from './expect-agreement.js';

export interface DepartureTools {
  readonly live: Live;
  readonly lock: RollingUpdateLock;
  readonly report: Report;
  /** The declared cluster. */
  readonly cluster: HookCluster;
  /** Call before starting new work. @throws UserError once the Terraform that called this hook has ended */
  readonly expectRun: () => void;
  /** Call before a member is removed, or with its id before it is replaced. @throws UserError when the servers differ */
  readonly expectAgreement: (replaced?: number) => Promise<void>;
  /** Milliseconds since 1970. */
  readonly now: () => number;
}

export async function withDepartureTools<T>(
  cluster: HookCluster,
  lock: RollingUpdateLock,
  work: (tools: DepartureTools) => Promise<T>,
): Promise<T> {
  const { prefix } = cluster;
  const run = ownerOfRun();
  const expectRun = () => {
    if (!isAlive(run))
      throw new UserError('the deploy was interrupted, so no further step was begun; deploy again to continue');
  };
  return withLive({ prefix }, async (live) => {
    const report = openReport();
    const declared = cluster.nodes.map(({ container }) => container);
    const agreed = async (replaced?: number) => expectAgreement(live, report, { declared, replaced });
    return work({ live, lock, report, cluster, expectRun, expectAgreement: agreed, now: () => Date.now() });
  });
}

/** Describes the lock's holder for a progress line. @throws UserError when the holder has failed or is overdue */
export function describeHolder(holder: LockHolder, waiting: string, now: number): string {
  const hopeless = whyStuck(holder, now);
  if (hopeless === undefined) return `${holder.container} ${holder.what}`;
  throw new UserError(
    `${hopeless}; ${waiting} was not touched and keeps running: fix that (${commandName('status')}, ${commandName('logs')}), then deploy again`,
  );
}

/** @throws UserError when the cluster has no containers */
export function existing(view: ClusterView | undefined, prefix: string): ClusterView {
  if (view !== undefined) return view;
  throw new UserError(`no container of cluster ${prefix} is left; ${commandName('start')} recreates it`);
}
