/** What the benchmarks of large data share: the sizes, the data, and the comparison with a baseline. */
import type { FaultCluster } from '../test/faults/fault-cluster.js';
import { whole } from '../test/faults/verify.js';
import { everyStandbyReplayed } from '../test/support/missing-rows.js';
import { mustRun } from '../test/support/shell.js';
import type { Series } from './kit.js';

export const deadline = 3_600_000;

export interface Size {
  readonly name: string;
  readonly megabytes: number;
}

export const sizes: readonly Size[] = [
  { name: '100MB', megabytes: 100 },
  { name: '1GB', megabytes: 1024 },
  { name: '10GB', megabytes: 10 * 1024 },
];
export const cases = sizes.map(({ name }) => name);

/** With its index. */
const megabytesOfPgbenchScale = 15;

/** pgbench's tables. No side is to pay for the pages that the load has left unwritten, so checkpoints follow. */
export async function fillWithPgbench(cluster: FaultCluster, { megabytes }: Size): Promise<void> {
  await whole(cluster, deadline);
  const primary = await cluster.primary();
  const scale = Math.round(megabytes / megabytesOfPgbenchScale);
  const run = async (container: string, ...command: string[]) =>
    mustRun('docker', ['exec', container, ...command], { deadline });
  await run(primary.container, 'pgbench', '--initialize', '--quiet', `--scale=${scale}`, 'app');
  await everyStandbyReplayed(primary, cluster.others(primary), deadline);
  for (const { container } of [primary, ...cluster.others(primary)]) await run(container, 'psql', '-Xqc', 'CHECKPOINT');
}

/** Run by run. The limit holds at the largest size alone: at the others, fixed costs outweigh the data. */
export function ratios(
  size: Size,
  what: string,
  [own, baseline]: readonly [readonly number[], readonly number[]],
  limit?: number,
): Series {
  return {
    what: `${size.name}: ${what}`,
    unit: '×',
    values: own.map((seconds, run) => seconds / (baseline[run] ?? NaN)),
    ...(limit !== undefined && size === sizes.at(-1) && { limit: { median: limit } }),
  };
}

/** A run takes minutes, and the table comes at the very end. */
export function noteRun({ name }: Size, run: number, side: string, seconds: number): void {
  console.error(`  ${name}, run ${run}: ${side}: ${seconds.toFixed(1)} s`);
}
