/** What must be equal after a move. It shares nothing with the comparison that the import makes. */

const isUsers = (schema: string) =>
  `${schema}::regnamespace::text !~ '^(pg_|information_schema|pgraft|cron|_timescaledb_(catalog|config|cache))'`;

/** A script for psql. It prints each table, sequence and large object with its owner and contents, and each index and constraint. */
export const contents = String.raw`
  set search_path = pg_catalog; set timezone = utc; set datestyle = iso;
  select format(case relkind
           when 'S' then 'select %1$L, %2$L, last_value, is_called from %1$s'
           else 'select %1$L, %2$L, count(*), md5(string_agg(t::text, $$ $$ order by t::text collate "C")) from only %1$s t'
         end, oid::regclass, relowner::regrole)
    from pg_class where relkind in ('r', 'm', 'S') and ${isUsers('relnamespace')} and relname !~ '^(pg_stat_|bgw_)'
   order by oid::regclass::text collate "C" \gexec
  select 'large object', oid, lomowner::regrole, md5(lo_get(oid)) from pg_largeobject_metadata order by oid;
  select 'index', indexrelid::regclass::text collate "C", indisvalid from pg_index join pg_class c on c.oid = indrelid
   where ${isUsers('relnamespace')} order by 2;
  select 'constraint', conrelid::regclass::text collate "C", conname, convalidated from pg_constraint
   where ${isUsers('connamespace')} and contype <> 'n' order by 2, 3`;
