/** What a deploy changes so that the roles and databases are as declared. The hook and the review share it. Pure. */
import {
  connectGroup,
  extensionsOf,
  readDatabases,
  readGroup,
  shownName,
  type Catalog,
  type DeclaredDatabase,
  type DeclaredRole,
} from '../../cluster/catalog.js';
import { groupsOf, isClusterRole } from '../../cluster/settings/catalog.js';
import { databasesToDrop, dropObstacles } from './drops.js';
import { isAdopted, type Attributes, type Existing, type ExistingRole } from './existing.js';
import { isSameValue } from './setting-values.js';

export type RoleChange =
  /** One of the cluster's own groups, through which `readOnly` and `replication` give their rights. */
  | { readonly kind: 'create-group'; readonly role: string }
  /** With a password, if it may log in. */
  | { readonly kind: 'create-role'; readonly role: string; readonly attributes: Attributes }
  /** Only the attributes that differ. */
  | {
      readonly kind: 'alter-role';
      readonly role: string;
      readonly from: Partial<Attributes>;
      readonly to: Partial<Attributes>;
    }
  /** The role exists, and has no password. */
  | { readonly kind: 'set-password'; readonly role: string }
  /** The role gets a new certificate in place of its password, or the reverse. */
  | { readonly kind: 'change-login'; readonly role: string; readonly to: 'certificate' | 'password' }
  /** `reads` is the database, if the group is a read group. */
  | { readonly kind: 'grant'; readonly role: string; readonly group: string; readonly reads?: string }
  | {
      readonly kind: 'revoke';
      readonly role: string;
      readonly group: string;
      readonly grantor: string;
      readonly reads?: string;
    }
  | { readonly kind: 'set'; readonly role: string; readonly name: string; readonly from?: string; readonly to: string }
  | { readonly kind: 'reset'; readonly role: string; readonly name: string; readonly from: string };

export type DatabaseChange =
  | { readonly kind: 'create-database'; readonly database: string; readonly owner: string }
  | { readonly kind: 'drop-database'; readonly database: string }
  | { readonly kind: 'change-owner'; readonly database: string; readonly from: string; readonly to: string }
  /** PUBLIC loses its rights. The undeclared roles `keeping` get `rights` in their own name, so that none is locked out. */
  | {
      readonly kind: 'restrict-database';
      readonly database: string;
      readonly rights: readonly string[];
      readonly keeping: readonly string[];
      /** No deploy has managed it before. */
      readonly adopts: boolean;
    }
  | { readonly kind: 'create-extension'; readonly database: string; readonly extension: string }
  /** Its read group gets what exists, and what `creators` will create. */
  | { readonly kind: 'share-tables'; readonly database: string; readonly creators: readonly string[] };

export type Change = RoleChange | DatabaseChange;

/** In the order in which they are applied; empty if all is as declared. */
export function changesOf(declared: Catalog, existing: Existing): Change[] {
  const read = readDatabases(declared);
  const needsConnect = declared.databases.length > 0 || declared.roles.some(({ replication }) => replication);
  const groups = [...(needsConnect ? [connectGroup] : []), ...read.map(readGroup)];
  const databases = new Map([...read, ...existing.databases.keys()].map((name) => [readGroup(name), name]));
  const memberships = declared.roles.flatMap((role) =>
    membershipChanges(role, existing.roles.get(role.name), databases),
  );
  return [
    ...groups.filter((role) => !existing.roles.has(role)).map((role) => ({ kind: 'create-group', role }) as const),
    ...declared.roles.flatMap((role) => attributeChanges(role, existing.roles.get(role.name))),
    // revocations first: two roles may swap their membership
    ...memberships.filter(({ kind }) => kind === 'revoke'),
    ...memberships.filter(({ kind }) => kind === 'grant'),
    ...declared.roles.flatMap((role) => settingChanges(role, existing.roles.get(role.name))),
    ...declared.databases.flatMap((database) => databaseChanges(database, declared, existing)),
    ...read.flatMap((database) => sharingChanges(database, declared, existing)),
    ...databasesToDrop(declared, existing).map((database) => ({ kind: 'drop-database', database }) as const),
  ];
}

/**
 * Why a deploy would fail, each with its fix. It then changes no role and no database.
 *
 * @param isProtected protectData is declared, or still holds the volumes
 */
export function obstaclesOf(declared: Catalog, existing: Existing, isProtected = true): string[] {
  const { roles, databases, available } = existing;
  const unavailable = declared.databases.flatMap((database) =>
    extensionsOf(database)
      .map(({ name }) => name)
      .filter((extension) => available?.includes(extension) === false)
      .map(
        (extension) =>
          `database ${shownName(database.name)} declares the extension ${shownName(extension)}, which the servers do not have; correct its name, or add its Debian package to packages`,
      ),
  );
  const invalid = declared.databases
    .filter(({ name }) => databases.get(name)?.isInvalid === true)
    .map(({ name }) => `database ${shownName(name)} is half dropped; finish that with DROP DATABASE`);
  const isAppGone = databases.size > 0 && !databases.has('app') && readDatabases(declared).includes('app');
  return [
    ...dropObstacles(declared, existing, isProtected),
    ...passedOn(declared, roles),
    ...unavailable,
    ...invalid,
    ...(isAppGone ? ['database app was dropped; remove it from readOnly'] : []),
  ];
}

/** PostgreSQL revokes no admin option that has been used, and CASCADE would change roles that are not declared. */
function passedOn(declared: Catalog, roles: Existing['roles']): string[] {
  const names = new Set(declared.roles.map(({ name }) => name));
  return [...roles.values()].flatMap(({ name, memberships }) =>
    memberships
      .filter(({ grantor }) => names.has(grantor))
      .map(({ group, grantor }) => {
        const [member, of, by] = [name, group, grantor].map(shownName);
        return `role ${by} would lose its admin option on ${of}, by which ${member} is a member; revoke that membership, and grant it as the superuser`;
      }),
  );
}

function attributeChanges(declared: DeclaredRole, existing: ExistingRole | undefined): RoleChange[] {
  const { name: role, login, createDatabase, replication, connectionLimit } = declared;
  const fixed = { inherit: true, superuser: false, createRole: false, bypassRls: false };
  const attributes: Attributes = { login, createDatabase, replication, connectionLimit, ...fixed };
  if (existing === undefined) return [{ kind: 'create-role', role, attributes }];
  const keys = (Object.keys(attributes) as (keyof Attributes)[]).filter((key) => attributes[key] !== existing[key]);
  const differing = (all: Attributes) => Object.fromEntries(keys.map((key) => [key, all[key]]));
  return [
    ...(keys.length > 0
      ? [{ kind: 'alter-role', role, from: differing(existing), to: differing(attributes) } as const]
      : []),
    ...(login && existing.hasPassword && (existing.hasCertificate ?? false) !== (declared.clientCertificate ?? false)
      ? [{ kind: 'change-login', role, to: declared.clientCertificate ? 'certificate' : 'password' } as const]
      : []),
    ...(login && !existing.hasPassword ? [{ kind: 'set-password', role } as const] : []),
  ];
}

/** @param databases by their read groups */
function membershipChanges(
  { name: role, memberOf, readOnly, replication }: DeclaredRole,
  existing: ExistingRole | undefined,
  databases: ReadonlyMap<string, string>,
): RoleChange[] {
  const wanted = [...memberOf, ...readOnly.map(readGroup), ...(replication ? [connectGroup] : [])];
  const present = existing?.memberships ?? [];
  const kept = present.filter(({ group, isPlain }) => isPlain && wanted.includes(group));
  const about = (group: string) => {
    const reads = databases.get(group);
    return { role, group, ...(reads !== undefined && { reads }) };
  };
  return [
    ...present
      .filter((membership) => !kept.includes(membership))
      .map(({ group, grantor }) => ({ kind: 'revoke', ...about(group), grantor }) as const),
    ...wanted
      .filter((group) => !kept.some((membership) => membership.group === group))
      .map((group) => ({ kind: 'grant', ...about(group) }) as const),
  ];
}

function settingChanges({ name: role, settings }: DeclaredRole, existing: ExistingRole | undefined): RoleChange[] {
  const present = new Map(
    existing?.settings.map((line) => [
      line.slice(0, line.indexOf('=')).toLowerCase(),
      line.slice(line.indexOf('=') + 1),
    ]),
  );
  const wanted = new Map(settings);
  return [
    ...[...present]
      .filter(([name]) => !wanted.has(name))
      .map(([name, from]) => ({ kind: 'reset', role, name, from }) as const),
    ...settings.flatMap(([name, to]) => {
      const from = present.get(name);
      if (from !== undefined && isSameValue(name, from, to)) return [];
      return [{ kind: 'set', role, name, to, ...(from !== undefined && { from }) } as const];
    }),
  ];
}

function databaseChanges(
  { name: database, owner, extensions }: DeclaredDatabase,
  declared: Catalog,
  existing: Existing,
): DatabaseChange[] {
  const present = existing.databases.get(database);
  const creations = extensionsOf({ name: database, owner, extensions })
    .map(({ name }) => name)
    .filter((extension) => existing.contents.get(database)?.extensions.includes(extension) !== true)
    .map((extension) => ({ kind: 'create-extension', database, extension }) as const);
  if (present === undefined) return [{ kind: 'create-database', database, owner }, ...creations];
  const { publicRights: rights, allowsConnections } = present;
  const adopts = !isAdopted(present);
  // nobody has used one that an interrupted deploy left closed
  const keeping = adopts && allowsConnections && rights.length > 0 ? undeclaredLogins(declared, existing) : [];
  const isRestricted = !adopts && allowsConnections && rights.length === 0;
  return [
    ...(present.owner === owner ? [] : [{ kind: 'change-owner', database, from: present.owner, to: owner } as const]),
    ...(isRestricted ? [] : [{ kind: 'restrict-database', database, rights, keeping, adopts } as const]),
    ...creations,
  ];
}

function undeclaredLogins(declared: Catalog, { roles }: Existing): string[] {
  const names = new Set(declared.roles.map(({ name }) => name));
  return [...roles.values()]
    .filter(({ name, login, superuser }) => login && !superuser && !names.has(name) && !isClusterRole(name))
    .map(({ name }) => name);
}

/** Default privileges are by creator, so they are set for each role that is known to create objects in `database`. */
function sharingChanges(database: string, declared: Catalog, existing: Existing): DatabaseChange[] {
  const present = existing.databases.get(database);
  const contents = existing.contents.get(database);
  const owner = declared.databases.find(({ name }) => name === database)?.owner ?? present?.owner ?? 'app';
  const direct = new Map<string, readonly string[]>([
    ...[...existing.roles.values()].map(
      ({ name, memberships }) => [name, memberships.map(({ group }) => group)] as const,
    ),
    ...declared.roles.map(({ name, memberOf }) => [name, memberOf] as const),
  ]);
  const members = [...direct.keys()].filter((role) => groupsOf(role, direct).has(owner));
  const owners = contents?.owners.filter((role) => !role.startsWith('pg_')) ?? [];
  const creators = [...new Set([owner, 'postgres', ...members, ...owners])];
  const isShared =
    contents?.unreadable === 0 &&
    creators.every((role) => contents.covered.includes(role)) &&
    present?.connecting.includes(readGroup(database)) === true;
  return isShared ? [] : [{ kind: 'share-tables', database, creators }];
}
