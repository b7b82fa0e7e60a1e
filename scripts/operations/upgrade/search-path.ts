/** Functions that name no schema. pg_upgrade, REINDEX and ANALYZE run them without the database's search_path. */
import { inEachDatabase, type Query } from '../../catalog/session.js';
import { codeOf, messageOf } from '../../lib/errors.js';
import { someOf } from '../../preflight/findings.js';
import { listDatabases } from './indexes.js';

/** Milliseconds. */
const deadline = 600_000;

/** SQLSTATEs of a function, a table and a type that are not found. */
const notFound = /^(42883|42P01|42704)$/;

export const searchPathAdvice =
  'give the functions that name no schema a search_path (docs/guide/postgres-versions.md)';

const tablesText = String.raw`
  select distinct indrelid::regclass::text as name
    from pg_index i join pg_class c on c.oid = indexrelid,
         regexp_matches(concat(indexprs, indpred), ':(?:op)?funcid (\d+)', 'g') called (id)
   where relkind = 'i' and indisvalid and relpersistence <> 't' and id[1]::oid >= 16384 order by 1`;

/** Such an index would fail its rebuilding after the point of no return. ANALYZE computes it for a sample, as the table's owner. */
export async function findIndexRefusals(query: Query): Promise<string[]> {
  const failures: string[] = [];
  await inEachDatabase(await listDatabases(query), async (database) => {
    for (const { name } of await query<{ name: string }>(tablesText, { database }))
      await query(`begin; analyze ${name}; rollback`, { database, deadline, waitsForLocks: true }).catch(
        (error: unknown) => {
          if (!notFound.test(codeOf(error))) throw error;
          failures.push(`${name} in database ${database} (${messageOf(error)})`);
        },
      );
  });
  return failures.length === 0
    ? []
    : [`an index could not be rebuilt on ${someOf(failures.sort())}; ${searchPathAdvice}`];
}
