/** A table whose pages on a primary's disk are newer than the point at which its next replay begins (safety.md R48). */
import { codeOf } from '../../scripts/lib/errors.js';
import { everyStandbyReplayed } from '../support/missing-rows.js';
import { application, type FaultCluster, type FaultServer } from './fault-cluster.js';
import { whole } from './verify.js';

/** Buffers that are smaller than the table `busy`, and no checkpoint for the amount of WAL. */
export const settings = "shared_buffers = '8MB'\nmax_wal_size = '1GB'\nwal_keep_size = '1GB'\nautovacuum = off";
export const accounts = 10_000;
export const deadline = 60_000;

export async function inApp(server: FaultServer, ...statements: string[]): Promise<void> {
  for (const statement of statements) await server.query(statement, [], application, deadline);
}

export async function createAccounts(primary: FaultServer): Promise<void> {
  await inApp(
    primary,
    `CREATE TABLE account AS SELECT generate_series(1, ${accounts}) AS id, 0 AS balance`,
    "CREATE TABLE busy AS SELECT 0 AS n, repeat('x', 1000) AS line FROM generate_series(1, 8000)",
    'VACUUM FREEZE account',
  );
}

/** Moves half of the rows to other pages, and pushes all pages out of the buffers. No row is ever deleted. */
export async function moveAccounts(cluster: FaultCluster, primary: FaultServer): Promise<void> {
  const evict = 'UPDATE busy SET n = n + 1';
  await inApp(primary, evict, 'UPDATE account SET balance = 1 WHERE id % 2 = 0', 'VACUUM account', evict, evict);
  await everyStandbyReplayed(primary, cluster.others(primary), deadline);
}

/** What an application gets: the number of accounts, or the code of its error. */
export async function countAccounts(server: FaultServer): Promise<number | string> {
  return server.query('SELECT FROM account', [], application).then(({ length }) => length, codeOf);
}

export async function switchOver(cluster: FaultCluster, to: FaultServer): Promise<void> {
  await (await cluster.primary()).query('SELECT pgraft_transfer_leadership($1)', [to.id], undefined, deadline);
  await whole(cluster, deadline);
}

/** The status code of a health check. */
export async function routeStatus(server: FaultServer, path: string): Promise<number> {
  const ask = `exec 3<>/dev/tcp/127.0.0.1/8008; printf 'HEAD ${path} HTTP/1.0\\r\\n\\r\\n' >&3; read -r _ code _ <&3; echo $code`;
  return Number(await server.exec('bash', '-ec', ask));
}
