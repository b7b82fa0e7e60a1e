/** Whether this checkout is as fast as the last release: pgbench on a cluster of each, and through a pool of each. */
import { FaultCluster } from '../../test/faults/fault-cluster.js';
import { whole } from '../../test/faults/verify.js';
import { ensureImage } from '../../test/support/image.js';
import { everyStandbyReplayed } from '../../test/support/missing-rows.js';
import { releasedImage } from '../../test/support/released-image.js';
import { mustRun } from '../../test/support/shell.js';
import { inTurns, type Benchmark, type Series, type Tools } from '../kit.js';
import { tpsIn } from '../pooled-cluster.js';
import { compareKills } from '../release-kills.js';
import { comparePools } from '../release-pools.js';
import { summarize } from '../statistics.js';

const last = { version: '0.4.0', commit: '242d6835' };
const least = 0.97;
const clients = 8;
/** At the size 1. The seconds are those of each turn. */
const full = { scale: 10, seconds: 12 };
const deadline = 600_000;

const cases = {
  servers: compareServers,
  kill: async (tools: Tools) => compareKills(tools, last),
  pool: async (tools: Tools) => comparePools(tools, last),
};

export const release: Benchmark = {
  name: 'release',
  about: `pgbench, ${clients} clients, on three servers of this checkout and three of ${last.version}, in turns; then a kill of each primary, and pgbench through the pool of each`,
  runs: 5,
  heeds: ['size'],
  cases: Object.keys(cases),
  async measure(tools) {
    const series: Series[] = [];
    for (const [name, measure] of Object.entries(cases)) {
      if (tools.only?.includes(name) ?? true) series.push(...(await measure(tools)));
    }
    return series;
  },
};

async function compareServers({ runs, size = 1, signal }: Tools): Promise<Series[]> {
  const [scale, seconds] = [Math.ceil(full.scale * size), Math.ceil(full.seconds * size)];
  const turn = async (cluster: FaultCluster, time: number) =>
    tpsIn(await pgbench(cluster, '-n', `--client=${clients}`, '--jobs=2', `--time=${time}`));
  const clusters: FaultCluster[] = [];
  const form = async (image: string) => {
    signal.throwIfAborted();
    // PostgreSQL's own limit for WAL on both sides: the default follows the free space at the time of forming
    const cluster = await FaultCluster.form(3, { image, settings: "max_wal_size = '1GB'" });
    clusters.push(cluster);
    await whole(cluster, deadline);
    await pgbench(cluster, '--initialize', '--quiet', `--scale=${scale}`);
    // not counted: it fills the buffers
    await turn(cluster, Math.ceil(seconds / 4));
    return { cluster, rates: [] as number[] };
  };
  try {
    const [released, current] = [await form(await releasedImage(last.commit)), await form(ensureImage())];
    for (const { side } of inTurns([released, current], runs)) {
      signal.throwIfAborted();
      side.rates.push(await turn(side.cluster, seconds));
    }
    const ratio = summarize(current.rates).median / summarize(released.rates).median;
    return [
      { what: last.version, unit: 'tps', values: released.rates },
      { what: 'this checkout', unit: 'tps', values: current.rates },
      { what: `this checkout over ${last.version}, of the medians`, unit: '×', limit: { least }, values: [ratio] },
    ];
  } finally {
    for (const cluster of clusters) cluster.remove();
  }
}

/** A checkpoint and the standbys' replay follow, so that the next turn does not pay for this one. */
async function pgbench(cluster: FaultCluster, ...options: string[]): Promise<string> {
  const primary = await cluster.primary(deadline);
  const run = async (...args: string[]) => mustRun('docker', ['exec', primary.container, ...args], { deadline });
  const { stdout } = await run('pgbench', ...options);
  await run('psql', '-X', '--command', 'CHECKPOINT');
  await everyStandbyReplayed(primary, cluster.others(primary), deadline);
  return stdout;
}
