/** The declared roles and databases, and how they travel through Terraform to their hook and to the review. Pure. */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { longestName, type CatalogSettings } from './settings/catalog.js';

const names = z.array(z.string()).readonly();

const role = z.object({
  name: z.string(),
  login: z.boolean(),
  clientCertificate: z.literal(true).optional(),
  createDatabase: z.boolean(),
  replication: z.boolean(),
  /** -1 for none, as in PostgreSQL. */
  connectionLimit: z.int(),
  memberOf: names,
  readOnly: names,
  /** Names in small letters, and values. */
  settings: z.array(z.tuple([z.string(), z.string()])).readonly(),
});

const database = z.object({ name: z.string(), owner: z.string(), extensions: names });

export const catalogSchema = z.object({
  roles: z.array(role).readonly(),
  databases: z.array(database).readonly(),
  /** The databases to drop. */
  drop: names,
});

export type DeclaredRole = z.infer<typeof role>;
export type DeclaredDatabase = z.infer<typeof database>;

/** Sorted by name, so that the order in the code is no change. */
export type Catalog = z.infer<typeof catalogSchema>;

/** Undefined if the settings declare nothing. */
export function catalogOf({ roles = {}, databases = {}, dropDatabases }: CatalogSettings): Catalog | undefined {
  const declared: Catalog = {
    roles: sortedEntries(roles).map(([name, given]) => ({
      name,
      login: given.login ?? true,
      ...(given.clientCertificate === true && { clientCertificate: true as const }),
      createDatabase: given.createDatabase ?? false,
      replication: given.replication ?? false,
      connectionLimit: given.connectionLimit ?? -1,
      memberOf: sorted(given.memberOf),
      readOnly: sorted(given.readOnly),
      settings: sortedEntries(
        Object.fromEntries(Object.entries(given.settings ?? {}).map(([key, value]) => [key.toLowerCase(), value])),
      ),
    })),
    databases: sortedEntries(databases).map(([name, { owner, extensions }]) => ({
      name,
      owner,
      extensions: sorted(extensions),
    })),
    drop: sorted(dropDatabases),
  };
  return declared.roles.length + declared.databases.length + declared.drop.length === 0 ? undefined : declared;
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

/** @throws Error when `text` is not from encodeCatalog() */
export function decodeCatalog(text: string): Catalog {
  return catalogSchema.parse(JSON.parse(text));
}

/** The group that may connect to every declared database. Its members are the roles with `replication`. */
export const connectGroup = 'pgraft_connect';

/** The group that may read `database`. Its members are the roles that have it in `readOnly`. */
export function readGroup(database: string): string {
  const name = `pgraft_read_${database}`;
  // a name of the greatest length is always a hash, so no two databases share a group
  if (Buffer.byteLength(name) < longestName) return name;
  return `pgraft_read_${createHash('sha256').update(database).digest('hex')}`.slice(0, longestName);
}

/** The databases that some role has in `readOnly`. `app` may be among them. */
export function readDatabases({ roles }: Catalog): string[] {
  return sorted(roles.flatMap(({ readOnly }) => readOnly));
}

/** A name in a message: in quotes, unless SQL takes it without. */
export function shownName(name: string): string {
  return /^[a-z_][a-z0-9_]*$/.test(name) ? name : JSON.stringify(name);
}
