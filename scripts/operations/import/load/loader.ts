/**
 * The temporary login that does whatever runs an owner's code. That code can undo SET ROLE and SET SESSION AUTHORIZATION,
 * so only a login confines it. The loader is a member of no role that owns anything, and has no right outside the copy.
 */
import { randomBytes } from 'node:crypto';
import { runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { unrecordedSql } from '../../../catalog/session.js';
import { noCancellation } from '../../../lib/cancellation.js';
import { unlessRefusal } from '../../../lib/errors.js';
import { verifierOf } from '../../../lib/verifier.js';
import type { Import } from '../types.js';

export const loaderName = ({ id }: Pick<Import, 'id'>) => `pgraft_import_${id}_load`;

/** The sessions of a load, from the workspace to the staging database. */
export interface Sessions {
  readonly superuser: Session;
  readonly loader: Session;
  /** The roles of the cluster that are no superusers. */
  readonly roles: readonly string[];
}

export const ordinaryRolesSql = 'select to_json(array(select rolname from pg_roles where not rolsuper))';

function ifLoader(run: Pick<Import, 'id'>, ...statements: readonly string[]): string {
  return `select ${statements.map(literal).join(', ')} from pg_roles where rolname = '${loaderName(run)}' \\gexec\n`;
}

const lockSql = (run: Pick<Import, 'id'>) => `
  ${ifLoader(run, `alter role ${loaderName(run)} nologin nosuperuser password null`)}
  do $$ begin perform pg_terminate_backend(pid, 30000) from pg_stat_activity where usename = '${loaderName(run)}'; end $$;`;

/** For a session in the staging database, or in any other once that is gone. */
export function dropLoaderSql(run: Pick<Import, 'id'>): string {
  return lockSql(run) + ifLoader(run, `drop owned by ${loaderName(run)}`, `drop role ${loaderName(run)}`);
}

/** Runs `work` with a new loader, which must own nothing by the end. After a failure it stays, and cannot log in. */
export async function withLoader<T>(run: Import, work: (sessions: Sessions) => Promise<T>): Promise<T> {
  const [name, password] = [loaderName(run), randomBytes(24).toString('hex')];
  const [superuser, loader] = await Promise.all([
    run.workspace.toPrimary(run.staging),
    run.workspace.toPrimary(run.staging, { name, password }),
  ]);
  // a table that forces row security would refuse its own rows
  const script = `
    ${unrecordedSql}
    ${dropLoaderSql(run)}
    create role ${name} login bypassrls ${run.asSuperuser ? 'superuser' : ''} password ${literal(verifierOf(password))};
    alter role ${name} set event_triggers = off;
    grant all on database ${run.staging} to ${name};
    ${ordinaryRolesSql}`;
  try {
    const roles = JSON.parse(await runSql(superuser, script)) as string[];
    const result = await work({ superuser, loader, roles });
    await runSql(superuser, dropLoaderSql(run));
    return result;
  } catch (error) {
    await runSql({ ...superuser, end: noCancellation.end }, lockSql(run)).catch(unlessRefusal);
    throw error;
  }
}

/** Call it after the staging database is dropped: the loader of a failed load may own more tables than can be locked. */
export async function removeLoadLeftovers(run: Pick<Import, 'id' | 'staging' | 'primary'>): Promise<void> {
  const toStaging = `
    select exists (select from pg_database where datname = '${run.staging}') as is_staged \\gset
    \\if :is_staged
      \\connect ${run.staging}
    \\endif
  `;
  await runSql(await run.primary(), toStaging + dropLoaderSql(run));
}
