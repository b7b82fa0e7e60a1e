/** What backups cost: commits beside a backup that is made, how far the archive is behind bulk writes, and how long a restore takes. */
import { FaultCluster, type FaultServer } from '../../test/faults/fault-cluster.js';
import { Store } from '../../test/faults/store.js';
import { whole } from '../../test/faults/verify.js';
import { mustRun } from '../../test/support/shell.js';
import { inTurns, type Benchmark } from '../kit.js';

const deadline = 600_000;
/** Of pgbench: 750 MB. */
const scale = 50;
const clients = 8;
/** Of each turn: more than a backup takes with a checkpoint that is spread over half a minute. */
const seconds = 60;
/** Of bulk writes. */
const bulkRows = 1_000_000;
const gigabyte = 1024 ** 3;

export const backups: Benchmark = {
  name: 'backups',
  about: `pgbench, scale ${scale}, ${clients} clients, ${seconds} s, with and without a full backup being made, in turns; then the archive behind a bulk insert, and a restore`,
  runs: 6,
  async measure({ runs, signal }) {
    const cluster = await FaultCluster.form(3, { settings: "shared_buffers = '128MB'\ncheckpoint_timeout = '30s'" });
    try {
      await whole(cluster, deadline);
      const store = await Store.open(cluster);
      const primary = await cluster.primary();
      await on(primary, 'pgbench', '-i', '-q', '-s', String(scale), 'app');
      const sides = [
        { what: 'commits a second', backup: false, values: [] as number[] },
        { what: 'commits a second while a backup is made', backup: true, values: [] as number[] },
      ];
      for (const { side } of inTurns(sides, runs)) {
        signal.throwIfAborted();
        side.values.push(await transactions(primary, side.backup));
      }
      const lags: number[] = [];
      const restores: number[] = [];
      for (let run = 0; run < runs; run += 1) {
        signal.throwIfAborted();
        lags.push(await lagOfBulkInsert(primary, store));
        restores.push(await restore(primary, store));
      }
      return [
        ...sides.map(({ what, values }) => ({ what, unit: 'tps' as const, values })),
        { what: 'bulk insert until the archive has it', unit: 's', values: lags },
        { what: 'restore of a gigabyte', unit: 's', values: restores },
      ];
    } finally {
      cluster.remove();
    }
  },
};

/** A second. One backup as the schedule makes them follows the other. */
async function transactions(primary: FaultServer, backup: boolean): Promise<number> {
  const ended = new AbortController();
  const making = backup ? makeAgain(primary, ended.signal) : Promise.resolve();
  const output = await on(primary, 'pgbench', '-n', '-c', String(clients), '-j', '2', '-T', String(seconds), 'app');
  ended.abort();
  await making;
  const tps = /tps = ([\d.]+)/.exec(output)?.[1];
  if (tps === undefined) throw new Error(`pgbench gave no tps:\n${output}`);
  return Number(tps);
}

async function makeAgain(primary: FaultServer, ended: AbortSignal): Promise<void> {
  while (!ended.aborted) await on(primary, 'pgraft-node', 'backup', 'full', 'spread');
}

/** Seconds from the end of the insert until all of its WAL is stored. */
async function lagOfBulkInsert(primary: FaultServer, store: Store): Promise<number> {
  await on(primary, 'psql', '-qc', 'DROP TABLE IF EXISTS bulk');
  const insert = `CREATE TABLE bulk AS SELECT i, repeat(md5(i::text), 10) AS x FROM generate_series(1, ${bulkRows}) i`;
  await on(primary, 'psql', '-qc', insert);
  const start = performance.now();
  await store.catchUp();
  return (performance.now() - start) / 1000;
}

async function restore(primary: FaultServer, store: Store): Promise<number> {
  await store.backUp();
  const [row] = await primary.query<{ size: string }>('SELECT sum(pg_database_size(oid)) AS size FROM pg_database');
  const start = performance.now();
  await store.restoreOnly();
  return (performance.now() - start) / 1000 / (Number(row?.size) / gigabyte);
}

async function on(server: FaultServer, ...command: string[]): Promise<string> {
  return (await mustRun('docker', ['exec', server.container, ...command], { deadline })).stdout;
}
