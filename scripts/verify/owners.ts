/** Finds the relations that files belong to. It asks the standbys, because the catalogs may be what differs. */
import * as z from 'zod';
import type { Sql } from '../access/sql.js';
import { locatorOf } from './files.js';
import { deadlineFor, type Inspection } from './inspection.js';
import type { Server } from './replay.js';

export const ownerSchema = z.object({
  path: z.string(),
  database: z.string(),
  oid: z.number(),
  /** With its schema, and quoted. */
  relation: z.string(),
  /** The oid of its table if it is a TOAST table, else its own. */
  table: z.number(),
  isIndex: z.boolean(),
  isHeap: z.boolean(),
  /** It is a system catalog, or belongs to one. */
  isSystem: z.boolean(),
});

export type Owner = z.infer<typeof ownerSchema>;

const databaseSql = 'select datname as name from pg_database where oid = $1 and datallowconn and datconnlimit <> -2';

/** pg_filenode_relation() knows a shared catalog only by tablespace pg_global. initdb's objects have oids below 16384. */
const ownersSql = `
  select path, current_database() as database, c.oid, format('%I.%I', n.nspname, c.relname) as relation,
         coalesce((select refobjid from pg_depend where c.relkind = 't' and classid = c.tableoid and objid = c.oid
                      and deptype = 'i'), c.oid) as table,
         c.relkind = 'i' as "isIndex", coalesce(a.amname = 'heap', false) as "isHeap", c.oid < 16384 as "isSystem"
    from unnest($1::text[], $2::oid[], $3::oid[]) as file (path, space, number)
    join pg_class c on c.oid = pg_filenode_relation(case when path like 'global/%' then 1664 else space end, number)
    join pg_namespace n on n.oid = c.relnamespace
    left join pg_am a on a.oid = c.relam
   where pg_relation_filepath(c.oid) = split_part(path, '.', 1) and c.relpersistence = 'p'
     and not exists (select from pg_index where indexrelid = c.oid and not indisvalid)`;

/**
 * Leaves out the files that may differ between servers: those of unlogged relations, of relations that are being built,
 * and those that a crash has left behind. A database that allows no connections cannot be asked.
 */
export async function ownersOf(
  inspection: Inspection,
  sql: Sql,
  paths: readonly string[],
): Promise<Map<string, Owner>> {
  const owners = new Map<string, Owner>();
  for (const database of new Set(paths.map((path) => locatorOf(path).database))) {
    const some = paths.filter((path) => locatorOf(path).database === database);
    const servers = inspection.standbys.length > 0 ? inspection.standbys : [inspection.primary];
    const answers = await inspection.ask(servers, { check: 'pages' }, async (server) => {
      const name = await nameOf(sql, server, database);
      if (name === undefined) return [];
      return inspection.withSessions({ database: name }, async (session) => readOwners(session, server, some));
    });
    for (const owner of [...answers.values()].flat()) owners.set(owner.path, owner);
  }
  return owners;
}

async function nameOf(sql: Sql, { endpoint }: Server, database: number): Promise<string | undefined> {
  if (database === 0) return 'postgres';
  const [row] = await sql.query(endpoint, databaseSql, { values: [database], deadline: deadlineFor() });
  return z.string().optional().parse(row?.['name']);
}

async function readOwners(sql: Sql, { endpoint }: Server, paths: readonly string[]): Promise<Owner[]> {
  const locators = paths.map(locatorOf);
  const values = [paths, locators.map(({ tablespace }) => tablespace), locators.map(({ file }) => file)];
  return z.array(ownerSchema).parse(await sql.query(endpoint, ownersSql, { values, deadline: deadlineFor() }));
}
