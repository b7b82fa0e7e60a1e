/** What pgraft and its defaults cost three heavy loads, in time and in WAL, beside plain servers that were tuned. */
import { FaultCluster } from '../../test/faults/fault-cluster.js';
import { whole } from '../../test/faults/verify.js';
import { eventually } from '../../test/support/eventually.js';
import { ensureImage } from '../../test/support/image.js';
import { mustRun } from '../../test/support/shell.js';
import { inTurns, type Benchmark, type Series } from '../kit.js';
import { HandSetCluster } from '../peers/hand-set.js';
import { summarize } from '../statistics.js';

const deadline = 3_600_000;
const clients = 8;
const tuned = ["shared_buffers = '1GB'", "max_wal_size = '8GB'"];

interface Load {
  readonly what: string;
  /** Not measured. */
  readonly prepare?: readonly string[];
  readonly command: readonly string[];
}

interface Cost {
  readonly time: number;
  readonly WAL: number;
}

const units = { time: 's', WAL: 'MB' } as const;

interface Side {
  readonly what: string;
  /** Of its medians over those of the plain servers. */
  readonly limits: Partial<Cost>;
  form(): Promise<{ readonly primary: string; remove(): void }>;
}

const plain: Side = { what: 'plain', limits: {}, form: async () => HandSetCluster.form(ensureImage(), tuned) };
const ours: readonly Side[] = [
  { what: 'equal settings', limits: { time: 1.1, WAL: 1.1 }, form: async () => formOurs(tuned) },
  { what: 'our defaults', limits: { time: 1.3 }, form: async () => formOurs([]) },
];

export const loads: Benchmark = {
  name: 'loads',
  about: 'time and WAL of a bulk insert, a whole-table update and pgbench, beside three plain servers, in turns',
  runs: 3,
  heeds: ['size'],
  async measure({ runs, size = 1, signal }) {
    const work = loadsOf(size);
    const costs: (Cost & { readonly side: Side; readonly load: Load })[] = [];
    // one cluster at a time, so that no side pays for another's checkpoint
    for (const { side } of inTurns([plain, ...ours], runs)) {
      const cluster = await side.form();
      try {
        for (const load of work) {
          signal.throwIfAborted();
          costs.push({ side, load, ...(await costOf(load, cluster.primary)) });
        }
      } finally {
        cluster.remove();
      }
    }
    const seriesOf = (load: Load, figure: keyof Cost): Series[] => {
      const values = (side: Side) =>
        costs.filter((cost) => cost.side === side && cost.load === load).map((cost) => cost[figure]);
      const name = (side: Side) => `${load.what}, ${figure}: ${side.what}`;
      return [
        ...[plain, ...ours].map((side) => ({ what: name(side), unit: units[figure], values: values(side) })),
        ...ours.map((side) => ({
          what: `${name(side)} over plain`,
          unit: '×' as const,
          ...(side.limits[figure] !== undefined && { limit: side.limits[figure] }),
          values: [summarize(values(side)).median / summarize(values(plain)).median],
        })),
      ];
    };
    return work.flatMap((load) => [...seriesOf(load, 'time'), ...seriesOf(load, 'WAL')]);
  },
};

function loadsOf(size: number): Load[] {
  const sized = (full: number) => String(Math.ceil(full * size));
  // autovacuum would begin at another moment on each side
  const table = 'item (id uuid PRIMARY KEY, amount int, note text) WITH (autovacuum_enabled = off)';
  const rows = `SELECT gen_random_uuid(), g, md5(g::text) FROM generate_series(1, ${sized(2_500_000)}) AS g`;
  return [
    { what: 'insert', prepare: psql(`CREATE TABLE ${table}`, 'CHECKPOINT'), command: psql(`INSERT INTO item ${rows}`) },
    { what: 'update', command: psql('UPDATE item SET amount = amount + 1') },
    {
      what: 'pgbench',
      prepare: ['pgbench', '--initialize', '--quiet', `--scale=${sized(30)}`],
      command: ['pgbench', '-n', `--client=${clients}`, '--jobs=2', `--transactions=${sized(40_000 / clients)}`],
    },
  ];
}

async function formOurs(settings: readonly string[]) {
  const cluster = await FaultCluster.form(3, { settings: settings.join('\n') });
  const remove = () => {
    cluster.remove();
  };
  try {
    await whole(cluster, 120_000);
    return { primary: (await cluster.primary()).container, remove };
  } catch (error) {
    remove();
    throw error;
  }
}

async function costOf({ prepare, command }: Load, primary: string): Promise<Cost> {
  const run = async (args: readonly string[]) => mustRun('docker', ['exec', primary, ...args], { deadline });
  const number = async (query: string) => Number((await run(psql(query))).stdout);
  const position = async () => number("SELECT pg_current_wal_lsn() - '0/0'");
  if (prepare !== undefined) await run(prepare);
  const prepared = await position();
  const replayed = async () =>
    number(`SELECT count(*) FROM pg_stat_replication WHERE replay_lsn - '0/0' >= ${prepared}`);
  await eventually('both standbys to replay what came before', replayed, (count) => count === 2, deadline);
  const { milliseconds } = await run(command);
  return { time: milliseconds / 1000, WAL: ((await position()) - prepared) / 1024 ** 2 };
}

function psql(...statements: string[]): string[] {
  return ['psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', ...statements.flatMap((statement) => ['-c', statement])];
}
