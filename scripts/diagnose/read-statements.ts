/** Reads the statements on which one server has spent the most time. */
import * as z from 'zod';
import { rowsOf, type Ask } from './read-activity.js';
import { shownStatement } from './statement-text.js';

const statement = z.object({
  database: z.string(),
  role: z.string(),
  calls: z.number(),
  /** Of all calls. */
  seconds: z.number(),
  /** From when on the calls were counted (ISO 8601). */
  since: z.string().transform((text) => new Date(text).toISOString()),
  statement: z.string().transform(shownStatement),
});

export type Statement = z.infer<typeof statement>;

/** @param schema that of pg_stat_statements in the database postgres. It has the statements of all databases. */
export async function readStatements(ask: Ask, schema: string | null, database?: string): Promise<Statement[]> {
  if (schema === null)
    throw new Error(
      'the database postgres lacks the extension pg_stat_statements; have it in preloadLibraries, and create it there',
    );
  // the cluster's own checks would lead the list of a quiet server
  const text = String.raw`
    select datname as database, rolname as role, calls, total_exec_time / 1000 as seconds, stats_since as since,
           coalesce(query, '') as statement
      from ${schema}.pg_stat_statements(true) join pg_database d on d.oid = dbid join pg_roles r on r.oid = userid
     where toplevel and calls > 0 and datname = coalesce($1::name, datname)
       and rolname not like 'pgraft\_%' and (rolname, datname) <> ('postgres', 'postgres')
     order by total_exec_time desc limit 10`;
  return rowsOf(ask, statement, text, [database ?? null]);
}
