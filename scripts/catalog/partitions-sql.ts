/**
 * The SQL that keeps the groups behind `readOnly` and `readWrite` off the partitions of a table with row security.
 * PostgreSQL applies a policy only to a query that names its table, and default privileges cannot leave a partition out.
 * So an event trigger takes the rights away again, in the transaction that has given them (decision 0048). Pure.
 */
import { escapeLiteral as literal } from '../access/sql.js';

/**
 * The partitions and inheritance children, at any depth, of the tables that `top` selects. One that has row security
 * itself is left to its own policies, and a temporary one is out of every other session's reach.
 */
const downFrom = (top: string) => `
  with recursive below (id) as (${top} union select inhrelid from pg_inherits join below on id = inhparent)
  select id from below join pg_class part on part.oid = id where not relrowsecurity and relpersistence <> 't'`;

const ofRowSecurity =
  'select inhrelid from pg_inherits join pg_class parent on parent.oid = inhparent where relrowsecurity';

/**
 * A partition that is detached, as by pg_partman's retention, still has every tenant's rows. So each closed partition is
 * marked, by a grant that gives the superuser nothing new, and that outlasts a dump and an upgrade. GRANT ALL is no mark.
 */
const mayGrant = (privilege: string) =>
  `coalesce(relacl @> makeaclitem('postgres'::regrole, relowner, '${privilege}', true), false)`;
const isMarked = `${mayGrant('references')} and not ${mayGrant('select')}`;
const detached = `select oid from pg_class where ${isMarked} and oid not in (select inhrelid from pg_inherits)`;

/** The tables on which the groups are to have no right. */
export const closedPartitionsSql = downFrom(`${ofRowSecurity} union ${detached}`);

/** The rights that the groups have on `tables`. Default privileges and the superuser grant in the name of a table's owner. */
const rightsOn = (tables: string) => `
  select distinct c.oid as relation, nspname, relname, rolname
    from pg_class c join pg_namespace n on n.oid = relnamespace, aclexplode(relacl) join pg_roles r on r.oid = grantee
   where c.oid in (${tables}) and grantor = relowner and rolname ~ '^pgraft_(read|write)_'`;

export const openPartitionsSql = rightsOn(closedPartitionsSql);

const closing = (tables: string) => `
  for one in ${rightsOn(tables)} order by 1 loop
    execute format('revoke all on table %I.%I from %I cascade', one.nspname, one.relname, one.rolname);
  end loop;
  for one in select oid::regclass as relation from pg_class where oid in (${tables}) and not ${mayGrant('references')} order by oid loop
    execute format('grant references on table %s to postgres with grant option', one.relation);
  end loop;`;

/** For our own sessions, in which no event trigger fires. A partition loses its mark once its parent has no row security. */
export const closePartitionsSql = `do ${literal(`
  declare one record;
  begin
    ${closing(closedPartitionsSql)}
    for one in select oid::regclass as relation from pg_class
                where ${isMarked} and not relrowsecurity and oid not in (${closedPartitionsSql}) loop
      execute format('revoke grant option for references on table %s from postgres cascade', one.relation);
    end loop;
  end`)}`;

const name = 'pgraft_close_partitions';
const signature = `pg_catalog.${name}()`;

/**
 * PostgreSQL does not tell the tables of a GRANT. Any other statement matters only if its table has a parent or a child.
 * If another session closes the same table, the first attempt waits for it and fails with "tuple concurrently updated".
 */
const triggerBody = `
  declare one record;
  begin
    if tg_tag = 'GRANT' or exists (
         select from pg_event_trigger_ddl_commands()
          where classid = 'pg_class'::regclass
            and (exists (select from pg_inherits where inhrelid = objid) or exists (select from pg_inherits where inhparent = objid)))
    then
      begin ${closing(downFrom(ofRowSecurity))}
      exception when internal_error then ${closing(downFrom(ofRowSecurity))}
      end;
    end if;
  end`;

const tags = ['CREATE TABLE', 'ALTER TABLE', 'CREATE FOREIGN TABLE', 'ALTER FOREIGN TABLE', 'CREATE SCHEMA', 'GRANT'];

/** SQL: whether the current database has the event trigger, and whether that is enabled and of this version. */
export const hasPartitionTriggerSql = `
  exists (select from pg_event_trigger join pg_proc p on p.oid = evtfoid
           where evtname = '${name}' and evtenabled = 'A' and prosrc = ${literal(triggerBody)})`;

const isMemberSql = (catalog: string, id: string) =>
  `exists (select from pg_depend where classid = '${catalog}'::regclass and objid = ${id} and deptype = 'e')`;

/**
 * Only a superuser could restore a dump that has an event trigger, and pg_dump leaves out the members of plpgsql. It would
 * still dump the function's privileges, so those that the superuser's default privileges have changed are reset first.
 */
const hiding = `
  declare one record;
  begin
    if not ${isMemberSql('pg_proc', `'${signature}'::regprocedure`)} then
      for one in select grantee::regrole from pg_proc, aclexplode(proacl)
                  where oid = '${signature}'::regprocedure and grantee not in (0, proowner) loop
        execute format('revoke all on function ${signature} from %s', one.grantee);
      end loop;
      grant execute on function ${signature} to public;
      alter extension plpgsql add function ${signature};
    end if;
    if not exists (select from pg_event_trigger where evtname = '${name}') then
      create event trigger ${name} on ddl_command_end when tag in (${tags.map(literal).join(', ')})
        execute function ${signature};
      alter extension plpgsql add event trigger ${name};
    end if;
  end`;

/**
 * Creates or repairs the event trigger. Its function runs as the superuser, because a partition may have another owner
 * than its parent. It reads only the catalog, and its REVOKE fires no other event trigger, which might call a user's code.
 * JIT would compile its query anew at each call.
 */
export const partitionTriggerSql = `
  create or replace function ${signature} returns event_trigger language plpgsql security definer
    set search_path = pg_catalog, pg_temp set event_triggers = off set jit = off as ${literal(triggerBody)};
  do ${literal(hiding)};
  alter event trigger ${name} enable always`;
