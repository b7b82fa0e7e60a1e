/** Reads the roles and databases that exist, as far as a declaration concerns them. It changes nothing. */
import {
  connectGroup,
  extensionsOf,
  readDatabases,
  readGroup,
  writeGroup,
  type Catalog,
} from '../../cluster/catalog.js';
import type { Some } from './found-names.js';
import { offersSql, readInstalled, type InstalledExtension, type Offer } from './installed-extensions.js';
import { localeSql, readLackingLocales, type DatabaseLocale } from './locales.js';
import { hasCertificateSql } from './passwords.js';
import { inEachDatabase, type Query } from './session.js';
import { contentsSql, holdingsSql } from './sharing-sql.js';

export interface Attributes {
  readonly login: boolean;
  readonly createDatabase: boolean;
  readonly replication: boolean;
  readonly connectionLimit: number;
  readonly inherit: boolean;
  readonly superuser: boolean;
  readonly createRole: boolean;
  readonly bypassRls: boolean;
}

export interface Membership {
  readonly group: string;
  readonly grantor: string;
  /** Those of GRANT that are on. */
  readonly options: readonly ('inherit' | 'set' | 'admin')[];
}

export interface ExistingRole extends Attributes {
  readonly name: string;
  readonly hasPassword: boolean;
  /** Its password is only the secret of its client certificate. @default false */
  readonly hasCertificate?: boolean;
  readonly memberships: readonly Membership[];
  /** Those for all databases, as `name=value`. */
  readonly settings: readonly string[];
}

export interface ExistingDatabase {
  readonly name: string;
  readonly owner: string;
  /** @default - it is not known */
  readonly locale?: DatabaseLocale | undefined;
  readonly allowsConnections: boolean;
  /** An interrupted DROP DATABASE has left it. */
  readonly isInvalid: boolean;
  /** It has what makes even a forced DROP DATABASE fail. */
  readonly isBusy: boolean;
  /** What PUBLIC may do: CONNECT, CREATE, TEMPORARY. */
  readonly publicRights: readonly string[];
  /** The roles that have CONNECT in their own name. */
  readonly connecting: readonly string[];
}

/** Schemas, which have no `relation`, and tables, views and sequences. */
export type Lacking = Some<{ readonly schema: string; readonly relation: string | null }>;

/** What is inside a database. */
export interface Contents {
  /** The schemas, tables, views and sequences that its read group cannot read. */
  readonly unreadable: Lacking;
  /** The roles that own any of those, readable or not. */
  readonly owners: readonly string[];
  /** The roles whose future schemas, tables and sequences its read group can read. */
  readonly covered: readonly string[];
  /** The tables, views and sequences that its write group lacks a right on. */
  readonly unwritable: Lacking;
  /** The roles whose future tables and sequences its write group can write. */
  readonly coveredForWrites: readonly string[];
  /** The partitions of tables with row security on which its groups have rights. @default - there are none */
  readonly openPartitions?: Lacking;
  /** The event trigger that closes new partitions is missing, disabled or outdated. @default false */
  readonly lacksPartitionTrigger?: boolean;
  /** The functions with SECURITY DEFINER that only their schema keeps from PUBLIC. */
  readonly privateDefiners: readonly string[];
}

/** A read or write group has a right on a database, or inside it. */
interface Holding {
  readonly group: string;
  readonly database: string;
}

export interface Existing {
  /** All of them, by name. */
  readonly roles: ReadonlyMap<string, ExistingRole>;
  /** All of them, by name. */
  readonly databases: ReadonlyMap<string, ExistingDatabase>;
  /** Of the databases that have declared readers, and allow connections. */
  readonly contents: ReadonlyMap<string, Contents>;
  readonly holdings: readonly Holding[];
  /** The declared ones that are installed, by database, if that allows connections. */
  readonly extensions: ReadonlyMap<string, readonly InstalledExtension[]>;
  /** The extensions that the primary's image has; undefined if there is no server to ask. */
  readonly available: readonly string[] | undefined;
  /** Their versions; undefined if they are not known, or if no schema and no version is declared. */
  readonly offers: readonly Offer[] | undefined;
  /** The declared locales that the primary's image is known to lack. */
  readonly lackingLocales: readonly string[];
}

/** Stands for a cluster that is yet to be made. */
export const nothingExists: Existing = {
  roles: new Map(),
  databases: new Map(),
  contents: new Map(),
  holdings: [],
  extensions: new Map(),
  available: undefined,
  offers: undefined,
  lackingLocales: [],
};

const rolesSql = `
  select rolname as name, rolcanlogin as login, rolcreatedb as "createDatabase", rolreplication as replication,
         rolconnlimit as "connectionLimit", rolinherit as inherit, rolsuper as superuser, rolcreaterole as "createRole",
         rolbypassrls as "bypassRls", rolpassword is not null as "hasPassword",
         ${hasCertificateSql} as "hasCertificate",
         (select coalesce(json_agg(json_build_object('group', pg_get_userbyid(roleid), 'grantor', pg_get_userbyid(grantor),
                                                     'options', array_remove(array[case when inherit_option then 'inherit' end,
                                                                                   case when set_option then 'set' end,
                                                                                   case when admin_option then 'admin' end], null))), '[]')
            from pg_auth_members where member = r.oid) as memberships,
         coalesce((select setconfig from pg_db_role_setting where setrole = r.oid and setdatabase = 0), '{}') as settings
    from pg_authid r order by rolname`;

const databasesSql = `
  select datname as name, pg_get_userbyid(datdba) as owner, datallowconn as "allowsConnections",
         datconnlimit = -2 as "isInvalid", ${localeSql} as locale,
         datname in (select database from pg_replication_slots where active union select database from pg_prepared_xacts)
           is true or oid in (select subdbid from pg_subscription) as "isBusy",
         array(select distinct privilege_type from aclexplode(acl) where grantee = 0 order by 1) as "publicRights",
         array(select pg_get_userbyid(grantee)::text from aclexplode(acl)
                where grantee <> 0 and privilege_type = 'CONNECT') as connecting
    from pg_database, coalesce(datacl, acldefault('d', datdba)) acl`;

/** @throws Error when a query fails: what could not be read never counts as absent */
export async function readExisting(declared: Catalog, query: Query): Promise<Existing> {
  const byName = <T extends { name: string }>(rows: readonly T[]) => new Map(rows.map((row) => [row.name, row]));
  const roles = byName(await query<ExistingRole>(rolesSql));
  const databases = byName(await query<ExistingDatabase>(databasesSql));
  const available = await query<{ name: string }>('select name from pg_available_extensions');
  const holdings = await query<Holding>(holdingsSql);
  const isDetailed = declared.databases.some(({ extensions }) => extensions.some((one) => typeof one !== 'string'));
  const offers = isDetailed ? await query<Offer>(offersSql) : undefined;
  const lackingLocales = await readLackingLocales(declared, query);
  const open = [...databases.values()].filter(({ allowsConnections, isInvalid }) => allowsConnections && !isInvalid);
  const read = readDatabases(declared);
  const contents = new Map<string, Contents>();
  const extensions = new Map<string, InstalledExtension[]>();
  await inEachDatabase(
    open.map(({ name }) => name),
    async (database) => {
      const wanted = declared.databases.filter(({ name }) => name === database).flatMap(extensionsOf);
      if (wanted.length > 0) extensions.set(database, await readInstalled(database, wanted, query));
      if (!read.includes(database)) return;
      const values = [readGroup(database), writeGroup(database)];
      const [row] = await query<Contents>(contentsSql, { database, values });
      if (row !== undefined) contents.set(database, row);
    },
  );
  return {
    roles,
    databases,
    contents,
    holdings,
    extensions,
    available: available.map(({ name }) => name),
    offers,
    lackingLocales,
  };
}

/** Whether a deploy has taken `database` over. */
export function isAdopted({ connecting }: ExistingDatabase): boolean {
  return connecting.includes(connectGroup);
}
