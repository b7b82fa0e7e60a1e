/** A primary that dies with a file of which no WAL tells, under the first number that it gave (safety.md R26). */
import pg from 'pg';
import { eventually } from '../support/eventually.js';
import { application, type FaultCluster, type FaultServer } from './fault-cluster.js';
import { kill, start } from './verbs/containers.js';
import { whole } from './verify.js';

const deadline = 60_000;

/** Its successor then creates the table `single`, with the one id -1. @returns the former primary, which has that table */
export async function leaveUnloggedFile(cluster: FaultCluster): Promise<FaultServer> {
  const first = await cluster.primary();
  await first.query(
    'CREATE TABLE sorted (id int PRIMARY KEY, v int); INSERT INTO sorted SELECT g, g FROM generate_series(1, 5000) g',
    [],
    application,
  );
  await first.query('SELECT pgraft_transfer_leadership()');
  await whole(cluster, deadline);
  const primary = await cluster.primary();

  // These flush the WAL of an open transaction.
  await primary.exec('pkill', '-STOP', '--full', '^postgres: .*(walwriter|background writer|checkpointer)');
  const session = new pg.Client({ ...primary.endpoint, ...application }).on('error', () => undefined);
  await session.connect();
  try {
    await session.query('BEGIN; CLUSTER sorted USING sorted_pkey');
    await kill(primary).inject();
  } finally {
    await session.end();
  }
  const successor = await cluster.primary();
  await start(primary);
  await whole(cluster, deadline);

  await successor.query('CREATE TABLE single (id int, v int); INSERT INTO single VALUES (-1, -1)', [], application);
  const known = async () => primary.query("SELECT FROM pg_class WHERE relname = 'single'", [], application);
  await eventually('the table on the former primary', known, (rows) => rows.length > 0, deadline);
  return primary;
}
