/** Estimates how much of a verification is done, and how long the rest takes. Pure. */
import prettyMs from 'pretty-ms';
import type { Load } from './load.js';

/** The CPU time of each kind of reading for the same bytes, roughly, in a table of narrow rows. */
const weights = { headers: 10, checksums: 3, structure: 1, rows: 14, visibility: 1, index: 4, wal: 2 };

export type Reading = keyof typeof weights;
/** Bytes. */
export type Work = Partial<Record<Reading, number>>;

/** Milliseconds of work before its speed is believed. */
const warmUp = 3_000;
/** For narrow rows, on the machine of docs/reference/performance.md. */
const secondsAGigabyte = 60;
/** Of a table with one index. */
const readsOfEachByte = 6;

/** What the checks of tables read in so many bytes, before their relations are known. */
export function workOfTables(bytes: number): Work {
  return { structure: bytes, rows: bytes, visibility: bytes, index: bytes };
}

/** `about 10h`, before anything is measured. More jobs help only where cores are free, so they do not count. */
export function durationText(bytes: number, { maxRate = Infinity }: Load): string {
  return aboutText(1000 * Math.max((bytes / 1024 ** 3) * secondsAGigabyte, (bytes * readsOfEachByte) / maxRate, 60));
}

function aboutText(ms: number): string {
  const unit = ms < 60_000 ? 1000 : 60_000;
  return `about ${prettyMs(Math.ceil(ms / unit) * unit, { unitCount: 2 })}`;
}

export class Estimate {
  /** The share that earlier runs have done. */
  before = 0;
  /** By step. */
  readonly #left = new Map<string, number>();
  #step = '';
  #spent = 0;
  readonly #start: number;

  constructor(
    private readonly load: Load,
    private readonly now: () => number,
  ) {
    this.#start = now();
  }

  /** Sets what is left of a step. */
  expect(work: Work, step = this.#step): void {
    this.#left.set(step, this.#costOf(work));
  }

  /** Also ends the step before it. */
  begin(step: string): void {
    this.#left.delete(this.#step);
    this.#step = step;
  }

  spend(work: Work): void {
    const cost = this.#costOf(work);
    this.#spent += cost;
    this.#left.set(this.#step, Math.max(0, (this.#left.get(this.#step) ?? 0) - cost));
  }

  get share(): number {
    return this.before + ((1 - this.before) * this.#spent) / Math.max(this.#spent + this.#rest(), 1);
  }

  /** `37% done, about 2h 5m left`. */
  text(): string {
    const elapsed = this.now() - this.#start;
    const done = `${Math.min(99, Math.floor(100 * this.share))}% done`;
    if (elapsed < warmUp || this.#spent === 0 || this.#rest() === 0) return done;
    return `${done}, ${aboutText((elapsed * this.#rest()) / this.#spent)} left`;
  }

  #rest(): number {
    return [...this.#left.values()].reduce((sum, cost) => sum + cost, 0);
  }

  /** Under a limit on the rate, every byte takes the same time. */
  #costOf(work: Work): number {
    const weightOf = (reading: string) => (this.load.maxRate === undefined ? weights[reading as Reading] : 1);
    return Object.entries(work).reduce((sum, [reading, bytes]) => sum + weightOf(reading) * bytes, 0);
  }
}
