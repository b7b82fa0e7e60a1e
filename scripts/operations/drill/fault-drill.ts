/** `drill --faults`: the checks before it, its scratch database and clients, and the removal of those. */
import { commandName } from '../../../base/commands.mjs';
import { programVersion } from '../../../base/version.mjs';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import type { ClusterView } from '../../access/view.js';
import { orInterruptedAt, stoppableClock, unlessAborted, type Cancellation } from '../../lib/cancellation.js';
import { systemClock } from '../../lib/clock.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { creatingCommand } from '../../lib/own-stack.js';
import { nestedReport } from '../../lib/report.js';
import { readStatus } from '../../status/read-status.js';
import { wayToThree } from '../leader/three-servers.js';
import { expectRebootable } from '../machines/reboot.js';
import { chooseClients } from './clients.js';
import { expectRestarting } from './faults.js';
import { canLoseServer, judge, notTriedIn, planSteps, type Choice, type Findings, type PlannedStep } from './plan.js';
import { awaitSlots, brokenConnections, expectPrimary, whyUnready } from './readiness.js';
import { ensureBackup, removeRestores } from './restored-rows.js';
import { skipped, type DrillResult } from './result.js';
import { createScratch, dropScratches, newLogin, superuserOf } from './scratch.js';
import { Steps, type StepTools } from './steps.js';
import { Traffic } from './traffic.js';
import { readWarning } from './warning.js';

export interface DrillOptions extends Choice, Cancellation, Pick<StepTools, 'settings' | 'report' | 'retakeLock'> {
  /** Shows the lines to the operator. @throws UserError unless they agree */
  readonly confirm: (warning: readonly string[]) => Promise<void>;
}

interface Run extends Findings {
  readonly notTried: readonly string[];
}

/** @throws UserError when the drill cannot begin; InterruptedError */
export async function drillFaults(plain: Live, options: DrillOptions): Promise<DrillResult> {
  const { report, end } = options;
  const live = { ...plain, clock: stoppableClock(plain.clock, end) };
  const view = await report.step('The cluster is healthy', async () => expectHealthy(live));
  const plan = planSteps(view, options);
  const steps = plan.filter(({ skip }) => skip === undefined).map(({ step }) => step);
  const defects = brokenConnections(view);
  const takesSteps = defects.length === 0 && steps.length > 0;
  if (takesSteps) {
    await expectRestarting(live, view);
    if (steps.includes('reboot')) await expectRebootable(live.docker.engines);
    if (steps.some((step) => step !== 'restore')) await awaitSlots(live, view, report.note.bind(report));
    await options.confirm(await readWarning(live, view, steps));
  }
  const [startedAt, begun] = [new Date().toISOString(), live.clock.now()];
  const untouched = plan.map(({ step, skip }) => skipped(step, skip ?? 'it found a problem before the first fault'));
  const left = `a fault that was begun ends by itself, and ${commandName('status')} shows when the cluster is healthy again`;
  const run: Run = takesSteps
    ? await orInterruptedAt(end, unlessAborted(options.insist, withScratch(live, plan, options)), () => left)
    : { steps: untouched, defects, obstacles: [], notTried: [] };
  const tooSmall = `The cluster cannot lose a server, so the drill has tried no failover. To get three servers: ${wayToThree(view)}`;
  const obstacles = [...run.obstacles, ...(canLoseServer(view) || options.step !== undefined ? [] : [tooSmall])];
  const { outcome, verdict, problems } = judge({ ...run, obstacles });
  return {
    outcome,
    verdict,
    cluster: live.prefix,
    version: programVersion(),
    startedAt,
    milliseconds: Math.round(live.clock.now() - begun),
    steps: run.steps,
    problems,
    notTried: [...run.notTried, ...notTriedIn(run.steps)],
  };
}

async function expectHealthy(live: Live): Promise<ClusterView> {
  superuserOf(live);
  const view = await readStatus(live);
  if (view === undefined)
    throw new UserError(`there is no cluster ${live.prefix}; ${creatingCommand(live.prefix)} makes one`);
  const reasons = whyUnready(view);
  if (reasons.length === 0) return view;
  throw new UserError(
    `the cluster is not healthy, and a drill would only make it worse: ${reasons.join('; ')}; nothing was changed`,
  );
}

async function withScratch(live: Live, plan: readonly PlannedStep[], options: DrillOptions): Promise<Run> {
  const { report, end } = options;
  const login = newLogin();
  const drop = async (user?: string) =>
    dropScratches(superuserOf(live).sql, expectPrimary(await readExistingCluster(live)).endpoint, user);
  let traffic: Traffic | undefined;
  try {
    const { addresses, notTried } = await report.step('The scratch database is made', async (progress) => {
      if ((await drop()) + (await removeRestores(live)) > 0)
        report.note('removed what an interrupted drill or restore had left');
      const view = await readExistingCluster(live);
      if (plan.some(({ step, skip }) => step === 'restore' && skip === undefined))
        await ensureBackup(live, view, { report: nestedReport(progress), end });
      await createScratch(live, expectPrimary(view).endpoint, login);
      return chooseClients(live, login);
    });
    traffic = new Traffic(addresses, systemClock, end);
    const steps = new Steps({ ...options, live, traffic, database: login.database });
    await steps.take(plan);
    return { steps: steps.results, defects: steps.defects, obstacles: steps.obstacles, notTried };
  } finally {
    await traffic?.stop();
    // Only its own: if the lock was lost, another operator's drill may be running by now.
    await report
      .step('The scratch database is removed', async () => drop(login.user))
      .catch((error: unknown) => {
        const next = `the next ${commandName('drill', '--faults')} removes them`;
        report.note(`warning: the database ${login.database} and its role may be left (${messageOf(error)}); ${next}`);
      });
  }
}
