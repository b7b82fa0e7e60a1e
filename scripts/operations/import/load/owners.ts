/** Who owns what in the copy. The loader creates everything, and the superuser then hands it out. Pure. */
import { escapeLiteral as literal } from '../../../access/sql.js';
import { isUsers } from '../../backups/database/contents.js';
import { isMemberSql } from '../../backups/database/row-counts.js';
import { superusersDefinitionsSql } from './needs-superuser.js';

/** An object that does not simply pass from the loader to the database's owner. */
export interface OldOwner {
  /** As pg_identify_object() gives them. */
  readonly type: string;
  readonly identity: string;
  /** `null` for a superuser. */
  readonly owner: string | null;
  /** An owner could use it to become a superuser. */
  readonly staysSuperusers: boolean;
}

const thisDatabase = '(select oid from pg_database where datname = current_database())';

/** The superuser creates the schemas of extensions. One that also holds other objects goes to the database's owner. */
export const ownersSql = `
  with owned (catalog, id, owner) as (
    select classid, objid, rolname from pg_shdepend s join pg_roles r on r.oid = refobjid
     where dbid = ${thisDatabase} and deptype = 'o' and not rolsuper and classid <> 'pg_largeobject'::regclass
       and not ${isMemberSql('s.classid', 's.objid')}
  ), others (catalog, id, stays) as (
    select catalog, id, true from (${superusersDefinitionsSql}) o
     where (catalog, id) not in (select p.tableoid, p.oid from pg_proc p join pg_language l on l.oid = prolang
                                  where lanpltrusted and p.oid >= 16384)
    union all
    select tableoid, oid, false from pg_namespace n
     where ${isUsers('n')} and nspname <> 'public' and oid in (select extnamespace from pg_extension)
       and exists (select from pg_depend d where (refclassid, refobjid) = (n.tableoid, n.oid)
                      and classid not in ('pg_extension'::regclass, 'pg_default_acl'::regclass) and not ${isMemberSql('d.classid', 'd.objid')})
  )
  select type, identity, owner, owner is null and stays as "staysSuperusers"
    from owned full join others using (catalog, id), pg_identify_object(catalog, id, 0)`;

/**
 * What a superuser that has created tables grants on its future objects, as clauses of ALTER DEFAULT PRIVILEGES. In the
 * cluster, the database's owner creates those objects.
 */
export const defaultPrivilegesSql = `
  select concat_ws(' ', 'in schema ' || nullif(defaclnamespace, 0)::regnamespace, verb, privilege_type, 'on',
           case defaclobjtype when 'r' then 'tables' when 'S' then 'sequences' when 'n' then 'schemas'
                              when 'f' then 'functions' when 'L' then 'large objects' else 'types' end,
           case verb when 'grant' then 'to' else 'from' end, case grantee when 0 then 'public' else grantee::regrole::text end,
           case when is_grantable then 'with grant option' end)
    from pg_default_acl join pg_roles r on r.oid = defaclrole,
         lateral (select case defaclnamespace when 0 then acldefault(translate(defaclobjtype::text, 'S', 's')::"char", defaclrole) end) usual (acl),
         lateral (select 'grant', * from (select * from aclexplode(defaclacl) except select * from aclexplode(acl)) added
                  union all
                  select 'revoke', * from (select * from aclexplode(acl) except select * from aclexplode(defaclacl)) removed) changes (verb)
   where rolsuper and grantee <> defaclrole and grantee::regrole::text !~ '^"?pgraft_'
     and exists (select from pg_class c where relowner = defaclrole and relkind in ('r', 'p') and ${isUsers('c')})
   order by verb desc`;

/**
 * Each statement is a transaction, because one REASSIGN OWNED would lock all tables at once. A sequence that belongs to a
 * column moves with its table, so sequences come last. A role that is a superuser only in the cluster gets nothing.
 */
export function handOverSql(owners: readonly OldOwner[], loader: string, owner: string): string {
  return `
    set jit = off;
    with made (catalog, id, is_loaders) as (
      select classid, objid, true from pg_shdepend
       where dbid = ${thisDatabase} and deptype = 'o' and refobjid = ${literal(loader)}::regrole and classid <> 'pg_default_acl'::regclass
      union all
      select tableoid, oid, false from pg_namespace where nspowner <> ${literal(loader)}::regrole
      union all
      select tableoid, oid, false from pg_foreign_server
    )
    select format('alter %s %s owner to %I',
                  case when type in ('function', 'procedure', 'aggregate') then 'routine' when type = 'statistics object' then 'statistics'
                       else replace(type, '-', ' ') end,
                  identity, case when "staysSuperusers" then session_user else coalesce(rolname, ${literal(owner)}) end)
      from (select made.*, type, identity from made, pg_identify_object(catalog, id, 0)) named
      left join json_to_recordset(${literal(JSON.stringify(owners))}) old (type text, identity text, owner name, "staysSuperusers" boolean)
           using (type, identity)
      left join pg_roles on rolname = old.owner and not rolsuper
     where is_loaders or old.identity is not null
     order by type = 'sequence' \\gexec`;
}

/** The views that read with their owner's rights, and whose owner may not read what they read. */
export const brokenViewsSql = `
  select distinct v.oid::regclass::text as name
    from pg_class v join pg_rewrite w on ev_class = v.oid
    join pg_depend on (classid, objid, refclassid) = (w.tableoid, w.oid, v.tableoid)
    join pg_class t on t.oid = refobjid and t.oid <> v.oid and t.relkind in ('r', 'p', 'v', 'm', 'f')
   where v.relkind = 'v' and ${isUsers('v')} and not has_any_column_privilege(v.relowner, t.oid, 'select')
     and not exists (select from pg_options_to_table(v.reloptions) where option_name = 'security_invoker' and option_value::boolean)
   order by 1`;
