/** The SQL that creates, moves and updates a declared extension, and lets the owner of the database use it. Pure. */
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../access/sql.js';
import type { ExtensionChange } from './extension-changes.js';
import { grantingSql } from './sharing-sql.js';

/** Rights of this role follow the database to its next owner. */
const owner = 'pg_database_owner';

/** Without TRIGGER, by which the owner's code would run in the superuser's updates. A dump sets sequences. */
const rows = {
  table: ['select', 'insert', 'update', 'delete'],
  view: ['select'],
  sequence: ['usage', 'select', 'update'],
};

/**
 * What the owner gets of the objects of an extension. Only known ones are listed: some run the rows of their tables as the
 * superuser (TimescaleDB, pgAgent), or guard their functions only by the schema.
 */
const ownersRights = {
  address_standardizer_data_us: { schema: ['usage'], ...rows },
  pg_cron: { schema: ['usage'] },
  // it makes a template table in its schema for each partitioned one
  pg_partman: { schema: ['usage', 'create'], ...rows },
  postgis: { schema: ['usage'], ...rows },
  postgis_tiger_geocoder: { schema: ['usage'], table: ['select'] },
  postgis_topology: { schema: ['usage'], ...rows },
};

/** Whether declaring `extension` gives the owner of the database rights on its objects. */
export function givesOwnerRights(extension: string): boolean {
  return Object.hasOwn(ownersRights, extension);
}

/**
 * Each right that the owner is to have for `extension` and for those that it requires, and whether it is granted.
 *
 * @param hasSchema its schema is declared
 */
export function ownersRightsSql(extension: string, hasSchema: boolean): string {
  return `
    with recursive used as (
      select oid, extname, extnamespace from pg_extension where extname = ${literal(extension)}
      union
      select e.oid, e.extname, e.extnamespace
        from used join pg_depend d on d.classid = 'pg_extension'::regclass and d.objid = used.oid
        join pg_extension e on d.refclassid = 'pg_extension'::regclass and d.refobjid = e.oid
    ), members as (
      select extname, classid, objid
        from used join pg_depend on refclassid = 'pg_extension'::regclass and refobjid = used.oid and deptype = 'e'
    ), parts (extname, kind, oid) as (
      select extname, 'schema', extnamespace from used
      union
      select extname, 'schema', objid from members where classid = 'pg_namespace'::regclass
      union
      select extname, case relkind when 'S' then 'sequence' when 'v' then 'view' else 'table' end, objid
        from members join pg_class c on classid = 'pg_class'::regclass and c.oid = objid where relkind in ('r', 'p', 'v', 'S')
    ), wanted (kind, oid, privilege) as (
      select kind, oid, jsonb_array_elements_text(${literal(JSON.stringify(ownersRights))}::jsonb -> extname::text -> kind)
        from parts
      union
      select 'schema', extnamespace, 'usage' from used where extname = ${literal(extension)} and ${String(hasSchema)}
    )
    select privilege,
           case kind when 'schema' then 'schema ' || oid::regnamespace
                     when 'sequence' then 'sequence ' || oid::regclass else 'table ' || oid::regclass end as object,
           case kind when 'schema' then has_schema_privilege('${owner}', oid, privilege)
                     when 'sequence' then has_sequence_privilege('${owner}', oid, privilege)
                     else has_table_privilege('${owner}', oid, privilege) end as granted
      from wanted`;
}

/** One transaction in the database. */
export function extensionSql(change: ExtensionChange): string {
  const { extension } = change;
  const name = quoted(extension);
  const sharing = (hasSchema: boolean) => grantingSql(ownersRightsSql(extension, hasSchema), owner);
  switch (change.kind) {
    case 'create-extension': {
      const { schema, version } = change;
      const where = schema === undefined ? '' : ` schema ${quoted(schema)}`;
      const which = version === undefined ? '' : ` version ${literal(version)}`;
      return [
        ...schemaSql(schema),
        'set local search_path = public',
        `create extension if not exists ${name}${where}${which} cascade`,
        // the owner's functions and operators in public must not be found by what follows
        'set local search_path = pg_catalog, pg_temp',
        sharing(schema !== undefined),
      ].join(';\n');
    }
    case 'move-extension':
      return `${moveSql(extension, change.to)}; ${sharing(true)}`;
    case 'update-extension':
      // alone: TimescaleDB refuses an update that is not the first statement of its session
      return `alter extension ${name} update to ${literal(change.to)}`;
    case 'share-extension':
      return sharing(change.hasSchema);
  }
}

export function moveSql(extension: string, schema: string): string {
  return [...schemaSql(schema), `alter extension ${quoted(extension)} set schema ${quoted(schema)}`].join(';\n');
}

/** It belongs to the superuser, so that the owner can put nothing there for an extension's script to call. */
function schemaSql(schema: string | undefined): string[] {
  return schema === undefined || schema === 'pg_catalog' ? [] : [`create schema if not exists ${quoted(schema)}`];
}

/**
 * ALTER DEFAULT PRIVILEGES holds for one creating role, so a new role has none. No other session ever sees it. Revoking
 * them afterwards would leave them in pg_init_privs, and so in every dump.
 */
export function withoutDefaultPrivileges(statement: string): string[] {
  const role = 'pgraft_extension_installer';
  return [
    `create role ${role} superuser`,
    `set local role ${role}`,
    statement,
    'set local role none',
    `reassign owned by ${role} to session_user`,
    `drop role ${role}`,
  ];
}
