/**
 * Loads a dump into a new database of the cluster, which gets its name only when it is whole.
 *
 * Constraints, generated columns, index expressions and even some definitions run the owner's code. That code can undo
 * SET ROLE and SET SESSION AUTHORIZATION, so the load logs in as the owner, as pg_hba.conf allows for a database with a
 * temporary name. The database is the superuser's until then, so that the code cannot open it to others.
 */
import { randomBytes } from 'node:crypto';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';
import { elementsOf } from '../../../catalog/setting-values.js';
import { noCancellation } from '../../../lib/cancellation.js';
import { UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import type { Dump } from './dump.js';
import { createExtensions, lendRights, restoring } from './extensions.js';
import { unpinSql } from './function-paths.js';
import { stopJobsSql } from './jobs.js';
import { analyzeSql } from './lock-table.js';
import { pipePrograms, psql, readRows, runSql, type Session } from '../../../access/programs.js';
import { countRows, differingCounts } from './row-counts.js';

/** As in pg_hba_conf of images/server/node/postgres/configuration.sh. */
export const temporaryName = /^pgraft_restoring_[0-9a-f]{16}$/;

export interface Owner {
  readonly name: string;
  /** The owner, or a member of one that may not log in. It cannot become a superuser. */
  readonly login: string;
}

export interface Load {
  readonly dump: Dump;
  /** The server that has the dump. */
  readonly source: Session;
  readonly primary: Session;
  readonly owner: Owner;
  readonly into: string;
}

/** After a failure, the caller calls dropUnfinishedCopies(). @returns warnings @throws UserError; InterruptedError */
export async function loadCopy({ dump, source, primary, owner, into }: Load): Promise<string[]> {
  const database = `pgraft_restoring_${randomBytes(8).toString('hex')}`;
  const superuser = { ...primary, database };
  const asOwner = { ...superuser, login: owner.login };
  const setRole = ['--command', `set role ${quoted(owner.name)}`];
  const script = ['pg_restore', '--no-tablespaces', '--use-list=/dev/stdin', '--file=-', dump.file];
  const load = async (list: string, session: Session, options: readonly string[], flags = ['--no-owner']) =>
    pipePrograms({ session: source, command: [...script, ...flags] }, list, {
      session,
      command: [...psql, ...options],
    });

  await runToEnd(
    primary,
    `create database ${database} template template0 ${dump.database.locale} allow_connections false;
     revoke all on database ${database} from public;
     alter database ${database} allow_connections true`,
  );
  const { updated, absent } = await createExtensions(dump.contents, superuser, owner.name);
  await runSql(superuser, `grant all on database ${database} to ${quoted(owner.name)}`);
  // each object takes a lock when it gets its owner, and a transaction's usual share is 64
  await load(dump.plan.largeObjects, superuser, ['--file=-'], ['--transaction-size=50']);
  await runSql(superuser, adoptLargeObjectsSql(dump.database.owner, owner.name));
  const lent = await lendRights(dump.contents, superuser, owner.name);
  await load(dump.plan.byOwner, asOwner, [...setRole, '--file=-']);
  const lenient = ['--set', 'ON_ERROR_STOP=0', '--echo-errors'];
  // the rows of a view can depend on them. No earlier: a limit among them could fail the load
  await runSql(primary, settingsSql(database, dump));
  const refresher = { ...asOwner, hasOwnFormats: true };
  const ofRefreshes = await load(dump.plan.refreshes, refresher, [...lenient, ...setRole, '--file=-']);
  // without statistics the copy is only slower
  await runSql(
    asOwner,
    `\\set ON_ERROR_STOP 0\nset role ${quoted(owner.name)}; ${analyzeSql("pg_has_role(relowner, 'usage')")}`,
  );
  await runSql(asOwner, `set role ${quoted(owner.name)}; ${unpinSql(dump.pinned)}`);
  await runSql(superuser, lent.map((object) => `revoke all on ${object} from ${quoted(owner.name)};`).join(''));
  await runSql(superuser, stopJobsSql(owner.name));
  // DROP OWNED leaves what a role other than the owner has granted to one that is gone
  const ofGrants = await load(dump.plan.bySuperuser, superuser, [...lenient, '--file=-']);

  const differences = differingCounts(dump.counts, await countRows(superuser));
  if (differences.length > 0)
    throw new UserError(`the copy is not whole: ${terminalLine(differences.slice(0, 5).join(', '))}`);
  await runToEnd(primary, namingSql(database, into, owner.name));
  const failures = `${ofRefreshes}\n${ofGrants}`.matchAll(/ERROR: +(.*)\n(?:.*\n)*?.*STATEMENT: +(.*)/g);
  return [
    ...updated,
    ...absent.map(
      (name) => `the copy lacks ${name} and its rows: it is part of an extension, which does not create it`,
    ),
    ...dump.unrefreshed,
    ...[...failures].map(([, error = '', statement = '']) => `"${statement}" failed: ${error}`),
  ];
}

/** The server would finish the script after a Ctrl-C too, and the cleanup would not know which databases there are. */
export async function runToEnd(session: Session, script: string): Promise<void> {
  session.end.throwIfAborted();
  await runSql({ ...session, end: noCancellation.end }, script);
}

/**
 * Other roles keep theirs, because `readWrite` gives no right on a large object. In the dump, the superuser has those of
 * roles that are gone.
 */
function adoptLargeObjectsSql(formerOwner: string, owner: string): string {
  return `
    select format('alter large object %s owner to %I', o.oid, ${literal(owner)})
      from pg_largeobject_metadata o join pg_roles r on r.oid = lomowner
     where (rolsuper or rolname = ${literal(formerOwner)}) and rolname <> ${literal(owner)} \\gexec`;
}

function settingsSql(database: string, dump: Dump): string {
  const lines = dump.database.settings.filter((line) => !line.startsWith(`${restoring}=`));
  return lines.map((line) => `alter database ${database} ${setClause(line)};`).join('\n');
}

/** @param line as pg_db_role_setting has it: `name=value` */
export function setClause(line: string): string {
  const [name, value] = [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)];
  return `set ${quoted(name)} = ${elementsOf(name, value).map(literal).join(', ')}`;
}

/** The rename fails if a database has got that name meanwhile. */
function namingSql(database: string, into: string, owner: string): string {
  return `
    alter database ${database} allow_connections false;
    select pg_terminate_backend(pid, 5000) from pg_stat_activity where datname = '${database}';
    begin;
    alter database ${database} reset ${restoring};
    alter database ${database} owner to ${quoted(owner)};
    alter database ${database} allow_connections true;
    alter database ${database} rename to ${quoted(into)};
    commit`;
}

/** Only the holder of the cluster's lock may call it. @returns how many there were */
export async function dropUnfinishedCopies(primary: Session): Promise<number> {
  const select = `select datname as name from pg_database where datname ~ ${literal(temporaryName.source)}`;
  const copies = await readRows<{ name: string }>(primary, select);
  for (const { name } of copies) await runSql(primary, `drop database if exists ${name} with (force)`);
  return copies.length;
}
