/** What a benchmark is, and what it is given. */
import type { BenchCluster } from './cluster.js';

/** The bounds on single statistics of a series. */
export interface Limits {
  /** What the median must reach. */
  readonly least?: number;
  /** What it must not exceed. */
  readonly median?: number;
  /** No more than one value in a hundred may be above it. */
  readonly p99?: number;
}

/** One thing that was measured, with every value seen. */
export interface Series {
  /** What the values are, such as "docker kill of the primary". */
  readonly what: string;
  readonly unit: 's' | 'ms' | 'MB' | 'rows' | 'tps' | '×' | 'count';
  /** What no value may exceed, or the bounds on the median and the p99. @default - none is promised */
  readonly limit?: number | Limits;
  readonly values: readonly number[];
}

export interface Tools {
  /** A cluster of the benchmarks' own. Whoever measures finds it gone, and need not remove it. */
  readonly cluster: BenchCluster;
  /** How often to measure. */
  readonly runs: number;
  /** Of a benchmark with cases: those to measure. @default - all */
  readonly only?: readonly string[];
  /** The directory for pictures. @default .pgraft */
  readonly pictures?: string;
  /** Factor on the amount of data and work. @default 1 */
  readonly size?: number;
  /** Aborted when the person interrupts. */
  readonly signal: AbortSignal;
  /** Beside the table of the results: what does not fit into it. */
  readonly say: (text: string) => void;
}

/** Options that say nothing to most benchmarks. */
export type Heeded = 'pictures' | 'size';

export interface Benchmark {
  readonly name: string;
  /** One line for the list. */
  readonly about: string;
  /** Runs unless told otherwise. */
  readonly runs: number;
  /** Names of what can be measured alone, with `--only`. @default - it is measured as a whole */
  readonly cases?: readonly string[];
  /** Options that it heeds beside `--runs`. @default - none */
  readonly heeds?: readonly Heeded[];
  measure(tools: Tools): Promise<Series[]>;
}

/** The results of `run`, one after the other. */
export async function repeat<T>(runs: number, run: () => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let done = 0; done < runs; done += 1) results.push(await run());
  return results;
}

/** Each side once a run. Who goes first changes, so that nobody always has the machine as the other has left it. */
export function* inTurns<T>(sides: readonly T[], runs: number): Generator<{ readonly run: number; readonly side: T }> {
  for (let run = 1; run <= runs; run += 1) {
    for (const side of run % 2 === 1 ? sides : sides.toReversed()) yield { run, side };
  }
}
