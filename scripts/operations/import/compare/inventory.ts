/** Lists the tables and sequences of a database, and finds those that another database lacks or defines otherwise. */
import { runSql, type Session } from '../../../access/programs.js';
import { beginSql } from './snapshot.js';

export interface Relation {
  /** With its schema, and quoted. */
  readonly name: string;
  readonly kind: 'table' | 'partitioned table' | 'foreign table' | 'materialized view' | 'sequence';
  /** The topmost table of a partition, or else the name. Hashes of enums differ in a copy, so rows change partitions. */
  readonly root: string;
  /** The type of each column, by its quoted name. */
  readonly columns: Readonly<Record<string, string>>;
  /** False for a materialized view that refuses queries until it is refreshed. */
  readonly isPopulated: boolean;
  /** The name and the version of the extension that it belongs to. */
  readonly extension: string | null;
  /** The WHERE clause for the rows that a dump has, empty for all rows. Null if a dump has none of its contents. */
  readonly dumped: string | null;
  /** A role that is no superuser, as which the code of its indexes may run. */
  readonly runner: string;
  readonly schema: string;
  readonly bytes: number;
  /** Zero if it cannot be read in ranges of blocks. */
  readonly blocks: number;
  /** Of a sequence: 1 or -1, and 0 if it cycles. */
  readonly direction: number | null;
}

export interface Inventory {
  readonly relations: readonly Relation[];
  readonly encoding: string;
  readonly largeObjectBytes: number;
  /** The schemas in which functions may look for what they call without naming its schema, as a search_path. */
  readonly searchPath: string;
}

/**
 * pg_cron's tables can only be created once the copy has its final name. TimescaleDB writes its own id and the state of
 * its jobs, and a load turns these jobs off.
 */
const isLeftOut = `
  extname in ('pg_cron', 'pgraft')
  or extname = 'timescaledb' and relkind <> 'S' and relname ~ '^(metadata$|telemetry_|bgw_|job_)'`;

/** A superuser's table may have an index on another role's function. */
const runnerSql = `case when rolsuper then 'pg_read_all_data' else quote_ident(rolname) end`;

const relationsSql = `
  select c.oid::regclass::text as name, coalesce(pg_partition_root(c.oid), c.oid::regclass)::text as root,
         case relkind when 'r' then 'table' when 'p' then 'partitioned table' when 'f' then 'foreign table'
                      when 'm' then 'materialized view' else 'sequence' end as kind,
         (select coalesce(json_object_agg(quote_ident(attname), format_type(atttypid, atttypmod)), '{}')
            from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped and relkind <> 'S') as columns,
         relispopulated as "isPopulated", extname || ' ' || extversion as extension,
         case when relkind not in ('r', 'S') then null when extname is null then ''
              else (select min(condition) from unnest(extconfig, extcondition) config (id, condition) where id = c.oid) end as dumped,
         ${runnerSql} as runner, relnamespace::regnamespace::text as schema,
         case relkind when 'r' then coalesce(pg_table_size(c.oid), 0) else 0 end as bytes,
         case when relkind = 'r' and amname = 'heap' then coalesce(pg_relation_size(c.oid), 0) / current_setting('block_size')::int
              else 0 end as blocks,
         case when seqcycle then 0 else sign(seqincrement) end as direction
    from pg_class c join pg_roles r on r.oid = relowner
    left join pg_depend d on (classid, objid, deptype) = (c.tableoid, c.oid, 'e')
    left join pg_extension e on e.oid = refobjid
    left join pg_am a on a.oid = relam
    left join pg_sequence on seqrelid = c.oid
   where relkind in ('r', 'p', 'f', 'm', 'S') and relpersistence <> 't' and c.oid >= 16384
     and relnamespace not in (select oid from pg_namespace where nspname = 'information_schema')
     and (${isLeftOut}) is not true
   order by 1`;

const searchPathSql = `
  select string_agg(path, ', ') from (
    select substr(line, length('search_path=') + 1)
      from pg_db_role_setting, unnest(setconfig) line, pg_database d
     where datname = current_database() and setdatabase in (d.oid, 0) and starts_with(line, 'search_path=')
    union all select setting from pg_file_settings where name = 'search_path' and applied
    union all select '"$user", public'
    union all select distinct extnamespace::regnamespace::text from pg_extension) paths (path)
   where btrim(path) <> ''`;

const inventorySql = `
  select json_build_object(
    'relations', (select coalesce(json_agg(r), '[]') from (${relationsSql}) r), 'encoding', getdatabaseencoding(),
    'largeObjectBytes', pg_table_size('pg_largeobject'), 'searchPath', (${searchPathSql}))`;

export async function readInventory(session: Session, snapshot?: string): Promise<Inventory> {
  return JSON.parse(await runSql(session, `${beginSql(snapshot)} set local jit = off; ${inventorySql}`)) as Inventory;
}

/** One line for each relation that only one side has, or that has other columns in the copy. The order of columns is free. */
export function differingDefinitions(old: Inventory, copy: Inventory): string[] {
  const copied = new Map(copy.relations.map((relation) => [relation.name, relation]));
  const names = new Set(old.relations.map(({ name }) => name));
  const extensions = new Set(copy.relations.map(({ extension }) => extension));
  // another version of an extension has other tables, and other columns in them
  const counts = ({ extension, dumped }: Relation) =>
    extension === null || dumped !== null || extensions.has(extension);
  return [
    ...old.relations.filter(counts).flatMap((relation) => differencesOf(relation, copied.get(relation.name))),
    ...copy.relations
      .filter(({ name, extension }) => extension === null && !names.has(name))
      .map(({ kind, name }) => `${kind} ${name} is only in the copy`),
  ];
}

function differencesOf(old: Relation, copy: Relation | undefined): string[] {
  const { kind, name } = old;
  if (copy === undefined) return [`${kind} ${name} is missing in the copy`];
  if (copy.kind !== kind) return [`${kind} ${name} is a ${copy.kind} in the copy`];
  if (copy.root !== old.root) return [`${kind} ${name} is not a partition of the same table on both sides`];
  if (old.isPopulated && !copy.isPopulated) return [`${kind} ${name} has not been refreshed in the copy`];
  const [before, after] = [new Map(Object.entries(old.columns)), new Map(Object.entries(copy.columns))];
  const isSameVersion = old.extension === copy.extension;
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((column) => {
    const [was, is] = [before.get(column), after.get(column)];
    if (is === undefined) return `column ${column} of ${name} is missing in the copy`;
    if (was === is || !isSameVersion) return [];
    if (was === undefined) return `column ${column} of ${name} is only in the copy`;
    return `column ${column} of ${name} is of type ${is} in the copy, and of type ${was} in the old database`;
  });
}
