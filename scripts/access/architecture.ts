/**
 * Finds the indexes that another processor architecture has written. C's `char` has a sign on x86_64 and none on aarch64,
 * and an index whose order or hash depends on that misses rows. images/server/node/backups/architecture.sh has the record.
 */
import * as z from 'zod';
import type { Docker } from './docker.js';
import { askEachDatabase, databaseName, type DatabaseQuestion } from './each-database.js';
import { escapeLiteral, type SqlRow } from './sql.js';

export const architectureTable = 'public.pgraft_architecture';

export const ownArchitecture = "substring(version() from ' on ([^-,]+)')";

/** Identifies the index `c` in the whole cluster. A rebuild gives it another file. */
export const indexFile = "(select oid from pg_database where datname = current_database()) || '/' || c.relfilenode";

const movedIndex = z.object({
  database: databaseName,
  oid: z.number(),
  /** With its schema, and quoted for SQL. */
  name: z.string(),
  excludes: z.boolean(),
  file: z.string(),
});

export type MovedIndex = z.infer<typeof movedIndex>;

export interface ArchitectureChange<Index = Pick<MovedIndex, 'database' | 'name'>> {
  /** The architecture that has written the indexes. */
  readonly from: string;
  /** That of the server. */
  readonly to: string;
  /** Those that are not rebuilt yet. */
  readonly indexes: readonly Index[];
  /** Why there may be more of them. */
  readonly unread: readonly string[];
}

const changed = `from ${architectureTable} where name <> ${ownArchitecture} or former is not null`;

// Data without backups, or of an older release, lacks the table. query_to_xml() parses its query only if it is called.
const isChangedText = `
  select xpath_exists('/table/row', query_to_xml(${escapeLiteral(`select 1 as one ${changed}`)}, false, false, '')) as "isChanged"
   where to_regclass('${architectureTable}') is not null`;

/** What one architecture has rebuilt is not rebuilt for another. */
const changeText = `
  select case when name = ${ownArchitecture} then former else name end as "from", ${ownArchitecture} as "to",
         case when name = ${ownArchitecture} then rebuilt else '{}' end as rebuilt ${changed}`;

const change = z.object({ from: z.string(), to: z.string(), rebuilt: z.array(z.string()) });

/** PostgreSQL 18 keeps the sign in pg_control, and pg_trgm goes by that. */
const trigramsDepend = "current_setting('server_version_num')::int < 180000";

const hypertableIds = `select to_regclass(format('%I.%I', schema_name, table_name))::oid as id from _timescaledb_catalog.hypertable`;

/** TimescaleDB refuses to rebuild the index of a hypertable. It is empty, because the chunks have the rows and their own indexes. */
const hypertables = `
  select unnest(xpath('//id/text()', query_to_xml(${escapeLiteral(hypertableIds)}, false, false, '')))::text::oid
    from pg_extension where extname = 'timescaledb'`;

/** Every version hashes the type "char" with its sign. An array or a row may contain that type. */
const question: DatabaseQuestion = {
  rows: String.raw`from pg_index i join pg_class c on c.oid = indexrelid
   where relkind = 'i' and indisvalid and relpersistence <> 't' and c.oid >= 16384 and indrelid not in (${hypertables}) and (
     ${trigramsDepend} and exists (
       select from pg_depend d join pg_extension e on e.oid = refobjid
        where classid = 'pg_opclass'::regclass and objid = any (indclass) and extname = 'pg_trgm')
     or exists (
       select from pg_opclass o join pg_amproc on amprocfamily = opcfamily
        where o.oid = any (indclass) and opcintype <> 'bool'::regtype and amproc::text in ('hashchar', 'hash_array', 'hash_record'))
     or exists (
       select from regexp_matches(concat(indexprs, indpred), ':funcid (\d+)', 'g') called (id) join pg_proc p on p.oid = id[1]::oid
        where proname in ('hashchar', 'hashcharextended') or proname = 'show_trgm' and ${trigramsDepend}))`,
  fields: `'oid', c.oid::bigint, 'name', c.oid::regclass, 'excludes', indisexclusion, 'file', ${indexFile}`,
  orderBy: 'c.oid',
};

export interface ArchitectureSource {
  readonly docker: Pick<Docker, 'exec'>;
  readonly container: string;
  /** In the database postgres of that server. */
  readonly query: (text: string) => Promise<readonly SqlRow[]>;
}

/** Whether readArchitectureChange() would find one. It takes one small query. */
export async function isArchitectureChanged(query: ArchitectureSource['query']): Promise<boolean> {
  return (await query(isChangedText))[0]?.['isChanged'] === true;
}

/**
 * @param deadline milliseconds for going through all databases
 * @returns undefined if the data has not changed its architecture, or does not record it, or if the rebuild has ended
 */
export async function readArchitectureChange(
  { docker, container, query }: ArchitectureSource,
  deadline: number,
): Promise<ArchitectureChange<MovedIndex> | undefined> {
  if (!(await isArchitectureChanged(query))) return undefined;
  const [record] = change.array().parse(await query(changeText));
  if (record === undefined) return undefined;
  const { from, to, rebuilt } = record;
  const answer = await askEachDatabase(docker, container, [question], { deadline });
  if (!answer.ok) return { from, to, indexes: [], unread: [`${container}: ${answer.problem}`] };
  const { answers, closed, unread } = answer.value;
  const all = movedIndex.array().parse(answers[0]);
  return {
    from,
    to,
    indexes: all.filter(({ file }) => !rebuilt.includes(file)),
    unread: [
      ...closed.map((name) => `database ${name} allows no connections`),
      ...unread.map((error) => `database ${error}`),
    ],
  };
}
