/** What a deploy changes so that the roles and databases are as declared. The hook and the review share it. Pure. */
import {
  connectGroup,
  isKeptGroup,
  maySetRole,
  newKeptGroup,
  readDatabases,
  readGroup,
  shownName,
  writeGroup,
  type Catalog,
  type DeclaredDatabase,
  type DeclaredRole,
} from '../../cluster/catalog.js';
import { groupsOf, isClusterRole } from '../../cluster/settings/catalog.js';
import { keptFromCreators, passedOn, revocationRank } from './created-roles.js';
import { databasesToDrop, dropObstacles } from './drops.js';
import { isAdopted, type Attributes, type Existing, type ExistingRole, type Membership } from './existing.js';
import { extensionChanges, extensionObstacles, type ExtensionChange } from './extension-changes.js';
import { localeObstacles } from './locales.js';
import { lockOuts, type Wanted } from './removed-roles.js';
import { isSameValue } from './setting-values.js';
import {
  closingChanges,
  directGroups,
  sharingChanges,
  sharingGroups,
  unsharingChanges,
  type SharingChange,
} from './sharing.js';

/** The database that `group` is about, if it is one of the cluster's: it gives one of these rights there. */
export interface GroupRight {
  readonly group: string;
  readonly reads?: string;
  readonly writes?: string;
  readonly enters?: string;
}

interface SettingChange {
  readonly role: string;
  readonly name: string;
  /** All declared settings, if they replace the present ones at once. */
  readonly rewrite?: DeclaredRole['settings'];
}

export type RoleChange =
  /** One of the cluster's own groups, through which `readOnly`, `readWrite` and `replication` give their rights. */
  | { readonly kind: 'create-group'; readonly role: string }
  /** With a password, if it may log in. */
  | { readonly kind: 'create-role'; readonly role: string; readonly attributes: Attributes }
  /** Only the attributes that differ. */
  | {
      readonly kind: 'alter-role';
      readonly role: string;
      readonly from: Partial<Attributes>;
      readonly to: Partial<Attributes>;
      /** It loses its login because it is no longer declared. */
      readonly isRemoved?: true;
    }
  /** The role exists, and has no password. */
  | { readonly kind: 'set-password'; readonly role: string }
  /** The role gets a new certificate in place of its password, or the reverse. */
  | { readonly kind: 'change-login'; readonly role: string; readonly to: 'certificate' | 'password' }
  /** It may not log in, and a password that has leaked must not come back with the next login. */
  | { readonly kind: 'remove-password'; readonly role: string }
  | (GroupRight & { readonly kind: 'grant'; readonly role: string; readonly inherit: boolean })
  /** The membership stays. Each grant has its own option INHERIT, which the role's attribute does not change. */
  | {
      readonly kind: 'change-inherit';
      readonly role: string;
      readonly group: string;
      readonly grantor: string;
      readonly inherit: boolean;
    }
  | (GroupRight & { readonly kind: 'revoke'; readonly role: string; readonly grantor: string })
  | (SettingChange & { readonly kind: 'set'; readonly from?: string; readonly to: string })
  | (SettingChange & { readonly kind: 'reset'; readonly from: string });

export type DatabaseChange =
  | { readonly kind: 'create-database'; readonly database: string; readonly owner: string; readonly locale?: string }
  /** Its read and write groups go with it, and the groups `kept`. */
  | { readonly kind: 'drop-database'; readonly database: string; readonly kept?: readonly string[] }
  | { readonly kind: 'change-owner'; readonly database: string; readonly from: string; readonly to: string }
  /** PUBLIC loses its rights. The undeclared roles `keeping` get `rights` through the new `keptGroup`, so that none is locked out. */
  | {
      readonly kind: 'restrict-database';
      readonly database: string;
      readonly rights: readonly string[];
      readonly keeping: readonly string[];
      readonly keptGroup: string;
      /** No deploy has managed it before. */
      readonly adopts: boolean;
    }
  | ExtensionChange
  | SharingChange;

export type Change = RoleChange | DatabaseChange;

/** In the order in which they are applied; empty if all is as declared. */
export function changesOf(declared: Wanted, existing: Existing): Change[] {
  const needsConnect = declared.databases.length > 0 || declared.roles.some(({ replication }) => replication);
  const groups = [...(needsConnect ? [connectGroup] : []), ...sharingGroups(declared)];
  const rights = groupRights(declared, existing);
  const isKept = keptFromCreators(declared, existing);
  const heldBy = (role: string) => existing.roles.get(role)?.memberships.filter((one) => !isKept(role, one)) ?? [];
  const memberships = declared.roles.flatMap((role) => membershipChanges(role, heldBy(role.name), rights, declared));
  const rank = ({ role, group, grantor }: RoleChange & { kind: 'revoke' }) =>
    revocationRank(heldBy(role).find((one) => one.group === group && one.grantor === grantor));
  return [
    ...unsharingChanges(declared, existing),
    ...closingChanges(declared, existing),
    ...lockOuts(declared, existing),
    ...groups.filter((role) => !existing.roles.has(role)).map((role) => ({ kind: 'create-group', role }) as const),
    ...declared.roles.flatMap((role) => attributeChanges(role, existing.roles.get(role.name))),
    // revocations first: two roles may swap their membership
    ...memberships.filter((change) => change.kind === 'revoke').sort((one, other) => rank(one) - rank(other)),
    ...formerMembers(declared, existing),
    ...memberships.filter(({ kind }) => kind !== 'revoke'),
    ...declared.roles.flatMap((role) => settingChanges(role, existing.roles.get(role.name))),
    ...declared.databases.flatMap((database) => databaseChanges(database, declared, existing)),
    ...sharingChanges(declared, existing),
    ...databasesToDrop(declared, existing).map((database) => {
      const kept = existing.databases.get(database)?.connecting.filter(isKeptGroup) ?? [];
      return { kind: 'drop-database', database, ...(kept.length > 0 && { kept }) } as const;
    }),
  ];
}

/**
 * Why a deploy would fail, each with its fix. It then changes no role and no database.
 *
 * @param isProtected protectData is declared, or still holds the volumes
 */
export function obstaclesOf(declared: Catalog, existing: Existing, isProtected = true): string[] {
  const { databases } = existing;
  const invalid = declared.databases
    .filter(({ name }) => databases.get(name)?.isInvalid === true)
    .map(({ name }) => `database ${shownName(name)} is half dropped; finish that with DROP DATABASE`);
  const isAppGone = databases.size > 0 && !databases.has('app') && readDatabases(declared).includes('app');
  return [
    ...dropObstacles(declared, existing, isProtected),
    ...passedOn(declared, existing),
    ...circles(declared, existing),
    ...declared.databases.flatMap((database) => extensionObstacles(database, existing)),
    ...declared.databases.flatMap((one) =>
      localeObstacles(one, databases.get(one.name)?.locale, existing.lackingLocales),
    ),
    ...invalid,
    ...(isAppGone ? ['database app was dropped; remove it from readOnly and readWrite'] : []),
  ];
}

/** The settings refuse a circle of declared roles, but not one through `app` or a predefined role. */
function circles(declared: Catalog, existing: Existing): string[] {
  const direct = directGroups(declared, existing);
  return declared.roles
    .filter(({ name }) => groupsOf(name, direct).has(name))
    .map(
      ({ name }) =>
        `role ${shownName(name)} would be a member of itself, through a membership that was granted by hand; revoke that one, or change its memberOf`,
    );
}

/** A role whose line was deleted had its right on an earlier database of that name, not on the one that is created. */
function formerMembers(declared: Catalog, { roles, databases }: Existing): RoleChange[] {
  const rights = declared.databases
    .filter(({ name }) => !databases.has(name))
    .flatMap(({ name }) => sharedRights(name));
  return [...roles.values()]
    .filter(({ name }) => !declared.roles.some((role) => role.name === name))
    .flatMap(({ name: role, memberships }) =>
      memberships.flatMap(({ group, grantor }) =>
        rights
          .filter((right) => right.group === group)
          .map((right) => ({ kind: 'revoke', role, grantor, ...right }) as const),
      ),
    );
}

function sharedRights(database: string): GroupRight[] {
  return [
    { group: readGroup(database), reads: database },
    { group: writeGroup(database), writes: database },
  ];
}

function attributeChanges(declared: DeclaredRole, existing: ExistingRole | undefined): RoleChange[] {
  const {
    name: role,
    login,
    createDatabase,
    replication,
    connectionLimit,
    inherit = true,
    createRole = false,
    bypassRls = false,
  } = declared;
  const mighty = { superuser: false, createRole, bypassRls };
  const attributes: Attributes = { login, createDatabase, replication, connectionLimit, inherit, ...mighty };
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
    ...(!login && existing.hasPassword ? [{ kind: 'remove-password', role } as const] : []),
  ];
}

/** By group. */
function groupRights(declared: Catalog, { databases }: Existing): Map<string, GroupRight> {
  const rights = [...readDatabases(declared), ...databases.keys()].flatMap((name): GroupRight[] => [
    ...sharedRights(name),
    ...(databases.get(name)?.connecting ?? []).filter(isKeptGroup).map((group) => ({ group, enters: name })),
  ]);
  return new Map(rights.map((right) => [right.group, right]));
}

function membershipChanges(
  { name: role, memberOf, readOnly, readWrite = [], replication, inherit }: DeclaredRole,
  present: readonly Membership[],
  rights: ReadonlyMap<string, GroupRight>,
  declared: Catalog,
): RoleChange[] {
  const wanted = [
    ...memberOf,
    ...[...new Set([...readOnly, ...readWrite])].map(readGroup),
    ...readWrite.map(writeGroup),
    ...(replication ? [connectGroup] : []),
  ];
  const kept = present
    // a declared grantor loses its admin option, so the superuser grants again
    .filter(({ grantor }) => !declared.roles.some(({ name }) => name === grantor))
    .filter(
      ({ group, options }) =>
        !options.includes('admin') && options.includes('set') === maySetRole(group) && wanted.includes(group),
    );
  // nobody can SET ROLE to the groups of readOnly, readWrite and replication, so their rights are always inherited
  const inherits = (group: string) => inherit !== false || !maySetRole(group);
  const about = (group: string) => ({ role, group, ...rights.get(group) });
  return [
    ...present
      .filter((membership) => !kept.includes(membership))
      .map(({ group, grantor }) => ({ kind: 'revoke', ...about(group), grantor }) as const),
    ...kept
      .filter(({ group, options }) => options.includes('inherit') !== inherits(group))
      .map(
        ({ group, grantor }) => ({ kind: 'change-inherit', role, group, grantor, inherit: inherits(group) }) as const,
      ),
    ...wanted
      .filter((group) => !kept.some((membership) => membership.group === group))
      .map((group) => ({ kind: 'grant', ...about(group), inherit: inherits(group) }) as const),
  ];
}

/** The memberships of a role after `change`, which is one of that role. */
export function membershipsAfter(memberships: readonly Membership[], change: RoleChange): readonly Membership[] {
  const granted = (group: string, grantor: string, inherit: boolean): Membership => ({
    ...{ group, grantor },
    options: [...(inherit ? (['inherit'] as const) : []), ...(maySetRole(group) ? (['set'] as const) : [])],
  });
  if (change.kind === 'grant') return [...memberships, granted(change.group, 'postgres', change.inherit)];
  if (change.kind !== 'revoke' && change.kind !== 'change-inherit') return memberships;
  const others = memberships.filter(({ group, grantor }) => group !== change.group || grantor !== change.grantor);
  return change.kind === 'revoke' ? others : [...others, granted(change.group, change.grantor, change.inherit)];
}

function settingChanges({ name: role, settings }: DeclaredRole, existing: ExistingRole | undefined): RoleChange[] {
  const present = new Map(
    existing?.settings.map((line) => [
      line.slice(0, line.indexOf('=')).toLowerCase(),
      line.slice(line.indexOf('=') + 1),
    ]),
  );
  const wanted = new Map(settings);
  // PostgreSQL finds a custom setting of a role only by the spelling that the session has met first
  const hasCustom = [...present.keys()].some((name) => name.includes('.'));
  const about = (name: string) => ({ role, name, ...(hasCustom && { rewrite: settings }) });
  return [
    ...[...present]
      .filter(([name]) => !wanted.has(name))
      .map(([name, from]) => ({ kind: 'reset', ...about(name), from }) as const),
    ...settings.flatMap(([name, to]) => {
      const from = present.get(name);
      if (from !== undefined && isSameValue(name, from, to)) return [];
      return [{ kind: 'set', ...about(name), to, ...(from !== undefined && { from }) } as const];
    }),
  ];
}

function databaseChanges(wanted: DeclaredDatabase, declared: Wanted, existing: Existing): DatabaseChange[] {
  const { name: database, owner, locale } = wanted;
  const present = existing.databases.get(database);
  const ofExtensions = extensionChanges(wanted, existing);
  if (present === undefined)
    return [{ kind: 'create-database', database, owner, ...(locale !== undefined && { locale }) }, ...ofExtensions];
  const { publicRights: rights, allowsConnections } = present;
  const adopts = !isAdopted(present);
  // nobody has used one that an interrupted deploy left closed
  const keeping = adopts && allowsConnections && rights.length > 0 ? undeclaredLogins(declared, existing) : [];
  const keptGroup = newKeptGroup(database, (group) => existing.roles.has(group));
  const isRestricted = !adopts && allowsConnections && rights.length === 0;
  return [
    ...(present.owner === owner ? [] : [{ kind: 'change-owner', database, from: present.owner, to: owner } as const]),
    ...(isRestricted ? [] : [{ kind: 'restrict-database', database, rights, keeping, keptGroup, adopts } as const]),
    ...ofExtensions,
  ];
}

function undeclaredLogins(declared: Wanted, { roles }: Existing): string[] {
  const names = new Set([...declared.roles.map(({ name }) => name), ...(declared.removed ?? [])]);
  return [...roles.values()]
    .filter(({ name, login, superuser }) => login && !superuser && !names.has(name) && !isClusterRole(name))
    .map(({ name }) => name);
}
