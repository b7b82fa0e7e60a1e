/** One PostgreSQL of the image, and what it answers about rights. */
import pg from 'pg';
import { beforeAll } from 'vitest';
import { codeOf } from '../../../../scripts/lib/errors.js';
import { useCatalogServer } from '../../../support/catalog-server.js';
import { eventually, wide } from '../../../support/eventually.js';
import { docker } from '../../../support/shell.js';

const server = useCatalogServer('rights', { settings: ['jit=off'] });
export const { query, deploy: deployOnServer } = server;

/** Each statement is rolled back. Any error but a refusal fails the test. */
const attemptSql = `
  create function pg_catalog.attempt(statement text, login text = null, works_as text = null) returns boolean
  language plpgsql as $$
  begin
    if login is not null then perform set_config('session_authorization', login, true); end if;
    if works_as is not null then perform set_config('role', works_as, true); end if;
    execute statement;
    raise sqlstate 'UNDO0';
  exception
    when sqlstate 'UNDO0' then return true;
    when insufficient_privilege then return false;
  end $$`;

beforeAll(async () => {
  await query(attemptSql, { database: 'template1' });
  await query(attemptSql, { database: 'app' });
  await query('create role pgraft_admin');
  // without passwords, a refused login is one for lack of a right
  await docker('exec', server.container, 'sed', '-i', 's/scram-sha-256/trust/', '/tmp/data/pg_hba.conf');
  await query('select pg_reload_conf()');
  await eventually('a login without a password', async () => asRole('app', 'app', 'select'), Boolean, wide);
});

/** No LOGIN, no CONNECT, and the role's connection limit. */
const refusals = ['28000', '42501', '53300'];

/** @returns undefined if the login is refused */
export async function asRole<Row>(
  user: string,
  database: string,
  text: string,
  values: unknown[] = [],
): Promise<Row[] | undefined> {
  const client = new pg.Client({ ...server.endpoint, user, database });
  client.on('error', () => undefined);
  try {
    try {
      await client.connect();
    } catch (error) {
      if (refusals.includes(codeOf(error))) return undefined;
      throw error;
    }
    const results = [await client.query(text, values)].flat();
    return (results.at(-1)?.rows ?? []) as Row[];
  } finally {
    await client.end();
  }
}

/** @returns the statements that a new session of `user` may run; undefined if it gets none */
export async function attempt(user: string, database: string, statements: string[]): Promise<string[] | undefined> {
  const text = 'select statement from unnest($1::text[]) statement where attempt(statement)';
  return (await asRole<{ statement: string }>(user, database, text, [statements]))?.map((row) => row.statement);
}

const attemptAllSql = `
  select rolname as name,
         array(select statement from jsonb_array_elements_text(statements) statement
                where attempt(statement, rolname, (select other.rolname from pg_roles other
                                                    where 'role=' || other.rolname = any (r.rolconfig)
                                                      and pg_has_role(r.oid, other.oid, 'set')))) as possible
    from jsonb_each($1) asked (name, statements) join pg_roles r on rolname = asked.name
   where rolcanlogin and rolconnlimit <> 0 and has_database_privilege(r.oid, current_database(), 'connect')`;

/** As attempt(), by role, in one session that takes on the identity of each: a login for each would take most of the time. */
export async function attemptAll(database: string, asked: Record<string, string[]>): Promise<Map<string, string[]>> {
  const values = [JSON.stringify(asked)];
  const rows = await asRole<{ name: string; possible: string[] }>('postgres', database, attemptAllSql, values);
  return new Map(rows?.map(({ name, possible }) => [name, possible]));
}

export interface Answer {
  readonly name: string;
  /** What keeps it from logging in. */
  readonly locks: string[];
  readonly becomes: string[];
  readonly uses: string[];
  readonly powers: string[];
  readonly owns: string[];
}

/** pg_has_role() says true of a superuser for every role, so such a role has only that power here. */
const rightsSql = `
  with recursive
    roles as (select * from pg_authid where rolname <> 'pg_database_owner'),
    becomes (who, whom) as (
      select oid, oid from roles where rolname !~ '^pg(raft)?_'
      union
      select who, next.oid from becomes, roles next
       where pg_has_role(whom, next.oid, 'set')
          or exists (select from pg_auth_members
                      where roleid = next.oid and admin_option and pg_has_role(whom, member, 'usage'))),
    uses as (select distinct who, used.oid, used.rolname from becomes, roles used where pg_has_role(whom, used.oid, 'usage'))
  select r.rolname as name,
         array_remove(array[case when not r.rolcanlogin then 'login' end, case when r.rolconnlimit = 0 then 'limit' end,
                            case when r.rolpassword is null then 'password' end], null) as locks,
         array_agg(b.rolname::text) as becomes,
         array(select rolname::text from uses where who = r.oid) as uses,
         case when bool_or(b.rolsuper) then '{superuser}' else
           array_remove(array[case when r.rolreplication then 'copy' end, case when bool_or(b.rolreplication) then 'replication' end,
                              case when bool_or(b.rolcreaterole) then 'createRole' end,
                              case when bool_or(b.rolbypassrls) then 'bypassRls' end], null)
           || array(select rolname::text from uses where who = r.oid and rolname ~ '^pg_|^pgraft_admin$') end as powers,
         array(select datname::text from pg_database join uses on uses.oid = datdba where who = r.oid) as owns
    from becomes join roles r on r.oid = who join roles b on b.oid = whom
   group by r.oid, r.rolname, r.rolcanlogin, r.rolconnlimit, r.rolpassword, r.rolreplication`;

/** By PostgreSQL's own functions, for all roles but the predefined ones and the cluster's. */
export async function askRights(): Promise<Map<string, Answer>> {
  return new Map((await query<Answer>(rightsSql)).map((answer) => [answer.name, answer]));
}
