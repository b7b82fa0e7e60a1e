/** Gives a new database the extensions of a dump, so that a role other than a superuser can load the rest. */
import { readRows, runSql, type Session } from '../../../access/programs.js';
import { escapeIdentifier as quoted, escapeLiteral as literal } from '../../../access/sql.js';
import { UserError } from '../../../lib/errors.js';
import type { Contents } from './contents.js';
import { stopJobsSql } from './jobs.js';

/** With this setting, TimescaleDB takes its catalog from the dump, and runs no scheduler. */
export const restoring = 'timescaledb.restoring';

export interface CreatedExtensions {
  /** A warning for each extension that has got another version. */
  readonly updated: readonly string[];
  /** The tables that were part of an extension, and that it has not created. */
  readonly absent: readonly string[];
}

/** The database has nothing of the owner's yet, which their scripts could call. It stays closed to the owner. */
export async function createExtensions(
  contents: Pick<Contents, 'extensions' | 'usersSchemas' | 'extensionTables'>,
  superuser: Session,
  owner: string,
): Promise<CreatedExtensions> {
  const available = await readRows<{ name: string; version: string; trusted: boolean }>(
    superuser,
    'select name, version, superuser and trusted as trusted from pg_available_extension_versions',
  );
  const { extensions, usersSchemas } = contents;
  const lacking = extensions.filter(({ name }) => !available.some((one) => one.name === name)).map(({ name }) => name);
  if (lacking.length > 0)
    throw new UserError(`the servers lack the extensions ${lacking.join(', ')}; add their packages, and deploy`);
  const updated = extensions.filter(
    ({ name, version }) => !available.some((one) => one.name === name && one.version === version),
  );
  const statements = extensions.flatMap((extension) => {
    const { name, schema, version } = extension;
    const exact = updated.includes(extension) ? '' : `version ${literal(version)}`;
    const isOwners = extension.isUsers && available.every((one) => one.name !== name || one.trusted);
    const create = `create extension if not exists ${quoted(name)} schema ${quoted(schema)} ${exact}`;
    return [
      ...(schema === 'pg_catalog' ? [] : [`create schema if not exists ${quoted(schema)}`]),
      ...(isOwners ? [`set role ${quoted(owner)}`, create, 'reset role'] : [create]),
      ...(name === 'timescaledb' ? [`alter database ${String(superuser.database)} set ${restoring} = on`] : []),
    ];
  });
  const handOver = usersSchemas.map((schema) => `alter schema ${quoted(schema)} owner to ${quoted(owner)}`);
  const right = `create on database ${String(superuser.database)}`;
  const [grant, revoke] = [`grant ${right} to ${quoted(owner)}`, `revoke ${right} from ${quoted(owner)}`];
  const tables = `array[${contents.extensionTables.map(literal).join(', ')}]::text[]`;
  const lacked = `select to_json(array(select name from unnest(${tables}) name where to_regclass(name) is null))`;
  const script = ['begin', grant, ...statements, ...handOver, stopJobsSql(owner), revoke, 'commit', lacked];
  const absent = JSON.parse(await runSql(superuser, script.join(';\n'))) as string[];
  return {
    updated: updated.map(({ name, version }) => `the servers lack version ${version} of ${name}; the copy has theirs`),
    absent,
  };
}

/** Lets the owner fill the schemas and the tables of extensions. @returns the objects whose rights are to be revoked */
export async function lendRights(
  contents: Pick<Contents, 'filledSchemas'>,
  superuser: Session,
  owner: string,
): Promise<string[]> {
  const filled = `array[${contents.filledSchemas.map(literal).join(', ')}]::name[]`;
  const grants = await readRows<{ rights: string; object: string }>(
    superuser,
    `select case when nspname = any (${filled}) then 'all' else 'usage' end as rights, format('schema %I', nspname) as object
       from pg_namespace where nspname !~ '^pg_' and nspname <> 'information_schema' and pg_get_userbyid(nspowner) <> ${literal(owner)}
     union all
     select case when relkind = 'S' then 'all'
                 -- a trigger may turn the insert into an update
                 when c.oid in (select tgrelid from pg_trigger where not tgisinternal) then 'select, insert, update, references'
                 else 'select, insert, references' end,
            format('table %s', c.oid::regclass)
       from pg_class c where c.oid in (select unnest(extconfig) from pg_extension)`,
  );
  await runSql(
    superuser,
    grants.map(({ rights, object }) => `grant ${rights} on ${object} to ${quoted(owner)};`).join(''),
  );
  return grants.map(({ object }) => object);
}
