/** Parts of queries that the old server and the cluster both get. Pure. */

export interface TextRules {
  readonly encoding: string;
  readonly provider: 'libc' | 'icu' | 'builtin';
  readonly collate: string;
  readonly ctype: string;
  /** That of ICU or the builtin provider. */
  readonly locale: string | null;
  readonly icuRules: string | null;
}

/** For the row `d` of pg_database, whose columns differ between the versions of PostgreSQL. */
export const textRulesSql = `
  (select json_build_object(
            'encoding', pg_encoding_to_char(d.encoding), 'collate', d.datcollate, 'ctype', d.datctype,
            'provider', case j ->> 'datlocprovider' when 'i' then 'icu' when 'b' then 'builtin' else 'libc' end,
            'locale', coalesce(j ->> 'datlocale', j ->> 'daticulocale'), 'icuRules', j ->> 'daticurules')
     from to_jsonb(d) j)`;

/** Unlike the system identifier, it differs between a server and its copies. */
export const instanceSql = `(select system_identifier || ' ' || extract(epoch from pg_postmaster_start_time()) from pg_control_system())`;

export const librariesSql = `
  array(select regexp_replace(name, '^.*/|\\.so$', '', 'g')
          from regexp_split_to_table(current_setting('shared_preload_libraries'), '[\\s,"]+') name where name <> '')`;

export const librarySettingsSql = `
  (select coalesce(json_object_agg(name, setting), '{}') from pg_settings
    where name in ('cron.database_name', 'cron.use_background_workers', 'cron.timezone', 'timescaledb.license',
                   'pg_partman_bgw.dbname', 'pg_partman_bgw.role'))`;

export interface Role {
  readonly name: string;
  readonly superuser: boolean;
  readonly login: boolean;
  readonly inherit: boolean;
  readonly createDatabase: boolean;
  readonly createRole: boolean;
  readonly replication: boolean;
  readonly bypassRls: boolean;
  readonly connectionLimit: number;
  /** A membership that gives only the admin option is not among them. */
  readonly groups: readonly { readonly name: string; readonly inherit: boolean }[];
  /** The roles on which it has the admin option. */
  readonly administers: readonly string[];
  /** Those for all databases, as `name=value`. */
  readonly settings: readonly string[];
}

/** Before PostgreSQL 16, a membership has no options INHERIT and SET. */
export const rolesSql = `
  array(select json_build_object(
          'name', rolname, 'superuser', rolsuper, 'login', rolcanlogin, 'inherit', rolinherit, 'createDatabase', rolcreatedb,
          'createRole', rolcreaterole, 'replication', rolreplication, 'bypassRls', rolbypassrls, 'connectionLimit', rolconnlimit,
          'groups', array(select json_build_object('name', pg_get_userbyid(roleid), 'inherit', bool_or(inherits))
                            from pg_auth_members m, to_jsonb(m) j, coalesce((j ->> 'inherit_option')::bool, rolinherit) inherits
                           where member = r.oid and (inherits or coalesce((j ->> 'set_option')::bool, true))
                           group by roleid order by pg_get_userbyid(roleid)),
          'administers', array(select distinct pg_get_userbyid(roleid) from pg_auth_members where member = r.oid and admin_option),
          'settings', coalesce((select setconfig from pg_db_role_setting where setrole = r.oid and setdatabase = 0), '{}'))
          from pg_roles r order by rolname)`;
