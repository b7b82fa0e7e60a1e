/** The steps that wait for health, and that configure the poolers and the exporter. */
import type { Companion } from '../../../cluster/image-tag.js';
import { openWatch } from '../../access/read.js';
import type { ClusterView } from '../../access/view.js';
import { systemClock } from '../../lib/clock.js';
import { isRefusal } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { ownProblemsOf, problemsOf } from '../../status/health.js';
import { readStatus } from '../../status/read-status.js';
import { outsideProblems } from '../../status/takeover.js';
import { configureExporter, configurePoolers } from '../clients/companions.js';
import { awaitReplay, lacksOnlyBackups, reachVerdict } from './reach-verdict.js';
import { settle } from '../shared/settle.js';
import type { Run, Work } from '../shared/step.js';

export const servers: Work = {
  reads: ['view'],
  isDue: ({ seen: { view } }) => view === undefined || ownProblemsOf(view).length > 0,
  async apply(run) {
    await awaitServers(run);
    return 'all';
  },
};

export async function awaitServers({ report, withLive }: Pick<Run, 'report' | 'withLive'>): Promise<void> {
  await report.step('the servers work together', async (progress) =>
    withLive(async (live) => settle(openWatch(live, live.clock), live.clock, progress)),
  );
}

/** A hook configures its new containers, and `start` those that do not work. */
export const companions: Work = {
  isDue: () => true,
  async apply(run) {
    if (run.hook === 'pooler' || run.hook === 'exporter') await configure(run.hook, run, run.report);
    else run.healthy = await awaitVerdict(run);
    return [];
  },
};

/** Call once the servers have settled. @throws UserError with the problems that npm run status names */
export async function awaitVerdict(run: Run): Promise<ClusterView> {
  const repair = async (companion: Companion) => {
    const quiet = nestedReport(() => undefined);
    await configure(companion, run, quiet);
    run.report.note(`the ${companion === 'pooler' ? 'poolers' : 'exporter'} did not work: configured again`);
  };
  // as status does, so that the verdict includes a login through the published port
  let last: ClusterView | undefined;
  const look = async () => {
    // a look that fails leaves no view to judge by
    last = undefined;
    return (last = await run.withNewLive(readStatus));
  };
  try {
    return await run.report.step('the cluster is healthy', async (progress) =>
      reachVerdict({ look, repair, clock: systemClock, progress, isRestored: run.isRestored }),
    );
  } catch (error) {
    if (run.hasDeployed !== true || !isRefusal(error) || last === undefined || !lacksOnlyBackups(last)) throw error;
    run.report.note(`warning: the change is deployed, but the backups do not work: ${problemsOf(last).join('; ')}`);
    return last;
  }
}

/** The verdict on a cluster without a primary. @throws UserError */
export async function expectFollowing({ report, withNewLive }: Run): Promise<ClusterView> {
  const look = async () => withNewLive(readStatus);
  const view = await report.step('the servers are healthy', async (progress) =>
    awaitReplay({ look, clock: systemClock, progress }),
  );
  for (const problem of outsideProblems(view)) report.note(`warning: ${problem}`);
  return view;
}

async function configure(companion: Companion, { cluster, withLive }: Run, report: Report): Promise<void> {
  await withLive(async (live) =>
    (companion === 'pooler' ? configurePoolers : configureExporter)(cluster, live, report),
  );
}
