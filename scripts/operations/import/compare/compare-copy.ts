/**
 * Whether the copy is equal to the old database: in its tables and columns, the contents of all rows, the sequences and
 * the large objects. Each server computes its own checksums, so no row leaves it. A materialized view is computed again in
 * the copy, and may be newer than the old one, so its rows are not compared.
 */
import { isRefusal, UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import type { Import } from '../types.js';
import { differingDefinitions, readInventory, type Inventory, type Relation } from './inventory.js';
import { largeObjects, planReads, type Read } from './reads.js';
import { runReads, type Side, type Sums } from './run-reads.js';

export interface Compared {
  /** A partitioned table counts once. */
  readonly tables: number;
  readonly rows: number;
  readonly sequences: number;
}

type Totals = Map<string, Sums>;
type Comparison = Pick<Import, 'staging' | 'primary' | 'jobs' | 'report'> & {
  readonly workspace: Pick<Import['workspace'], 'old'>;
};

const shownDifferences = 20;

export class CopyDiffersError extends UserError {
  /** @param tables all whose rows differ, a partitioned one by its topmost table. Empty if the definitions differ */
  constructor(
    differences: readonly string[],
    readonly tables: readonly string[] = [],
  ) {
    const more = differences.length - shownDifferences;
    const lines = [...differences.slice(0, shownDifferences), ...(more > 0 ? [`and ${more} more`] : [])];
    super(['the copy differs from the old database:', ...lines.map((line) => `  ${terminalLine(line)}`)].join('\n'));
  }
}

/**
 * @param options.snapshot the old database is read as it was then. No snapshot holds for sequences, so they may be ahead
 * @throws CopyDiffersError; UserError if a side cannot be read; InterruptedError
 */
export async function compareCopy(run: Comparison, { snapshot }: { snapshot?: string } = {}): Promise<Compared> {
  return run.report.step('the copy equals the old database', async (progress) => {
    const [oldSession, copySession] = [run.workspace.old, await run.primary(run.staging)];
    const [old, copy] = await Promise.all([readInventory(oldSession, snapshot), readInventory(copySession)]);
    const ofDefinitions = differingDefinitions(old, copy);
    if (ofDefinitions.length > 0) throw new CopyDiffersError(ofDefinitions);

    const { searchPath } = old;
    const sideOf = (name: string, side: Side, inventory: Inventory) => {
      const totals: Totals = new Map();
      return { name, side, totals, batches: planReads(inventory, old, copy.encoding, run.jobs) };
    };
    const before = sideOf('the old database', { session: oldSession, snapshot, searchPath }, old);
    const after = sideOf('the copy', { session: copySession, searchPath }, copy);
    await readSides([before, after], run.jobs, progress);

    const compared = old.relations.filter(({ dumped }) => dumped !== null);
    const sequences = compared.filter(({ kind }) => kind === 'sequence');
    const tables = [...new Set(compared.filter(({ kind }) => kind === 'table').map(({ root }) => root))];
    const pairOf = (key: string) => [totalOf(before.totals, key), totalOf(after.totals, key)] as const;
    const ofRows = (table: string) => differingSums(`the rows of ${table}`, ...pairOf(table));
    const differences = [
      ...tables.flatMap(ofRows),
      ...sequences.flatMap((one) => differingSequence(one, ...pairOf(one.name), snapshot !== undefined)),
      ...differingSums(largeObjects, ...pairOf(largeObjects)),
    ];
    const differing = tables.filter((table) => ofRows(table).length > 0);
    if (differences.length > 0) throw new CopyDiffersError(differences, differing);
    const rows = tables.reduce((sum, table) => sum + Number(totalOf(before.totals, table)[0]), 0);
    return { tables: tables.length, rows, sequences: sequences.length };
  });
}

interface Reading {
  readonly name: string;
  readonly side: Side;
  /** Those that no job has taken yet. */
  readonly batches: Read[][];
  readonly totals: Totals;
}

/** Reads all sides at once, each with `jobs` sessions. The first failure ends the other jobs. */
async function readSides(readings: readonly Reading[], jobs: number, progress: (line: string) => void): Promise<void> {
  const costOf = (reads: readonly Read[]) => reads.reduce((sum, { cost }) => sum + cost, 0);
  const total = costOf(readings.flatMap(({ batches }) => batches.flat()));
  const failure = new AbortController();
  let [done, shown] = [0, 0];
  const job = async ({ name, side, batches, totals }: Reading) => {
    const session = { ...side.session, end: AbortSignal.any([side.session.end, failure.signal]) };
    try {
      for (let batch = batches.shift(); batch !== undefined; batch = batches.shift()) {
        for (const [index, [first, second]] of (await runReads({ ...side, session }, batch)).entries()) {
          const key = String(batch[index]?.key);
          const sums = totals.get(key) ?? [0n, 0n];
          totals.set(key, [sums[0] + first, sums[1] + second]);
        }
        done += costOf(batch);
        const tenths = Math.floor((10 * done) / total);
        if (tenths > shown && tenths < 10) progress(`${10 * (shown = tenths)}% compared`);
      }
    } catch (error) {
      failure.abort(
        isRefusal(error) ? new UserError(`${name} was not compared: ${terminalLine(error.message)}`) : error,
      );
    }
  };
  await Promise.all(readings.flatMap((reading) => Array.from({ length: jobs }, async () => job(reading))));
  failure.signal.throwIfAborted();
}

function totalOf(totals: Totals, key: string): Sums {
  const sums = totals.get(key);
  if (sums === undefined) throw new Error(`${key} was not read`);
  return sums;
}

function differingSums(what: string, [count, hash]: Sums, [copiedCount, copiedHash]: Sums): string[] {
  if (count !== copiedCount) return [`${what}: the copy has ${copiedCount}, and the old database has ${count}`];
  return hash === copiedHash ? [] : [`${what}: both sides have ${count}, but their contents differ`];
}

function differingSequence({ name, direction }: Relation, old: Sums, copy: Sums, mayBeAhead: boolean): string[] {
  const lead = old[0] === copy[0] ? old[1] - copy[1] : (old[0] - copy[0]) * BigInt(direction ?? 0);
  const isEqual = old[0] === copy[0] && old[1] === copy[1];
  if (isEqual || (mayBeAhead && (direction === 0 || lead > 0n))) return [];
  const shown = ([value, isCalled]: Sums) => (isCalled === 1n ? `at ${value}` : `before ${value}`);
  return [`sequence ${name} is ${shown(copy)} in the copy, and ${shown(old)} in the old database`];
}
