/**
 * Publishes the old database's tables by name. A publication of all tables would also take in each table that the
 * application creates later, and one without a key would then refuse UPDATE and DELETE.
 */
import { runSql } from '../../../access/programs.js';
import { isRefusal, UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { changeOld } from '../old-changes.js';
import type { Import } from '../types.js';
import { subscribeAgain, subscriptionName } from './names.js';
import { identityChange, isKeyless, readTables, tableProblems, type OldTable } from './tables.js';

/** Each takes a place in the old server's table of locks, which the application needs too. */
const tablesAtOnce = 100;

export const dropPublicationSql = (run: Import) => `drop publication if exists ${subscriptionName(run)}`;

/** The user has agreed to the replica identities. @returns the tables that were not published before */
export async function publishTables(run: Import, progress: (line: string) => void): Promise<string[]> {
  const name = subscriptionName(run);
  const tables = await readTables(run);
  const problems = tableProblems(tables, run.asSuperuser);
  if (problems.length > 0) throw new UserError(problems.join('\n'));
  // one at a time, so that no table is closed to the application while the lock of the next one is awaited
  for (const table of tables.filter(isKeyless)) {
    progress(`setting the replica identity of ${table.name}`);
    await changeOld(run, [identityChange(table)]).catch(explain(`the replica identity of ${table.name} was not set`));
  }
  if ((await runSql(run.workspace.old, `select 1 from pg_publication where pubname = '${name}'`)) === '')
    await changeOld(run, [{ sql: `create publication ${name}`, undo: dropPublicationSql(run) }]);
  const missing = tables.filter(({ isPublished }) => !isPublished);
  for (let first = 0; first < missing.length; first += tablesAtOnce)
    await addTables(run, missing.slice(first, first + tablesAtOnce)).catch(explain('the tables were not published'));
  return missing.map((table) => table.name);
}

/** The publication's own record covers them. The lock lets the application read and write. */
async function addTables(run: Import, tables: readonly OldTable[]): Promise<void> {
  await runSql(
    run.workspace.old,
    `set lock_timeout = '20s'; set session_replication_role = replica;
     alter publication ${subscriptionName(run)} add table ${tables.map(({ name }) => `only ${name}`).join(', ')}`,
  );
}

function explain(what: string): (error: unknown) => never {
  return (error) => {
    if (!isRefusal(error)) throw error;
    throw new UserError(
      `${terminalLine(what)} (${error.message}); if another session holds a lock on the old server, wait for its end, and ${subscribeAgain}`,
    );
  };
}
