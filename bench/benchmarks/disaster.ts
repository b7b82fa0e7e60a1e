/** How long a cluster takes to come back on an empty machine (docs/guide/disaster-recovery.md). */
import type { BenchCluster } from '../cluster.js';
import { repeat, type Benchmark } from '../kit.js';

/** The archive that a restored cluster begins then stays empty, and takes neither time nor disk. */
const settings = { PGRAFT_BACKUP: JSON.stringify({ schedule: 'never' }) };
/** Eight fill a page. */
const rowsPerGigabyte = 2 ** 20;
/** So that no command comes near its deadline. */
const rowsAtOnce = 2 ** 18;
/** Half of a row cannot be compressed. */
const payload = `${[1, 2, 3, 4, 5, 6, 7, 8].map((n) => `sha512(int8send(i * 8 + ${n}))`).join(' || ')}, repeat('x', 440)`;

export const disaster: Benchmark = {
  name: 'disaster',
  about:
    'npm run restore under the own name, from a volume, until three servers are healthy; --size gives the gigabytes',
  runs: 1,
  heeds: ['size'],
  async measure({ cluster, runs, size = 1, signal }) {
    const rows = Math.ceil(size * rowsPerGigabyte);
    try {
      await backUp(cluster, rows);
      const keys = cluster.readKeys();
      const values = await repeat(runs, async () => {
        signal.throwIfAborted();
        await cluster.remove();
        const seconds = await cluster.recoverFromDisaster(3, keys, settings);
        const restored = Number(await sql(cluster, 'select count(*) from bulk'));
        if (restored !== rows) throw new Error(`${restored} of ${rows} rows were restored`);
        return seconds;
      });
      return [{ what: `disaster recovery of ${size} GB`, unit: 's', values }];
    } finally {
      await cluster.release();
      await cluster.removeBackups();
    }
  },
};

/** One server, and no backups until the rows are there: neither is measured. */
async function backUp(cluster: BenchCluster, rows: number): Promise<void> {
  await cluster.start(1);
  await sql(cluster, 'create table bulk (id bigint primary key, noise bytea, filler text)');
  for (let first = 1; first <= rows; first += rowsAtOnce) {
    const last = Math.min(rows, first + rowsAtOnce - 1);
    await sql(cluster, `insert into bulk select i, ${payload} from generate_series(${first}::bigint, ${last}) i`);
  }
  await cluster.start(1, settings);
  await cluster.npm('backup', '--full');
}

async function sql(cluster: BenchCluster, text: string): Promise<string> {
  return cluster.npm('psql', '--', '--dbname', 'app', '-XAt', '--command', text);
}
