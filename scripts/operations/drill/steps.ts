/** Takes the steps of the drill while its clients run, and records what each has shown. */
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import type { ClusterView, NodeView } from '../../access/view.js';
import { isAborted } from '../../lib/cancellation.js';
import { messageOf } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { remainingServers } from '../leader/maintain-plan.js';
import { awaitServed } from './clients.js';
import { faults, victimOf, type FaultName } from './faults.js';
import { findMissing, lossIn } from './missing-rows.js';
import type { PlannedStep } from './plan.js';
import { awaitHarmless, awaitHealthy, awaitSafe } from './readiness.js';
import { expectRoomForRestore, findMissingInRestore } from './restored-rows.js';
import { skipped, stepTitles, type StepName, type StepResult } from './result.js';
import type { Traffic } from './traffic.js';

type Progress = (line: string) => void;

export interface StepTools {
  readonly live: Live;
  readonly settings: Pick<ClusterSettings, 'prefix' | 'backup'>;
  readonly traffic: Traffic;
  readonly database: string;
  readonly report: Report;
  readonly end: AbortSignal;
  /** A reboot ends that machine's part of the cluster's lock. */
  readonly retakeLock: () => Promise<void>;
}

/** Milliseconds. */
const progressInterval = 5_000;

/** Ends the step's line of progress with a cross. */
class StepFailure extends Error {}

/** Keeps a step from beginning, and is no defect of the cluster. */
class Obstacle extends Error {}

function asObstacle(error: unknown): never {
  throw new Obstacle(messageOf(error), { cause: error });
}

export class Steps {
  readonly results: StepResult[] = [];
  /** What was wrong with the cluster between two steps. */
  readonly defects: string[] = [];
  readonly obstacles: string[] = [];
  #counted = 0;

  constructor(private readonly tools: StepTools) {}

  /** After a failure it makes no further fault, since the cluster may not stand one. @throws InterruptedError */
  async take(plan: readonly PlannedStep[]): Promise<void> {
    for (const { step, skip } of plan) {
      const reason = skip ?? (this.#hasStopped() ? 'it stopped at an earlier problem' : undefined);
      if (reason !== undefined) this.results.push(skipped(step, reason));
      else if (step === 'restore') await this.#attempt(step, async () => this.#restore());
      else if (step === 'reboot') await this.#attempt(step, async () => this.#rebootAll());
      else await this.#attempt(step, async () => this.#takeFault(step, await this.#prepare()));
    }
  }

  #hasStopped(): boolean {
    return this.defects.length + this.obstacles.length > 0 || this.results.some(({ outcome }) => outcome === 'failed');
  }

  async #attempt(step: StepName, work: () => Promise<unknown>): Promise<void> {
    let findings = this.defects;
    const problem = await this.#problemOf(async () =>
      work().catch((error: unknown) => {
        if (error instanceof Obstacle) findings = this.obstacles;
        throw error;
      }),
    );
    if (problem === undefined) return;
    findings.push(`The drill could not go on to ${stepTitles[step].toLowerCase()}: ${problem}`);
    this.results.push(skipped(step, 'it stopped at an earlier problem'));
  }

  /** The message of whatever `work` throws, unless the operator has interrupted it. */
  async #problemOf(work: () => Promise<unknown>): Promise<string | undefined> {
    const { end } = this.tools;
    end.throwIfAborted();
    try {
      await work();
      return undefined;
    } catch (error) {
      if (await isAborted(end)) throw end.reason as Error;
      return messageOf(error);
    }
  }

  async #prepare(): Promise<ClusterView> {
    const { live, traffic, report, end } = this.tools;
    return report.step('The cluster is ready for a fault', async (progress) => {
      await awaitServed(traffic, live, progress);
      await awaitHarmless(live, await awaitHealthy(live, progress), end, progress).catch(asObstacle);
      // that may have taken minutes
      return awaitSafe(live, progress);
    });
  }

  async #takeFault(step: Exclude<FaultName, 'reboot'>, view: ClusterView): Promise<void> {
    await this.#observe(step, victimOf(step, view), view);
  }

  /** The primary's machine comes last, so that leadership moves once. */
  async #rebootAll(): Promise<void> {
    const done: number[] = [];
    for (let isLast = false; !isLast && !this.#hasStopped();) {
      const view = await this.#prepare();
      const [next, ...later] = remainingServers(view, done);
      if (next === undefined) return;
      await this.#observe('reboot', next, view);
      if (!this.#hasStopped()) await this.tools.retakeLock().catch(asObstacle);
      done.push(next.id);
      isLast = later.length === 0;
    }
  }

  async #observe(step: FaultName, victim: NodeView, view: ClusterView): Promise<void> {
    const { live, traffic, database, end } = this.tools;
    await this.#record(`${stepTitles[step]}: ${victim.container}`, async (progress) => {
      let begun = live.clock.now();
      const begin = () => {
        end.throwIfAborted();
        traffic.measureAgain();
        begun = live.clock.now();
      };
      const seen: { safeAfterMilliseconds?: number; missing?: number } = {};
      const reasons: string[] = [];
      const ofRecovery = await this.#problemOf(async () => {
        await faults[step](victim, view, { live, traffic, end, progress, begin });
        await awaitSafe(live, progress);
        seen.safeAfterMilliseconds = Math.round(live.clock.now() - begun);
        await awaitHealthy(live, progress);
        await awaitServed(traffic, live, progress);
      });
      const waits = traffic.waits().filter(({ machine }) => step !== 'reboot' || machine !== victim.id);
      const ids = traffic.acknowledged();
      const ofCount = await this.#problemOf(async () => {
        const loss = lossIn(await findMissing(live, await readExistingCluster(live), { database, ids }));
        seen.missing = loss.missing;
        reasons.push(...loss.reasons);
      });
      if (ofRecovery !== undefined) reasons.push(ofRecovery);
      if (ofCount !== undefined) reasons.push(`the rows could not be counted: ${ofCount}`);
      const acknowledged = ids.length - this.#counted;
      this.#counted = ids.length;
      return { step, server: victim.container, reasons, waits, acknowledged, ...seen };
    });
  }

  async #restore(): Promise<void> {
    const { live, settings, traffic, database, report, end } = this.tools;
    await report.step('A restore has room', async (progress) => {
      await awaitServed(traffic, live, progress);
      await expectRoomForRestore(live, await awaitHealthy(live, progress)).catch(asObstacle);
    });
    await traffic.stop();
    const ids = traffic.acknowledged();
    await this.#record(stepTitles.restore, async (progress) => {
      let loss: { missing?: number; reasons: string[] } = { reasons: [] };
      const problem = await this.#problemOf(async () => {
        const tools = { report: { ...nestedReport(progress), note: report.note.bind(report) }, end };
        loss = lossIn([await findMissingInRestore(live, settings, { database, ids, ...tools })]);
      });
      const reasons = problem === undefined ? loss.reasons : [problem];
      return { step: 'restore', waits: [], acknowledged: ids.length, ...loss, reasons };
    });
  }

  /** A server that starts again changes its state every second, which would fill a log. */
  #calm(progress: Progress): Progress {
    const { clock } = this.tools.live;
    let shownAt = clock.now();
    return (line) => {
      if (clock.now() - shownAt < progressInterval) return;
      shownAt = clock.now();
      progress(line);
    };
  }

  async #record(title: string, work: (progress: Progress) => Promise<Omit<StepResult, 'outcome'>>): Promise<void> {
    await this.tools.report
      .step(title, async (progress) => {
        const result = await work(this.#calm(progress));
        const hasFailed = result.reasons.length > 0;
        this.results.push({ ...result, outcome: hasFailed ? 'failed' : 'passed' });
        if (hasFailed) throw new StepFailure();
      })
      .catch((error: unknown) => {
        if (!(error instanceof StepFailure)) throw error;
      });
  }
}
