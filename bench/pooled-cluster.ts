/** What the benchmarks of a cluster with poolers share. */
import { eventually } from '../test/support/eventually.js';
import { docker } from '../test/support/shell.js';
import type { BenchCluster } from './cluster.js';

const deadline = 60_000;
/** Of pgbench's tables. */
export const scale = 10;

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

/** The same login for a client in a container. */
export function inside(url: string, host: string): string {
  return url.replace(/@[^/]+/, `@${host}:5432`);
}

/** In the database of `url`. */
export async function createPgbenchTables(cluster: BenchCluster, url: string): Promise<void> {
  const primary = await primaryOf(cluster);
  await cluster.docker('exec', primary, 'pgbench', '-i', '-q', '-s', String(scale), inside(url, primary));
}

/** Takes the arguments of `docker run`. @returns the container's id */
export type Detach = (...args: string[]) => Promise<string>;

/** The containers that `work` starts are removed when it ends. */
export async function withContainers<T>(work: (detach: Detach) => Promise<T>): Promise<T> {
  const ids: string[] = [];
  const detach: Detach = async (...args) => {
    const id = await docker('run', '--detach', '--no-healthcheck', ...args);
    ids.push(id);
    return id;
  };
  try {
    return await work(detach);
  } finally {
    if (ids.length > 0) await docker('rm', '--force', '--volumes', ...ids);
  }
}
