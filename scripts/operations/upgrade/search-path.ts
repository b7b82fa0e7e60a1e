/** Functions that name no schema. pg_upgrade, REINDEX and ANALYZE run them without the database's search_path. */
import { inEachDatabase, type Query } from '../../catalog/session.js';
import { codeOf, messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { someOf } from '../../preflight/findings.js';
import { listDatabases, listStaleIndexes } from './indexes.js';

/** Milliseconds. */
const deadline = 600_000;

/** SQLSTATEs of a function, a table and a type that are not found. */
const notFound = /^(42883|42P01|42704)$/;

const lockNotAvailable = '55P03';

export const searchPathAdvice =
  'give the functions that name no schema a search_path (docs/guide/postgres-versions.md)';

/** Only an index that is rebuilt, or that lacks statistics, is computed after the upgrade. */
const tablesText = String.raw`
  select distinct indrelid::regclass::text as name
    from pg_index i join pg_class c on c.oid = indexrelid,
         regexp_matches(concat(indexprs, indpred), ':(?:op)?funcid (\d+)', 'g') called (id)
   where relkind = 'i' and indisvalid and relpersistence <> 't' and id[1]::oid >= 16384
     and (indexrelid = any ($1) or not exists (
       select from pg_statistic where starelid = case when indexprs is null then indrelid else indexrelid end))
   order by 1`;

/** Such an index would fail its rebuilding after the point of no return. ANALYZE computes it for a sample, as the table's owner. */
export async function findIndexRefusals(query: Query, report: Pick<Report, 'note'>): Promise<string[]> {
  const stale = await listStaleIndexes(query);
  const failures: string[] = [];
  await inEachDatabase(await listDatabases(query), async (database) => {
    const values = [stale.filter((one) => one.database === database).map(({ oid }) => oid)];
    for (const { name } of await query<{ name: string }>(tablesText, { database, values }))
      await query(`begin; analyze ${name}; rollback`, { database, deadline }).catch((error: unknown) => {
        const table = terminalLine(`${name} in database ${database} (${messageOf(error)})`);
        if (notFound.test(codeOf(error))) failures.push(table);
        // a vacuum against wraparound may hold its lock for hours, and the pause ends it
        else if (codeOf(error) === lockNotAvailable)
          report.note(`warning: whether its indexes can be rebuilt is not known for ${table}`);
        else
          throw new UserError(
            `ANALYZE has failed on ${table}, and the deploy needs it to check that the table's indexes can be rebuilt after the upgrade; fix that error, then deploy again`,
          );
      });
  });
  return failures.length === 0
    ? []
    : [`an index could not be rebuilt on ${someOf(failures.sort())}; ${searchPathAdvice}`];
}
