/** Keeps a copy from running the jobs of extensions. Pure. */
import { escapeLiteral as literal } from '../../../access/sql.js';

/** Unschedules TimescaleDB's jobs, if the database has any, and has those of users run as `owner`. */
export function stopJobsSql(owner: string): string {
  const body = `
    declare jobs regclass := (
      select objid from pg_depend d join pg_extension e on e.oid = refobjid join pg_class c on c.oid = objid
       where (classid, refclassid, deptype) = (c.tableoid, e.tableoid, 'e')
         and extname = 'timescaledb' and relname = 'bgw_job' and relkind = 'r');
    begin
      if jobs is not null then
        set local session_replication_role = replica; -- no trigger fires
        execute format('update %s set scheduled = false, owner = case when id < 1000 then owner else $1 end', jobs)
          using quote_ident(${literal(owner)})::regrole;
      end if;
    end`;
  return `do ${literal(body)}`;
}

/** The settings by which an extension's worker chooses its databases. */
export const workerSettingsSql = `
  select name, setting from pg_settings where name in ('pg_partman_bgw.dbname', 'cron.database_name')`;
