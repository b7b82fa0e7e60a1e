/** Lets a run go on where an earlier one has stopped, and saves its own progress for the next. */
import { setTimeout as sleep } from 'node:timers/promises';
import { commandName } from '../../base/commands.mjs';
import type { Docker } from '../access/docker.js';
import type { Sql } from '../access/sql.js';
import { saveVerification } from '../access/verification-record.js';
import { isAboutWal, withOpenFindings, type Gap, type Verification } from '../access/verification.js';
import { messageOf } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { momentText } from '../status/backup-lines.js';
import type { Inspection } from './inspection.js';
import { readProgress, writeProgress } from './progress-record.js';
import { firstPosition, whyStartOver, type Position, type Progress } from './progress.js';
import { AbandonedError } from './replay.js';

/** Milliseconds of work that a killed run loses, beside the statements under way. */
const saveEvery = 15_000;

/** The cluster when this run began. */
export interface Outset extends Pick<Progress, 'term' | 'data'> {
  /** The containers of all members. */
  readonly servers: string[];
  /** Undefined if it could not be read. */
  readonly last: Verification | null | undefined;
}

export interface ResumptionTools {
  readonly docker: Docker;
  readonly report: Report;
  /** Both throw an AbandonedError if the run must end. */
  readonly keepLock: () => Promise<unknown>;
  readonly expectSameTerm: () => Promise<unknown>;
}

export class Resumption {
  #began = new Date().toISOString();
  #runs = 1;
  #position = firstPosition();
  #last: Verification | null | undefined;
  /** The findings that the cluster's last result has from this verification, as JSON. */
  #published = '[]';
  #isStored = false;
  #hasWarned = false;
  /** Saves follow each other, so that an older one never replaces a newer. */
  #lastSave: Promise<string | undefined> = Promise.resolve(undefined);

  constructor(
    private readonly inspection: Inspection,
    private readonly outset: Outset,
    private readonly tools: ResumptionTools,
  ) {
    this.#last = outset.last;
  }

  /** When the checks were made, for the result. */
  get period(): Pick<Verification, 'began' | 'runs'> {
    return { began: this.#began, ...(this.#runs > 1 && { runs: this.#runs }) };
  }

  /** Takes over what a stopped run has done and found, if that still counts. */
  async begin(sql: Sql, fresh: boolean): Promise<Position> {
    const { inspection, outset, tools } = this;
    const saved = await readProgress(sql, inspection.primary);
    if (saved === undefined) return this.#position;
    this.#isStored = true;
    const follows = outset.last === null ? null : outset.last?.at;
    const why = saved === 'unreadable' ? 'its progress cannot be read' : whyStartOver(saved, { ...outset, follows });
    if (fresh || saved === 'unreadable' || why !== undefined) {
      tools.report.note(`A stopped verification is not resumed: ${why ?? '--fresh is given'}.`);
      await this.discard();
      return this.#position;
    }
    // the WAL is read again, and this run knows by itself which servers take no part
    const isKept = (one: Gap) =>
      outset.servers.includes(one.server) && one.check !== undefined && !isAboutWal({ ...one, check: one.check });
    inspection.findings.push(...saved.findings.filter(isKept));
    inspection.gaps.push(...saved.gaps.filter(isKept));
    inspection.limits.push(...saved.limits);
    inspection.jobs.estimate.before = saved.share;
    [this.#began, this.#runs, this.#position] = [saved.began, saved.runs + 1, saved.position];
    tools.report.note(
      `Resuming the verification of ${momentText(Date.parse(saved.began))} at ${Math.floor(100 * saved.share)}%; ${commandName('verify', '--fresh')} starts over.`,
    );
    return this.#position;
  }

  /** Saves the progress while `work` runs, and when it is interrupted. */
  async saving<T>(work: () => Promise<T>): Promise<T> {
    const ended = new AbortController();
    const saving = this.#keepSaving(ended.signal);
    try {
      return await work().finally(async () => {
        ended.abort();
        await saving;
      });
    } catch (error) {
      if (!(error instanceof AbandonedError) && (await this.#trySaving())) {
        this.tools.report.note(`The progress is saved on the servers; ${commandName('verify')} goes on from there.`);
      }
      throw error;
    }
  }

  /** Saves now, if there are new findings. */
  async saveFindings(): Promise<void> {
    if (JSON.stringify(this.inspection.findings) !== this.#published) await this.#trySaving();
  }

  /** A progress that stays does no harm: it does not follow the next result. */
  async discard(): Promise<void> {
    if (this.#isStored) await writeProgress(this.tools.docker, this.inspection.primary, undefined);
    this.#isStored = false;
  }

  async #keepSaving(ended: AbortSignal): Promise<void> {
    const { keepLock, expectSameTerm } = this.tools;
    const endIfAbandoned = (error: unknown) => {
      if (error instanceof AbandonedError) this.inspection.tools.stop.abort(error);
      return false;
    };
    while (await sleep(saveEvery, true, { signal: ended }).catch(() => false)) {
      const isSaved = await keepLock().then(async () => this.#trySaving(), endIfAbandoned);
      if (!isSaved) await expectSameTerm().catch(endIfAbandoned);
    }
  }

  async #trySaving(): Promise<boolean> {
    this.#lastSave = this.#lastSave.then(async () => this.#save()).catch(messageOf);
    const problem = await this.#lastSave;
    if (problem === undefined) return true;
    if (!this.#hasWarned) this.tools.report.note(`warning: the progress could not be saved: ${problem}`);
    this.#hasWarned = true;
    return false;
  }

  /** @returns why that failed */
  async #save(): Promise<string | undefined> {
    const { inspection, outset } = this;
    const { findings, gaps, limits, servers, jobs } = inspection;
    const data = Object.entries(outset.data).filter(([name]) => servers.some(({ container }) => container === name));
    // one moment of the checks, which go on meanwhile
    const progress = structuredClone({
      format: 1 as const,
      term: outset.term,
      began: this.#began,
      savedAt: new Date().toISOString(),
      runs: this.#runs,
      data: Object.fromEntries(data),
      share: jobs.estimate.share,
      position: this.#position,
      findings,
      gaps,
      limits: [...new Set(limits)],
    });
    // what a deposed primary has shown counts for nothing
    await inspection.tools.replay.mark();
    const problem = await this.#publish(progress);
    if (problem !== undefined) return problem;
    this.#isStored = true;
    return writeProgress(this.tools.docker, inspection.primary, { ...progress, follows: this.#last?.at ?? null });
  }

  /** Findings become the cluster's last result at once, so they count even if no run ever goes on. */
  async #publish({ findings, limits }: Pick<Progress, 'findings' | 'limits'>): Promise<string | undefined> {
    const text = JSON.stringify(findings);
    if (text === this.#published) return undefined;
    if (this.#last === undefined) return 'the last result could not be read';
    const { term, servers } = this.outset;
    const gaps = servers.map((server) => ({ server, problem: 'the verification has not ended' }));
    const primary = this.inspection.primary.container;
    const now = { at: new Date().toISOString(), ...this.period, primary, term, servers, bytes: 0 };
    const result = withOpenFindings({ ...now, findings, gaps, limits }, this.#last);
    const problem = await saveVerification(this.tools.docker, result);
    if (problem === undefined) [this.#last, this.#published] = [result, text];
    return problem;
  }
}
