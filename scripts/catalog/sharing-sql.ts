/** The SQL that reads, gives and takes the rights of the groups behind `readOnly` and `readWrite`. Pure. */
import { readGroup, writeGroup } from '../../cluster/catalog.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../access/sql.js';
import { mostNames } from './found-names.js';
import {
  closedPartitionsSql,
  closePartitionsSql,
  hasPartitionTriggerSql,
  openPartitionsSql,
  partitionTriggerSql,
} from './partitions-sql.js';
import type { SharingChange } from './sharing.js';
import type { Step } from './statements.js';

const schemasSql = `select oid, nspname, nspowner from pg_namespace where nspname !~ '^pg_' and nspname <> 'information_schema'`;

/** The schemas and relations of the current database that `readOnly` is about, and whether the role `reader` can read each. */
function readObjectsSql(reader: string): string {
  return `
    select 'usage' as privilege, format('schema %I', nspname) as object, nspowner as owner,
           nspname, null::name as relname, null::oid as relation, has_schema_privilege(${reader}, oid, 'usage') as granted
      from (${schemasSql}) s
    union all
    select 'select', format('table %I.%I', nspname, relname), relowner,
           nspname, relname, c.oid, has_table_privilege(${reader}, c.oid, 'select')
      from pg_class c join (${schemasSql}) s on s.oid = relnamespace
     where relkind in ('r', 'p', 'v', 'm', 'f', 'S') and c.oid not in (${closedPartitionsSql})`;
}

/**
 * The same for `readWrite`. The rows of an extension's table may say what to run as the superuser, and a view writes with
 * the rights of its owner.
 */
function writtenObjectsSql(writer: string): string {
  const has = (privilege: string) => `has_table_privilege(${writer}, c.oid, '${privilege}')`;
  return `
    select case relkind when 'S' then 'usage' else 'insert, update, delete' end as privilege,
           format('%s %I.%I', case relkind when 'S' then 'sequence' else 'table' end, nspname, relname) as object,
           relowner as owner, nspname, relname, c.oid as relation,
           case relkind when 'S' then has_sequence_privilege(${writer}, c.oid, 'usage')
                        else ${['insert', 'update', 'delete'].map(has).join(' and ')} end as granted
      from pg_class c join (${schemasSql}) s on s.oid = relnamespace
     where (relkind in ('r', 'p', 'f', 'S') or relkind = 'v' and relowner not in (select oid from pg_roles where rolsuper))
       and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')
       and c.oid not in (${closedPartitionsSql})`;
}

/** Default privileges, each with the kind of object as SQL and as pg_default_acl write it. */
type Defaults = readonly (readonly [privilege: string, objects: string, kind: string])[];

const readDefaults: Defaults = [
  ['usage', 'schemas', 'n'],
  ['select', 'tables', 'r'],
  ['select', 'sequences', 'S'],
];

const writeDefaults: Defaults = [
  ['insert', 'tables', 'r'],
  ['update', 'tables', 'r'],
  ['delete', 'tables', 'r'],
  ['usage', 'sequences', 'S'],
];

function coveredSql(group: string, defaults: Defaults): string {
  const pairs = defaults.map(([privilege, , kind]) => `('${kind}', '${privilege.toUpperCase()}')`);
  return `
    select pg_get_userbyid(defaclrole)::text from pg_default_acl, aclexplode(defaclacl)
     where defaclnamespace = 0 and grantee = ${group} and (defaclobjtype, privilege_type) in (${pairs.join(', ')})
     group by defaclrole having count(*) = ${defaults.length}`;
}

/**
 * A value of Lacking. The names that fit should be those of a REVOKE, so partitions come last, and before them the objects
 * of an owner that is not `covered`, which may never have had the right.
 */
function lackingSql(objects: string, covered: string): string {
  return `
    select json_build_object('number', count(*), 'first', coalesce(json_agg(one order by place) filter (where place <= ${mostNames}), '[]'))
      from (select json_build_object('schema', nspname, 'relation', relname) as one,
                   row_number() over (order by coalesce(relation in (select inhrelid from pg_inherits), false),
                                               pg_get_userbyid(owner) not in (table ${covered}), nspname, relname nulls first) as place
              from ${objects} where granted is not true) lacking`;
}

/** One row of Contents. It takes the names of the read group and of the write group. */
export const contentsSql = `
  with reader as (select oid from pg_roles where rolname = $1), writer as (select oid from pg_roles where rolname = $2),
       objects as (${readObjectsSql('(table reader)')}), written as (${writtenObjectsSql('(table writer)')}),
       covered as (${coveredSql('(table reader)', readDefaults)}),
       covered_for_writes as (${coveredSql('(table writer)', writeDefaults)})
  select (${lackingSql('objects', 'covered')}) as unreadable,
         (${lackingSql('written', 'covered_for_writes')}) as unwritable,
         (select json_build_object('number', count(*), 'first', coalesce(to_json((array_agg(
                   json_build_object('schema', nspname, 'relation', relname) order by nspname, relname))[:${mostNames}]), '[]'))
            from (select distinct nspname, relname from (${openPartitionsSql}) rights) parts) as "openPartitions",
         not ${hasPartitionTriggerSql} as "lacksPartitionTrigger",
         array(select distinct pg_get_userbyid(owner)::text from objects) as owners,
         array(table covered) as covered,
         array(table covered_for_writes) as "coveredForWrites",
         array(select distinct format('%I.%I', nspname, proname) from pg_proc p join (${schemasSql}) s on s.oid = pronamespace
                where prosecdef and prorettype not in ('trigger'::regtype, 'event_trigger'::regtype)
                  and has_function_privilege('public', p.oid, 'execute')
                  and not has_schema_privilege('public', s.oid, 'usage') order by 1) as "privateDefiners"`;

/** Rows of Holding. What is inside a closed database cannot be revoked, nor used. */
export const holdingsSql = `
  select distinct rolname as "group", datname as database
    from (select distinct refobjid, dbid <> 0 as is_inside, case dbid when 0 then objid else dbid end as place
            from pg_shdepend
           where deptype = 'a'
             and classid in ('pg_database'::regclass, 'pg_namespace'::regclass, 'pg_class'::regclass, 'pg_default_acl'::regclass)
             and refobjid in (select oid from pg_roles where rolname ~ '^pgraft_(read|write)_')) held
    join pg_roles r on r.oid = refobjid
    join pg_database d on d.oid = place and datconnlimit <> -2 and (datallowconn or not is_inside)
   order by 2, 1`;

export function sharingSteps(change: SharingChange): Step[] {
  const { database } = change;
  if (change.kind === 'unshare') {
    const text = `revoke all on database ${quoted(database)} from ${quoted(change.group)} cascade`;
    return [change.isOpen ? { database, text: `${text}; ${revocationSql(change.group)}` } : { text }];
  }
  // the trigger is committed first, so that it covers a partition that is created during the second step
  if (change.kind === 'close-partitions')
    return [partitionTriggerSql, closePartitionsSql].map((text) => ({ database, text }));
  const isRead = change.kind === 'share-tables';
  const group = isRead ? readGroup(database) : writeGroup(database);
  const objects = (isRead ? readObjectsSql : writtenObjectsSql)(`${literal(group)}::name`);
  // TimescaleDB passes a grant on a hypertable on to its chunks
  const present = `${grantingSql(objects, group)}; ${closePartitionsSql}`;
  const future = (isRead ? readDefaults : writeDefaults).map(
    ([privilege, kind]) =>
      `alter default privileges for role ${change.creators.map(quoted).join(', ')} grant ${privilege} on ${kind} to ${quoted(group)}`,
  );
  // the defaults are committed first, so that they cover a table that is created during the second step
  return [
    ...(change.creators.length === 0 ? [] : [{ database, text: [partitionTriggerSql, ...future].join(';\n') }]),
    {
      database,
      text: isRead ? `${present}; grant connect on database ${quoted(database)} to ${quoted(group)}` : present,
    },
  ];
}

/** @param objects a query with the columns privilege, object and granted */
export function grantingSql(objects: string, role: string): string {
  const body = `
    declare lacking record;
    begin
      for lacking in select * from (${objects}) objects where not granted loop
        execute format('grant %s on %s to %I', lacking.privilege, lacking.object, ${literal(role)});
      end loop;
    end`;
  return `do ${literal(body)}`;
}

/** Not DROP OWNED, which also drops a policy that names only `group`. Only its grantor can revoke a grant. */
function revocationSql(group: string): string {
  const body = `
    declare
      holder constant oid := (select oid from pg_roles where rolname = ${literal(group)});
      one record;
    begin
      for one in
        select distinct object, nullif(grantor, owner)::regrole as grantor
          from (select format('table %s', oid::regclass), relowner, relacl from pg_class
                union all
                select format('table %s', attrelid::regclass), relowner, attacl
                  from pg_attribute join pg_class c on c.oid = attrelid where attacl is not null and not attisdropped
                union all
                select format('schema %I', nspname), nspowner, nspacl from pg_namespace) o (object, owner, acl), aclexplode(acl)
         where grantee = holder
      loop
        execute format('set local role %s', coalesce(one.grantor::text, 'none'));
        execute format('revoke all on %s from %s cascade', one.object, holder::regrole);
      end loop;
      set local role none;
      for one in
        select distinct defaclrole::regrole as creator, 'in schema ' || nullif(defaclnamespace, 0)::regnamespace as place,
               case defaclobjtype when 'r' then 'tables' when 'S' then 'sequences' when 'n' then 'schemas'
                                  when 'f' then 'functions' when 'L' then 'large objects' else 'types' end as objects
          from pg_default_acl, aclexplode(defaclacl) where grantee = holder
      loop
        execute format('alter default privileges for role %s %s revoke all on %s from %s',
                       one.creator, one.place, one.objects, holder::regrole);
      end loop;
    end`;
  return `do ${literal(body)}`;
}
