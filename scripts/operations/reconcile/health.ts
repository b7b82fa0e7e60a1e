/** The steps that wait for health, and that configure the poolers and the exporter. */
import { commandName } from '../../../base/commands.mjs';
import type { Companion } from '../../../cluster/image-tag.js';
import { openWatch } from '../../access/read.js';
import type { ClusterView } from '../../access/view.js';
import { systemClock } from '../../lib/clock.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { UserError } from '../../lib/errors.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { onlyReading } from '../../lib/one-reading.js';
import { problemsOf } from '../../status/health.js';
import { readStatus } from '../../status/read-status.js';
import { followFactsOf } from '../../status/standby.js';
import { configureExporter, configurePoolers } from '../clients/companions.js';
import { reachVerdict } from './reach-verdict.js';
import { settle } from '../shared/settle.js';
import type { Run } from '../shared/step.js';

export async function awaitServers({ report, withLive }: Pick<Run, 'report' | 'withLive'>): Promise<void> {
  await report.step('the servers work together', async (progress) =>
    withLive(async (live) => settle(openWatch(live, live.clock), live.clock, progress)),
  );
}

/** A hook configures its new containers, and `start` those that do not work. */
export async function configureCompanions(run: Run): Promise<void> {
  if (run.hook === 'pooler' || run.hook === 'exporter') await configure(run.hook, run, run.report);
  else run.healthy = await awaitVerdict(run);
}

/** Call once the servers have settled. @throws UserError with the problems that npm run status names */
export async function awaitVerdict(run: Run): Promise<ClusterView> {
  const repair = async (companion: Companion) => {
    const quiet = nestedReport(() => undefined);
    await configure(companion, run, quiet);
    run.report.note(`the ${companion === 'pooler' ? 'poolers' : 'exporter'} did not work: configured again`);
  };
  // in new sessions, as status does: ours have loaded PL/pgSQL on the primary, whose settings would seem to differ
  const look = async () => onlyReading(async () => run.withLive(readStatus));
  return run.report.step('the cluster is healthy', async (progress) =>
    reachVerdict({ look, repair, clock: systemClock, progress, isRestored: run.isRestored }),
  );
}

/** The verdict on a cluster without a primary. A lag that the replay is reducing is waited for. @throws UserError */
export async function expectFollowing({ report, withLive }: Run): Promise<ClusterView> {
  const probe = async () => {
    const view = await withLive(readStatus);
    if (view === undefined) throw new UserError('no container of the cluster is left');
    const problems = problemsOf(view);
    if (problems.length === 0) return found(view);
    const facts = view.nodes.map(followFactsOf);
    if (facts.some((one) => one?.replayed === undefined || one.problem !== undefined))
      throw new UserError(problems.join('; '));
    return notYet(problems.join('; '), { moving: facts.map((one) => one?.replayed).join() });
  };
  const wait = { deadline: 30_000, every: 500, fix: `see ${commandName('logs')}`, clock: systemClock };
  return report.step('the cluster is healthy', async (progress) =>
    waitUntil('the replay', probe, { ...wait, progress }),
  );
}

async function configure(companion: Companion, { cluster, withLive }: Run, report: Report): Promise<void> {
  await withLive(async (live) =>
    (companion === 'pooler' ? configurePoolers : configureExporter)(cluster, live, report),
  );
}
