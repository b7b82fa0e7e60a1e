/** The end of npm start: repairs the poolers and the exporter, and gives the verdict of npm run status. */
import { commandName } from '../../../base/commands.mjs';
import type { Companion } from '../../../cluster/image-tag.js';
import { debounce, type Clock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { architectureProblems } from '../../status/architecture.js';
import { backupProblems } from '../../status/backup-lines.js';
import { ownProblemsOf, problemsOf, unescapedProblemsOf } from '../../status/health.js';
import { archivingProblems } from '../../status/pressure-remarks.js';
import { brokenCompanions } from '../../status/sidecars.js';
import { slotProblems } from '../../status/slot-lines.js';
import { followFactsOf, onlyLags } from '../../status/standby.js';
import { verificationProblems } from '../../status/verification-lines.js';
import type { ClusterView } from '../../access/view.js';

export interface VerdictTools {
  /** Reads what npm run status reads. */
  readonly look: () => Promise<ClusterView | undefined>;
  /** Configures the companion again, with a new password. */
  readonly repair: (companion: Companion) => Promise<void>;
  readonly clock: Clock;
  /** Lost slots do not count. The view still has them. */
  readonly isRestored?: boolean | undefined;
  readonly progress?: (line: string) => void;
}

const deadlines = {
  // a companion that has just started, or whose servers have, needs no repair
  starting: 2_000,
  // PostgreSQL retries a failed archive_command after a minute at the latest
  healthy: 75_000,
  following: 30_000,
};

/** Call once the servers have settled. @throws UserError with the problems that npm run status names */
export async function reachVerdict({ look, repair, clock, progress, isRestored }: VerdictTools): Promise<ClusterView> {
  const wait = { deadline: deadlines.healthy, every: 250, fix: `see ${commandName('status')}`, clock };
  const judged = ({ logicalSlots, ...view }: ClusterView): ClusterView => ({
    ...view,
    logicalSlots: isRestored && logicalSlots ? { ...logicalSlots, lost: [] } : logicalSlots,
  });
  const lasts = debounce(deadlines.starting, clock);
  const started = async () => {
    const view = await existing(look);
    const broken = brokenCompanions(view);
    return broken.length === 0 || lasts(true) ? found(view) : notYet(`no working ${broken.join(' and ')}`);
  };
  const before = await waitUntil('the poolers and the exporter to start', started, wait);
  const broken = brokenCompanions(before);
  if (broken.length === 0 && problemsOf(judged(before)).length === 0) return before;
  for (const companion of broken) await repair(companion);
  const healthy = async () => {
    const whole = await existing(look);
    const view = judged(whole);
    // only another verification, or an operator's acknowledgement, ends these problems
    const isLost = view.logicalSlots?.lost.some(({ reason }) => reason !== null) === true;
    const [failed] = [...verificationProblems(view), ...(isLost ? [slotProblems(view).join('; ')] : [])];
    if (failed !== undefined) throw new UserError(`all servers run, but ${failed}`);
    // the step before has tried, so waiting does not help
    const [unbuilt] = architectureProblems(view);
    if (unbuilt !== undefined) throw new UserError(`all servers run, but ${unbuilt}`);
    const problems = problemsOf(view);
    return problems.length === 0 ? found(whole) : notYet(problems.join('; '));
  };
  return waitUntil('a healthy cluster', healthy, { ...wait, ...(progress && { progress }) });
}

/** Whether the cluster has problems, and all of them are those of its backups, as in an outage of the store. */
export function lacksOnlyBackups(view: ClusterView): boolean {
  if (view.backups === undefined || view.backups.missingSince !== undefined) return false;
  const [problems, ofBackups] = [unescapedProblemsOf(view), [...archivingProblems(view), ...backupProblems(view)]];
  return problems.length > 0 && problems.every((problem) => ofBackups.includes(problem));
}

/** For a standby cluster. Only a lag is waited for beyond the deadline, while the servers that have it replay. */
export async function awaitReplay({ look, clock, progress }: Omit<VerdictTools, 'repair'>): Promise<ClusterView> {
  const probe = async () => {
    const view = await existing(look);
    const problems = ownProblemsOf(view);
    if (problems.length === 0) return found(view);
    const facts = view.nodes.map(followFactsOf);
    if (facts.some((one) => one?.replayed === undefined || one.problem !== undefined))
      throw new UserError(problems.join('; '));
    const lagging = facts.flatMap((one) => (one && onlyLags(one) ? [one.replayed] : []));
    return notYet(problems.join('; '), lagging.length === problems.length ? { moving: lagging.join() } : {});
  };
  const wait = { deadline: deadlines.following, every: 500, fix: `see ${commandName('logs')}`, clock };
  return waitUntil('the replay', probe, { ...wait, ...(progress && { progress }) });
}

async function existing(look: VerdictTools['look']): Promise<ClusterView> {
  const view = await look();
  if (view === undefined) throw new UserError(`no container of the cluster is left; run ${commandName('start')} again`);
  return view;
}
