/** What the running cluster must be like to take a copy. It changes nothing. */
import { commandName } from '../../../../base/commands.mjs';
import { shownName } from '../../../../cluster/catalog.js';
import { isClusterRole, nameMistake } from '../../../../cluster/settings/catalog.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { cut } from '../../../lib/command-line.js';
import { UserError } from '../../../lib/errors.js';
import { serversPathSql } from './function-paths.js';
import { workerSettingsSql } from './jobs.js';
import { lockTableSql, type LockTable } from './lock-table.js';
import { temporaryName, type Owner } from './load.js';
import { readRows, type Session } from '../../../access/programs.js';

export interface Names {
  readonly database: string;
  readonly into: string;
  /** The role that gets the copy. @default - the owner of `database` */
  readonly owner?: string | undefined;
}

export interface Destination {
  readonly databases: readonly { readonly name: string; readonly owner: string; readonly bytes: number }[];
  readonly roles: readonly string[];
  /** That of the server's configuration. */
  readonly searchPath: string;
  /** The setting max_wal_size, in bytes. */
  readonly wal: number;
  readonly lockTable: LockTable;
  readonly workers: readonly { readonly name: string; readonly setting: string }[];
  /** Its pg_hba.conf lets a copy be loaded as the owner. */
  readonly takesCopies: boolean;
}

const destinationSql = `
  select array(select json_build_object('name', datname, 'owner', pg_get_userbyid(datdba), 'bytes', pg_database_size(oid))
                 from pg_database) as databases,
         array(select rolname from pg_roles) as roles,
         ${serversPathSql} as "searchPath",
         pg_size_bytes(current_setting('max_wal_size')) as wal,
         (select to_json(l) from (${lockTableSql}) l) as "lockTable",
         array(select to_json(w) from (${workerSettingsSql}) w) as workers,
         exists (select from pg_hba_file_rules where 'map=pgraft_restore' = any (options)) as "takesCopies"`;

/** @throws UserError */
export function expectNames({ database, into, owner }: Names): void {
  for (const [option, name] of Object.entries({ '--database': database, '--into': into })) {
    const mistake = temporaryName.test(name) ? 'unfinished copies have such names; choose another' : nameMistake(name);
    if (mistake !== undefined) throw new UserError(`${option} ${shownName(cut(name))}: ${mistake}`);
  }
  if (owner === undefined) return;
  const isReserved = isClusterRole(owner) || owner.startsWith('pg_');
  const mistake = isReserved ? 'that role belongs to the cluster or to PostgreSQL; choose another' : nameMistake(owner);
  if (mistake !== undefined) throw new UserError(`--owner ${shownName(cut(owner))}: ${mistake}`);
}

/** @throws UserError when the cluster cannot take a copy of that name */
export async function readDestination(primary: Session, into: string): Promise<Destination> {
  const [destination] = await readRows<Destination>(primary, destinationSql);
  if (destination?.takesCopies !== true) throw new UserError(`${primary.container} has an older image; deploy first`);
  if (destination.databases.some(({ name }) => name === into))
    throw new UserError(`--into ${shownName(into)}: that database exists, and is never overwritten; choose a new name`);
  const names = (list: string) => list.split(',').flatMap((one) => [one.trim().toLowerCase(), one.trim().slice(1, -1)]);
  const worker = destination.workers.find(({ setting }) => setting === into || names(setting).includes(into));
  if (worker !== undefined)
    throw new UserError(
      `--into ${shownName(into)}: ${worker.name} names that database, so jobs would run in the copy; choose another name, and rename the copy when you have checked it`,
    );
  return destination;
}

/** The role that `--owner` names. @throws UserError when there is none, or the copy could not be loaded with its rights */
export async function findGivenOwner(primary: Session, { roles }: Destination, name: string): Promise<Owner> {
  const option = `--owner ${shownName(name)}`;
  if (!roles.includes(name)) throw new UserError(`${option}: there is no such role; declare it in roles, and deploy`);
  const owner = await tryFindOwner(primary, name);
  if (owner !== undefined) return owner;
  throw new UserError(
    `${option}: the copy has to be loaded by that role or by an inheriting member of it, and none of them can log in without being a superuser; choose a role that can log in and is not a superuser`,
  );
}

async function tryFindOwner(primary: Session, name: string): Promise<Owner | undefined> {
  // of the members, the one that has the fewest other rights
  const [login] = await readRows<{ login: string }>(
    primary,
    `select r.rolname as login from pg_roles r, pg_roles owner
      where owner.rolname = ${literal(name)} and r.rolcanlogin and r.rolconnlimit <> 0
        and pg_has_role(r.oid, owner.oid, 'usage') and pg_has_role(r.oid, owner.oid, 'set')
        and not exists (select from pg_roles s where s.rolsuper and pg_has_role(r.oid, s.oid, 'member'))
      order by r.oid <> owner.oid, r.rolreplication,
               (select count(*) from pg_roles g where pg_has_role(r.oid, g.oid, 'member')), r.rolname
      limit 1`,
  );
  return login && { name, ...login };
}

/** @throws UserError when the copy could not be loaded with the rights of that role */
export async function findOwner(primary: Session, database: string, name: string): Promise<Owner> {
  const owner = await tryFindOwner(primary, name);
  if (owner !== undefined) return owner;
  throw new UserError(
    `--database ${shownName(database)}: the copy has to be loaded by the database's owner, ${shownName(name)}, or by an inheriting member of that role, and none of them can log in without being a superuser; ` +
      `declare an owner that can log in and is not a superuser, or name one with --owner, or restore the whole cluster with ${commandName('restore', '--as')}`,
  );
}
