/** A standby that has read a commit which the cluster then abandons. Needs only the names of the containers. */
import { docker } from '../support/shell.js';
import { becomesTrue, primaryOf, sendersExcept, sqlIn } from './unreplayed-wal.js';

const rows = 1000;

/**
 * Every server has to answer `query` with `expected`, in the database postgres. Ask the standbys first: a read on the
 * primary logs the pages for their hint bits, which repairs them everywhere.
 */
export const undeleted = { query: 'SELECT count(*) FROM undeleted', expected: String(rows) } as const;

/**
 * Deletes half of a table before a checkpoint, and commits after it with one standby alone. That standby reads the table,
 * writes its pages, and is killed with the primary. Both are started again after the failover. The caller waits until
 * the cluster is healthy.
 *
 * @param containers of a healthy cluster of five servers
 * @returns the container of the standby, which has been rewound or cloned, and follows the new primary
 */
export async function readAbandonedCommit(containers: readonly string[]): Promise<string> {
  const primary = await primaryOf(containers);
  const others = containers.filter((container) => container !== primary);
  const reader = others.pop() ?? '';
  await sqlIn(
    primary,
    `CREATE TABLE undeleted WITH (autovacuum_enabled = off) AS SELECT generate_series(1, ${rows}) AS id`,
    'CREATE TABLE undropped ()',
    'VACUUM undeleted',
    'CHECKPOINT',
  );
  await becomesTrue(reader, "to_regclass('undropped') IS NOT NULL");
  await sqlIn(
    primary,
    'BEGIN',
    `DELETE FROM undeleted WHERE id <= ${rows / 2}`,
    // Its replay moves the standby's minimum recovery point past the commit, without which a reader sets no hint.
    'DROP TABLE undropped',
    "\\! psql -Xq -U postgres -c CHECKPOINT -c 'CREATE TABLE after_checkpoint (id int)'",
    `\\! kill -STOP ${(await sendersExcept(primary, reader)).join(' ')}`,
    'SET LOCAL synchronous_commit = local',
    'COMMIT',
  );
  await becomesTrue(reader, "to_regclass('undropped') IS NULL");
  const seen = await sqlIn(reader, undeleted.query, 'CHECKPOINT');
  await docker('kill', reader, primary);
  if (seen !== String(rows / 2)) throw new Error(`${reader} has read ${seen} rows, and so not the commit`);

  const successor = await primaryOf(others);
  await sqlIn(successor, 'CHECKPOINT', 'INSERT INTO after_checkpoint VALUES (0)');
  await docker('start', reader, primary);
  await becomesTrue(reader, 'EXISTS (SELECT FROM after_checkpoint)');
  return reader;
}
