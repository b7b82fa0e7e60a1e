/**
 * The drill's own role and database. CREATE DATABASE cannot share a transaction with a comment, so the role carries the
 * comment, and the database is marked by belonging to that role. A drill that is killed thus leaves nothing unmarked.
 */
import { randomBytes } from 'node:crypto';
import type { Endpoint } from '../../../cluster/endpoints.js';
import { openClusterSql, type Live } from '../../access/open.js';
import { escapeLiteral as literal, type Sql } from '../../access/sql.js';
import { verifierOf } from '../../lib/verifier.js';
import { missingPassword } from '../shared/expect-sql.js';

export interface Login {
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

export const rowsTable = 'public.drill_rows';

/** Later versions find the leftovers of this one by these words, so they must not change. */
const mark = 'Made by pgraft-cluster for drill --faults, which removes it again.';
/** Milliseconds. DROP DATABASE waits for a checkpoint. */
const deadline = 600_000;

/** The role's name must not begin with pgraft_, because `allowFrom` does not limit such a role. */
const leftoversQuery = `
  select rolname as role, datname as database
    from pg_roles r left join pg_database d on datdba = r.oid and datname = 'pgraft_' || rolname
   where rolname ~ '^drill_[0-9a-f]{16}$' and shobj_description(r.oid, 'pg_authid') = $1`;

export function newLogin(): Login {
  const user = `drill_${randomBytes(8).toString('hex')}`;
  return { user, password: randomBytes(24).toString('hex'), database: `pgraft_${user}` };
}

export function superuserOf({ sql, secrets }: Live): { readonly sql: Sql; readonly password: string } {
  if (sql !== undefined && secrets !== undefined) return { sql, password: secrets.superuser_password };
  throw missingPassword();
}

/** Runs `work` with the superuser's sessions in that database. */
export async function withDatabase<T>(live: Live, database: string, work: (sql: Sql) => Promise<T>): Promise<T> {
  const sql = openClusterSql(live.docker, live.prefix, superuserOf(live).password, { database });
  try {
    return await work(sql);
  } finally {
    sql.close();
  }
}

export async function createScratch(live: Live, primary: Endpoint, { user, password, database }: Login): Promise<void> {
  const run = async (sql: Sql, text: string) => sql.query(primary, text, { deadline });
  const { sql } = superuserOf(live);
  await run(
    sql,
    `create role ${user} login password ${literal(verifierOf(password))}; comment on role ${user} is ${literal(mark)}`,
  );
  await run(sql, `create database ${database} owner ${user} template template0`);
  // The team's own defaults could forbid the writes, or the reads on a standby.
  await withDatabase(live, database, async (inside) =>
    run(
      inside,
      `revoke all on database ${database} from public;
       alter database ${database} set default_transaction_read_only = off;
       alter database ${database} set default_transaction_isolation = 'read committed';
       create table ${rowsTable} (id bigint primary key);
       grant select, insert on ${rowsTable} to ${user}`,
    ),
  );
}

/**
 * @param user the role of one drill. @default - those of all drills, which only the holder of the cluster's lock may drop
 * @returns how many there were
 */
export async function dropScratches(sql: Sql, primary: Endpoint, user?: string): Promise<number> {
  const marked = await sql.query(primary, leftoversQuery, { values: [mark], deadline });
  const found = marked.filter(({ role }) => role === (user ?? role));
  for (const { role, database } of found) {
    // the pools keep their connections to it
    if (typeof database === 'string') await sql.query(primary, `drop database ${database} with (force)`, { deadline });
    await sql.query(primary, `drop role ${String(role)}`, { deadline });
  }
  return found.length;
}
