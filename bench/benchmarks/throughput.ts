/** What pgraft costs: pgbench beside synchronous replication that was set by hand, or beside another revision's servers, in turns. */
import { FaultCluster } from '../../test/faults/fault-cluster.js';
import { whole } from '../../test/faults/verify.js';
import { ensureImage } from '../../test/support/image.js';
import { mustRun } from '../../test/support/shell.js';
import { HandSetCluster } from '../peers/hand-set.js';
import { chooseCases } from '../choose.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { imageOfRevision } from '../outage/revision-image.js';
import { summarize } from '../statistics.js';

const deadline = 60_000;
const nodes = 3;
const scale = 10;
const clients = 8;
/** Of each turn. */
const seconds = 60;
/** As test servers have them. */
const settings = ["shared_buffers = '32MB'"];
/** Another side over ours: 0.98 of its throughput, or more. */
const limit = 1 / 0.98;

const cases = [
  { name: 'write', options: [] },
  { name: 'read', options: ['-S'] },
];

interface Side {
  readonly what: string;
  /** Container of its primary. */
  readonly primary: string;
}

export const throughput: Benchmark = {
  name: 'throughput',
  about: `pgbench, scale ${scale}, ${clients} clients, ${seconds} s, against synchronous replication set by hand or another revision's servers (--beside), in turns`,
  runs: 3,
  cases: cases.map(({ name }) => name),
  heeds: ['beside', 'minutes'],
  async measure({ runs, only, beside, minutes = seconds / 60, signal }) {
    const clusters: { remove(): void }[] = [];
    const pgraft = async (what: string, image?: string): Promise<Side> => {
      const cluster = await FaultCluster.form(nodes, { image });
      clusters.push(cluster);
      await whole(cluster, deadline);
      return { what, primary: (await cluster.primary()).container };
    };
    const handSet = async (): Promise<Side> => {
      const cluster = await HandSetCluster.form(ensureImage(), settings);
      clusters.push(cluster);
      return { what: 'set by hand', primary: cluster.primary };
    };
    const revision = async (name: string): Promise<Side> => {
      const { commit, tag } = await imageOfRevision(name);
      return pgraft(`with pgraft of ${commit}`, tag);
    };
    try {
      const ours = await pgraft('with pgraft');
      const other = await (beside === undefined ? handSet() : revision(beside));
      const sides = [ours, other];
      for (const { primary } of sides) await on(primary, 'pgbench', '-i', '-q', '-s', String(scale), 'postgres');
      const series: Series[] = [];
      for (const { name, options } of chooseCases(cases, only)) {
        const rates = sides.map((side) => ({ ...side, values: [] as number[] }));
        for (const { side } of inTurns(rates, runs)) {
          signal.throwIfAborted();
          side.values.push(await transactions(side.primary, options, Math.ceil(minutes * 60)));
        }
        const [ourRate = NaN, otherRate = NaN] = rates.map(({ values }) => summarize(values).median);
        series.push(...rates.map(({ what, values }) => ({ what: `${name}: ${what}`, unit: 'tps' as const, values })), {
          what: `${name}: ${other.what} over ours, of the medians`,
          unit: '×',
          limit: Number(limit.toFixed(4)),
          values: [otherRate / ourRate],
        });
      }
      return series;
    } finally {
      for (const cluster of clusters) cluster.remove();
    }
  },
};

/** A second, after a checkpoint, so that no turn pays for the one before. */
async function transactions(container: string, more: readonly string[], duration: number): Promise<number> {
  await on(container, 'psql', '-qc', 'CHECKPOINT');
  const options = ['-n', '-c', String(clients), '-j', '2', '-T', String(duration), ...more];
  const command = ['exec', container, 'pgbench', ...options, 'postgres'];
  const output = (await mustRun('docker', command, { deadline: deadline + 2 * duration * 1_000 })).stdout;
  const tps = /tps = ([\d.]+)/.exec(output)?.[1];
  if (tps === undefined) throw new Error(`pgbench gave no tps:\n${output}`);
  return Number(tps);
}

async function on(container: string, ...command: string[]): Promise<string> {
  return (await mustRun('docker', ['exec', container, ...command], { deadline: deadline + 2 * seconds * 1_000 }))
    .stdout;
}
