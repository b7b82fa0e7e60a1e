/** The commit point of an import: one transaction that puts the copy in the place of the declared database. */
import { once } from 'node:events';
import * as z from 'zod';
import { psql, readRows, runSql, startProgram, type Session } from '../../access/programs.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../access/sql.js';
import { noCancellation } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import { setClause } from '../backups/database/load.js';
import type { Compared } from './compare/compare-copy.js';
import { commitMark, replacedName } from './names.js';
import type { Import } from './types.js';

const markSchema = z.object({
  /** Of the copy. */
  oid: z.string(),
  totals: z.object({ tables: z.number(), rows: z.number(), sequences: z.number() }),
});

/** The comment of the role that the swap creates. */
export type Commit = Readonly<z.infer<typeof markSchema>>;

/** Undefined means "not yet", unless the staging database is gone too. */
export async function readCommit(run: Pick<Import, 'id' | 'primary'>): Promise<Commit | undefined> {
  const [mark] = await readRows<{ commit: unknown }>(
    await run.primary(),
    `select shobj_description(oid, 'pg_authid')::json as commit from pg_roles where rolname = '${commitMark(run)}'`,
  );
  return mark && markSchema.parse(mark.commit);
}

const startSql = 'select pg_postmaster_start_time()::text || left(pg_walfile_name(pg_current_wal_lsn()), 8)';

/**
 * A failover empties unlogged tables, so a comparison holds only for the primary at which it began.
 *
 * @returns a function that gives that primary, or throws a UserError if the cluster has another by then
 */
export async function pinPrimary(run: Import): Promise<() => Promise<Session>> {
  const start = await runSql(await run.primary(), startSql);
  return async () => {
    const primary = await run.primary();
    if ((await runSql(primary, startSql)) === start) return primary;
    throw new UserError('the cluster has got another primary, so the comparison of the copy no longer holds');
  };
}

export interface Declared {
  readonly limit: number;
  readonly grants: readonly { right: string; role: string | null; isGrantable: boolean }[];
  /** Each as `name=value`. Only those that the copy does not have. */
  readonly settings: readonly { role: string | null; line: string }[];
}

export async function readDeclared({ database, staging }: Import, primary: Session): Promise<Declared> {
  const roleOf = (oid: string) => `(select rolname from pg_roles where oid = ${oid})`;
  const [declared] = await readRows<Declared>(
    primary,
    `select datconnlimit as limit,
            array(select json_build_object('right', privilege_type, 'role', ${roleOf('grantee')}, 'isGrantable', is_grantable)
                    from aclexplode(datacl) where grantee <> datdba) as grants,
            array(select json_build_object('role', ${roleOf('setrole')}, 'line', line)
                    from pg_db_role_setting s, unnest(setconfig) line
                   where setdatabase = d.oid and not exists (
                     select from pg_db_role_setting o join pg_database c on c.oid = o.setdatabase, unnest(o.setconfig) own
                      where c.datname = '${staging}' and o.setrole = s.setrole
                        and split_part(own, '=', 1) = split_part(line, '=', 1))) as settings
       from pg_database d where datname = ${literal(database)}`,
  );
  if (declared === undefined) throw new UserError('the declared database has been dropped; deploy to create it again');
  return declared;
}

/** Gives the copy what the declared database has. Pure. */
export function inheritanceSql(staging: string, { limit, grants, settings }: Declared): string {
  const granting = grants.map(
    ({ right, role, isGrantable }) =>
      `grant ${right} on database ${staging} to ${role === null ? 'public' : quoted(role)}${isGrantable ? ' with grant option' : ''};`,
  );
  const setting = settings.map(({ role, line }) => {
    const subject = role === null ? 'database' : `role ${quoted(role)} in database`;
    return `alter ${subject} ${staging} ${setClause(line)};`;
  });
  return [`alter database ${staging} connection limit ${limit};`, ...granting, ...setting].join('\n');
}

/**
 * The declared database is only renamed, so that a write in its last moment is not lost.
 *
 * @param preparation runs when the copy has its owner, and not yet its name
 */
export async function swap(run: Import, primary: Session, preparation: string, totals: Compared): Promise<void> {
  const { staging, database, owner } = run;
  const mark = commitMark(run);
  await renameDatabases(
    primary,
    [staging, database],
    `alter database ${staging} owner to ${quoted(owner)};
     ${preparation};
     create role ${mark};
     select format('comment on role ${mark} is %L', json_build_object('oid', oid::text, 'totals', ${literal(JSON.stringify(totals))}::json))
       from pg_database where datname = '${staging}' \\gexec
     alter database ${quoted(database)} rename to ${replacedName(run)};
     alter database ${staging} rename to ${quoted(database)}`,
  );
}

/**
 * Runs `statements` in one transaction. A rename keeps new sessions out and waits five seconds for the others to leave.
 * A pool would be back at once if they were ended beforehand, so they are ended while it waits.
 *
 * @param databases the staging database, and others whose sessions are in the way
 */
export async function renameDatabases(
  primary: Session,
  databases: readonly [string, ...string[]],
  statements: string,
): Promise<void> {
  primary.end.throwIfAborted();
  const session = { ...primary, end: noCancellation.end };
  const ending = `
    select count(pg_terminate_backend(pid)) from pg_stat_activity
     where datname in (${databases.map(literal).join(', ')}) and exists (select from pg_database where datname = ${literal(databases[0])});`;
  const { child, ended } = startProgram({ session, command: psql });
  const endSessions = () => child.stdin.write(`${ending}\n`);
  endSessions();
  // on a busy machine it could otherwise be too late
  await Promise.race([once(child.stdout, 'data'), ended]);
  child.stdout.resume();
  const timer = setInterval(endSessions, 100);
  try {
    await runSql(session, `begin; set local lock_timeout = '30s'; ${statements}; commit`);
  } finally {
    clearInterval(timer);
    child.stdin.end();
  }
}
