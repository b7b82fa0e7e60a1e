/** The declared roles and databases, and how they travel through Terraform to their hook and to the review. Pure. */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { normalized } from './address-ranges.js';
import { longestName, type CatalogSettings } from './settings/catalog.js';
import { readPostgresSettings, settingName } from './settings/postgres.js';

const names = z.array(z.string()).readonly();

const role = z.object({
  name: z.string(),
  login: z.boolean(),
  clientCertificate: z.literal(true).optional(),
  allowFrom: names.optional(),
  createDatabase: z.boolean(),
  createRole: z.literal(true).optional(),
  replication: z.boolean(),
  inherit: z.literal(false).optional(),
  bypassRls: z.literal(true).optional(),
  /** -1 for none, as in PostgreSQL. */
  connectionLimit: z.int(),
  memberOf: names,
  readOnly: names,
  readWrite: names.optional(),
  /** Names in small letters, and values. */
  settings: z.array(z.tuple([z.string(), z.string()])).readonly(),
});

const extension = z.object({ name: z.string(), schema: z.string().optional(), version: z.string().optional() });

const database = z.object({
  name: z.string(),
  owner: z.string(),
  locale: z.string().optional(),
  /** One without a schema and a version is its name, as in the triggers of earlier versions. See extensionsOf(). */
  extensions: z.array(z.union([z.string(), extension])).readonly(),
});

export const catalogSchema = z.object({
  roles: z.array(role).readonly(),
  databases: z.array(database).readonly(),
  /** The databases to drop. */
  drop: names,
  /** For the roles without a list of their own. @default - anywhere */
  allowFrom: names.optional(),
});

export type DeclaredRole = z.infer<typeof role>;
export type DeclaredDatabase = z.infer<typeof database>;
export type DeclaredExtension = z.infer<typeof extension>;

/** Sorted by name, so that the order in the code is no change. */
export type Catalog = z.infer<typeof catalogSchema>;

/** Undefined if the settings declare nothing. */
export function catalogOf({
  roles = {},
  databases = {},
  dropDatabases,
  allowFrom,
}: CatalogSettings): Catalog | undefined {
  const declared: Catalog = {
    roles: sortedEntries(roles).map(([name, { loginFor, ...given }]) =>
      loginFor === undefined
        ? roleOf(name, given)
        : roleOf(name, { ...secondLoginOf(loginFor, roles[loginFor]), login: given.login }),
    ),
    databases: sortedEntries(databases).map(([name, { owner, locale, extensions }]) => ({
      name,
      owner,
      ...(locale !== undefined && { locale }),
      extensions: entriesOf(extensions),
    })),
    drop: sorted(dropDatabases),
    ...(allowFrom && { allowFrom: normalized(allowFrom) }),
  };
  if (allowFrom !== undefined) return declared;
  return declared.roles.length + declared.databases.length + declared.drop.length === 0 ? undefined : declared;
}

type GivenRole = NonNullable<CatalogSettings['roles']>[string];

function roleOf(name: string, given: GivenRole): DeclaredRole {
  const readWrite = sorted(given.readWrite);
  return {
    name,
    login: given.login ?? true,
    ...(given.clientCertificate === true && { clientCertificate: true as const }),
    ...(given.allowFrom && { allowFrom: normalized(given.allowFrom) }),
    createDatabase: given.createDatabase ?? false,
    ...(given.createRole === true && { createRole: true as const }),
    replication: given.replication ?? false,
    ...(given.inherit === false && { inherit: false as const }),
    ...(given.bypassRls === true && { bypassRls: true as const }),
    connectionLimit: given.connectionLimit ?? -1,
    memberOf: sorted(given.memberOf),
    readOnly: sorted(given.readOnly),
    ...(readWrite.length > 0 && { readWrite }),
    settings: sortedEntries(readPostgresSettings(given.settings ?? {})),
  };
}

/**
 * PostgreSQL passes rights on to a member, but no attribute and no setting. With the setting `role`, what the member
 * creates belongs to `first`, or to the role that `first` itself works as.
 */
function secondLoginOf(first: string, given: GivenRole = {}): GivenRole {
  const settings = Object.entries(given.settings ?? {}).filter(
    ([name, value]) => settingName(name) !== 'role' || value !== 'none',
  );
  return {
    ...given,
    memberOf: [first],
    // PostgreSQL checks the right to connect before it applies the setting `role`
    inherit: true,
    readOnly: [],
    readWrite: [],
    settings: { role: first, ...Object.fromEntries(settings) },
  };
}

function entriesOf(extensions: DeclaredDatabase['extensions'] = []): DeclaredDatabase['extensions'] {
  const byName = Object.fromEntries(extensions.map((one) => [typeof one === 'string' ? one : one.name, one]));
  return sortedEntries(byName).map(([, one]) => one);
}

export function extensionsOf({ extensions }: DeclaredDatabase): DeclaredExtension[] {
  return extensions.map((one) => (typeof one === 'string' ? { name: one } : one));
}

function sorted(list: readonly string[] = []): string[] {
  return [...new Set(list)].sort();
}

function sortedEntries<T>(object: Readonly<Record<string, T>>): [string, T][] {
  return Object.entries(object).sort(([one], [other]) => (one < other ? -1 : 1));
}

/** JSON that Terraform leaves as it is: it would expand templates, and normalize Unicode. */
export function inertJson(value: unknown): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replaceAll(/[$%#&]|[^ -~]/g, escaped);
}

/** The trigger `declared` of the hook Catalog. */
export function encodeCatalog(declared: Catalog): string {
  return inertJson(declared);
}

/** The triggers that the declaration gives the hook Catalog. `partitions` has it run once in a cluster of 0.4.0. */
export function catalogTriggers(declared: Catalog): { readonly declared: string; readonly partitions?: string } {
  return { declared: encodeCatalog(declared), ...(readDatabases(declared).length > 0 && { partitions: 'closed' }) };
}

/** @throws Error when `text` is not from encodeCatalog() */
export function decodeCatalog(text: string): Catalog {
  return catalogSchema.parse(JSON.parse(text));
}

/** The group that may connect to every declared database. Its members are the roles with `replication`. */
export const connectGroup = 'pgraft_connect';

/** The group that may read `database`. Its members are the roles that have it in `readOnly` or `readWrite`. */
export function readGroup(database: string): string {
  return groupName('pgraft_read_', database);
}

/** The group that may change the rows of `database`. Its members are the roles that have it in `readWrite`. */
export function writeGroup(database: string): string {
  return groupName('pgraft_write_', database);
}

/**
 * A group for the undeclared roles that could connect to `database` before it was adopted.
 *
 * @param isTaken a database that has had this name before may still have its group
 */
export function newKeptGroup(database: string, isTaken: (group: string) => boolean): string {
  for (let number = 1; ; number++) {
    const group = groupName(`pgraft_kept${number === 1 ? '' : number}_`, database);
    if (!isTaken(group)) return group;
  }
}

export function isKeptGroup(role: string): boolean {
  return /^pgraft_kept\d*_/.test(role);
}

/** Whether members may SET ROLE to `group`. A group through which we give rights must own nothing. */
export function maySetRole(group: string): boolean {
  return group !== connectGroup && !isKeptGroup(group) && !/^pgraft_(read|write)_/.test(group);
}

function groupName(prefix: string, database: string): string {
  const name = `${prefix}${database}`;
  // a name of the greatest length is always a hash, so no two databases share a group
  if (Buffer.byteLength(name) < longestName) return name;
  return `${prefix}${createHash('sha256').update(database).digest('hex')}`.slice(0, longestName);
}

/** The databases that some role has in `readOnly` or `readWrite`. `app` may be among them. */
export function readDatabases({ roles }: Catalog): string[] {
  return sorted(roles.flatMap(({ readOnly, readWrite = [] }) => [...readOnly, ...readWrite]));
}

/** The databases that some role has in `readWrite`. */
export function writtenDatabases({ roles }: Catalog): string[] {
  return sorted(roles.flatMap(({ readWrite = [] }) => readWrite));
}

/** A name in a message: in quotes, unless SQL takes it without. */
export function shownName(name: string): string {
  return /^[a-z_][a-z0-9_]*$/.test(name) ? name : JSON.stringify(name);
}
