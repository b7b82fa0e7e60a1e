/** A standby that has diverged while it has not replayed its WAL. Needs only the names of the containers. */
import { eventually } from '../support/eventually.js';
import { docker } from '../support/shell.js';

const deadline = 120_000;
const accounts = 1000;
/** Enough to keep the returning standby's replay busy until it is stopped for the rewind. */
const fillerRows = 1_500_000;

/** Every server has to answer `query` with `expected`, in the database postgres. */
export const acknowledged = {
  query: 'SELECT sum(balance), (SELECT count(*) FROM filler) FROM account',
  expected: `${accounts}|${fillerRows}`,
} as const;

/** As the superuser, each statement in a transaction of its own. Columns are separated by `|`. */
export async function sqlIn(container: string, ...statements: string[]): Promise<string> {
  const psql = ['psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-U', 'postgres', '-d', 'postgres'];
  return docker('exec', container, ...psql, ...statements.flatMap((statement) => ['-c', statement]));
}

export async function becomesTrue(container: string, condition: string): Promise<void> {
  const look = async () => sqlIn(container, `SELECT ${condition}`).catch(String);
  await eventually(`${condition} on ${container}`, look, (seen) => seen === 't', deadline);
}

export async function primaryOf(containers: readonly string[]): Promise<string> {
  const isWritable = async (container: string) =>
    (await sqlIn(container, 'SELECT writable FROM pgraft_get_cluster_status()').catch(String)) === 't';
  const look = async () => containers[(await Promise.all(containers.map(isWritable))).indexOf(true)] ?? '';
  return eventually('a primary', look, (container) => container !== '', deadline);
}

/** The process ids of the primary's streams to all other standbys. */
export async function sendersExcept(primary: string, standby: string): Promise<string[]> {
  const slot = await sqlIn(standby, 'SELECT slot_name FROM pg_stat_wal_receiver');
  const query = `SELECT active_pid FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid
    WHERE slot_name <> '${slot}'`;
  return (await sqlIn(primary, query)).split('\n');
}

/**
 * Pauses the replay of one standby, commits changes and a checkpoint, sends more WAL to that standby alone, and kills it
 * with the primary. Both are started again after the failover. The caller waits until the cluster is healthy.
 *
 * @param containers of a healthy cluster of five servers
 * @returns the container of the standby, which has been rewound or cloned, and has replayed the changes
 */
export async function rewindUnreplayedWal(containers: readonly string[]): Promise<string> {
  const primary = await primaryOf(containers);
  const others = containers.filter((container) => container !== primary);
  const lagging = others.pop() ?? '';
  const flushed = async (container: string) => sqlIn(container, 'SELECT pg_current_wal_flush_lsn()');

  await sqlIn(
    primary,
    `CREATE TABLE account AS SELECT g AS id, 0 AS balance FROM generate_series(1, ${accounts}) AS g`,
    'CREATE TABLE filler (id int)',
    'CHECKPOINT',
  );
  await becomesTrue(lagging, `pg_last_wal_replay_lsn() >= '${await flushed(primary)}'`);
  await sqlIn(lagging, 'SELECT pg_wal_replay_pause()');
  await sqlIn(
    primary,
    `INSERT INTO filler SELECT generate_series(1, ${fillerRows})`,
    'UPDATE account SET balance = 1',
    'VACUUM ANALYZE',
    'CHECKPOINT',
    'CREATE TABLE later (id int)',
  );
  const common = await flushed(primary);
  for (const standby of [...others, lagging]) await becomesTrue(standby, `pg_last_wal_receive_lsn() >= '${common}'`);

  await docker('exec', primary, 'kill', '-STOP', ...(await sendersExcept(primary, lagging)));
  const alone = await sqlIn(
    primary,
    'BEGIN; INSERT INTO later SELECT generate_series(1, 1000); SELECT pg_switch_wal(); ROLLBACK',
  );
  await becomesTrue(lagging, `pg_last_wal_receive_lsn() >= '${alone}'`);
  // A broken stream would have ended the pause.
  await becomesTrue(lagging, `pg_last_wal_replay_lsn() < '${common}'`);
  await docker('kill', lagging, primary);

  const successor = await primaryOf(others);
  // One at a time: while it waits for the other's rewind, its replay would catch up.
  await docker('start', lagging);
  await sqlIn(successor, 'INSERT INTO later VALUES (0)');
  await becomesTrue(lagging, 'EXISTS (SELECT FROM later WHERE id = 0)');
  await docker('start', primary);
  return lagging;
}
