/** What the benchmarks of a cluster with poolers share. */
import { eventually } from '../test/support/eventually.js';
import type { BenchCluster } from './cluster.js';

const deadline = 60_000;

export async function poolerOf(cluster: BenchCluster): Promise<string> {
  return (await cluster.containers()).find((name) => name.endsWith('-rw')) ?? '';
}

export async function killPrimary(cluster: BenchCluster): Promise<void> {
  const container = await primaryOf(cluster);
  await cluster.docker('kill', container);
  const other = async () => primaryOf(cluster).catch(() => container);
  await eventually('another primary', other, (name) => name !== container, deadline);
  await cluster.docker('start', container);
  const healthy = async () =>
    cluster.npm('status').then(
      () => true,
      () => false,
    );
  await eventually('a healthy cluster', healthy, Boolean, deadline);
}

/** Where the pooler leads writes to. */
export async function primaryOf(cluster: BenchCluster): Promise<string> {
  const state = await cluster.docker('exec', await poolerOf(cluster), 'pgraft-pooler', 'state');
  const [, target] = /^target=(.+)$/m.exec(state) ?? [];
  if (target === undefined) throw new Error('no server accepts writes');
  return target;
}

/** The transactions a second in the output of pgbench. */
export function tpsIn(output: string): number {
  const tps = /tps = ([\d.]+)/.exec(output)?.[1];
  if (tps === undefined) throw new Error(`pgbench gave no tps:\n${output}`);
  return Number(tps);
}
