/** The indexes that may be wrong after an upgrade: PostgreSQL 18 has a newer Unicode, and folds case by the database's locale. */
import type { StaleIndex } from '../../access/upgrade-record.js';
import { inEachDatabase, type Query } from '../../catalog/session.js';
import { messageOf, UserError } from '../../lib/errors.js';

/** Milliseconds. */
const rebuildDeadline = 86_400_000;

/** Those of functions, and of the functions behind operators. */
const unicodeFunctions =
  '^(lower|upper|initcap|normalize|is_normalized|unicode_assigned|substring|regexp_.*|.*(regex(eq|ne)|icn?like)|.*to_ts(vector|query))$';

/** What a user's function does with text is not known, so it counts too. */
const staleIndexes = String.raw`
  select current_database() as database, c.oid, c.oid::regclass::text as name, indisexclusion as excludes
    from pg_index i join pg_class c on c.oid = indexrelid
   where relkind = 'i' and indisvalid and relpersistence <> 't' and c.oid >= 16384 and (
     exists (select from pg_depend d join pg_extension e on e.oid = refobjid
              where classid = 'pg_opclass'::regclass and objid = any (indclass) and extname in ('pg_trgm', 'citext', 'ltree'))
     or exists (select from regexp_matches(concat(indexprs, indpred), ':(?:op)?funcid (\d+)', 'g') called (id)
                  join pg_proc p on p.oid = id[1]::oid
                 where proname ~ '${unicodeFunctions}' or p.oid >= 16384 and concat(indexprs, indpred) ~ ':inputcollid [1-9]'))
   order by name`;

/** An interrupted REINDEX CONCURRENTLY leaves an invalid index, which every write may still update. */
const leftovers = String.raw`
  select indexrelid::regclass::text as name from pg_index i join pg_class c on c.oid = indexrelid
   where not indisvalid and relname ~ '_cc(new|old)\d*$' and relnamespace <> 'pg_toast'::regnamespace
     and not exists (select from pg_stat_progress_create_index where relid = indrelid)`;

export async function listDatabases(query: Query): Promise<string[]> {
  const text = 'select datname as name from pg_database where datallowconn and datconnlimit <> -2 order by oid';
  return (await query<{ name: string }>(text)).map(({ name }) => name);
}

export async function listStaleIndexes(query: Query): Promise<StaleIndex[]> {
  const indexes: StaleIndex[] = [];
  await inEachDatabase(await listDatabases(query), async (database) => {
    indexes.push(...(await query<StaleIndex>(staleIndexes, { database })));
  });
  return indexes.sort((one, other) => describeIndex(one).localeCompare(describeIndex(other)));
}

export function describeIndex({ database, name, excludes }: Omit<StaleIndex, 'oid'>): string {
  return `${name} (${database}${excludes ? '; its table is locked meanwhile' : ''})`;
}

/** Skips those that are rebuilt or dropped already. @throws UserError naming each that fails, after the others */
export async function rebuildIndexes(
  indexes: readonly StaleIndex[],
  query: Query,
  progress: (line: string) => void,
): Promise<void> {
  const failures: string[] = [];
  for (const database of (await listDatabases(query)).filter((name) => indexes.some((one) => one.database === name))) {
    const options = { database, deadline: rebuildDeadline, waitsForLocks: true };
    const text =
      'select indexrelid::regclass::text as name, indisexclusion as excludes from pg_index where indexrelid = any ($1) order by 1';
    const values = [indexes.filter((one) => one.database === database).map(({ oid }) => oid)];
    const dropLeftovers = async () => {
      for (const { name } of await query<{ name: string }>(leftovers, options))
        await query(`drop index concurrently ${name}`, options);
    };
    await dropLeftovers();
    for (const { name, excludes } of await query<Pick<StaleIndex, 'name' | 'excludes'>>(text, { database, values })) {
      const described = describeIndex({ database, name, excludes });
      progress(described);
      // PostgreSQL cannot rebuild the index of an exclusion constraint concurrently
      const rebuilding = excludes
        ? query(`reindex index ${name}`, { ...options, waitsForLocks: false })
        : query(`reindex index concurrently ${name}`, options);
      await rebuilding.catch(async (error: unknown) => {
        failures.push(`${described}: ${messageOf(error)}`);
        await dropLeftovers();
      });
    }
  }
  if (failures.length > 0)
    throw new UserError(
      `indexes could not be rebuilt, and may miss rows: ${failures.join('; ')}; correct the rows, or drop and create the index`,
    );
}
