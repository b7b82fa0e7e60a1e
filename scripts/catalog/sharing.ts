/** What the groups behind `readOnly` and `readWrite` lack in their databases, and hold in others. Pure. */
import { readDatabases, readGroup, writeGroup, writtenDatabases, type Catalog } from '../../cluster/catalog.js';
import { groupsOf } from '../../cluster/settings/catalog.js';
import type { Existing, Lacking } from './existing.js';

interface Sharing {
  readonly database: string;
  readonly creators: readonly string[];
  /** What the group gets although it is not new, and so may have lost by a REVOKE. @default - nothing */
  readonly regranted?: Lacking;
}

export type SharingChange =
  /** Its read group gets what exists, and what `creators` will create. */
  | (Sharing & { readonly kind: 'share-tables' })
  /** The same for its write group. */
  | (Sharing & { readonly kind: 'share-rows' })
  /** Its groups lose their rights on the `open` partitions of tables with row security, and get none on future ones. */
  | {
      readonly kind: 'close-partitions';
      readonly database: string;
      readonly open: Lacking;
      /** The present members of its read group, and of its write group. */
      readonly readers: readonly string[];
      readonly writers: readonly string[];
    }
  /** `group` is named after another database, of which this one is a copy or has had the name. */
  | { readonly kind: 'unshare'; readonly database: string; readonly group: string; readonly isOpen: boolean };

/** The read and write groups that the declaration uses. */
export function sharingGroups(declared: Catalog): string[] {
  return [...readDatabases(declared).map(readGroup), ...writtenDatabases(declared).map(writeGroup)];
}

export function sharingChanges(declared: Catalog, existing: Existing): SharingChange[] {
  const written = writtenDatabases(declared);
  return readDatabases(declared).flatMap((database) => {
    const contents = existing.contents.get(database);
    const creators = creatorsIn(database, declared, existing);
    const isRead =
      contents?.unreadable.number === 0 &&
      creators.every((role) => contents.covered.includes(role)) &&
      existing.databases.get(database)?.connecting.includes(readGroup(database)) === true;
    // a superuser's next table may be an extension's, whose rows say what to run as the superuser
    const ordinary = creators.filter((role) => !staysSuperuser(role, declared, existing));
    const isWritten =
      contents?.unwritable.number === 0 && ordinary.every((role) => contents.coveredForWrites.includes(role));
    const regranting = (group: string, regranted: Lacking | undefined) =>
      regranted !== undefined && regranted.number > 0 && existing.roles.has(group) && { regranted };
    const reads = { database, creators, ...regranting(readGroup(database), contents?.unreadable) };
    const writes = { database, creators: ordinary, ...regranting(writeGroup(database), contents?.unwritable) };
    return [
      ...(isRead ? [] : [{ kind: 'share-tables', ...reads } as const]),
      ...(isWritten || !written.includes(database) ? [] : [{ kind: 'share-rows', ...writes } as const]),
    ];
  });
}

/** A database whose contents are not known gets the event trigger with its readers' first rights. */
export function closingChanges(declared: Catalog, { contents, roles }: Existing): SharingChange[] {
  const membersOf = (group: string) =>
    [...roles.values()]
      .filter(({ memberships }) => memberships.some((one) => one.group === group))
      .map(({ name }) => name);
  return readDatabases(declared).flatMap((database) => {
    const { openPartitions: open = { number: 0, first: [] }, lacksPartitionTrigger = false } =
      contents.get(database) ?? {};
    if (open.number === 0 && !lacksPartitionTrigger) return [];
    const [readers, writers] = [membersOf(readGroup(database)), membersOf(writeGroup(database))];
    return { kind: 'close-partitions', database, open, readers, writers } as const;
  });
}

/** Whether `change` gives a group that is not new the future objects of the database's owner, which a REVOKE has taken. */
export function regrantsFuture(change: SharingChange, { roles, databases, contents }: Existing): boolean {
  if (change.kind !== 'share-tables' && change.kind !== 'share-rows') return false;
  const { database, creators } = change;
  const [present, inside] = [databases.get(database), contents.get(database)];
  // the right to connect is given last, so without it the database was never shared
  if (present === undefined || inside === undefined || !present.connecting.includes(readGroup(database))) return false;
  const isRead = change.kind === 'share-tables';
  const covered = isRead ? inside.covered : inside.coveredForWrites;
  const hasGroup = roles.has(isRead ? readGroup(database) : writeGroup(database));
  return hasGroup && creators.includes(present.owner) && !covered.includes(present.owner);
}

/** Default privileges are by creator, so they are set for each role that is known to create objects in `database`. */
function creatorsIn(database: string, declared: Catalog, existing: Existing): string[] {
  const owner =
    declared.databases.find(({ name }) => name === database)?.owner ?? existing.databases.get(database)?.owner ?? 'app';
  const direct = directGroups(declared, existing);
  const members = [...direct.keys()].filter((role) => groupsOf(role, direct).has(owner));
  const owners = existing.contents.get(database)?.owners.filter((role) => !role.startsWith('pg_')) ?? [];
  return [...new Set([owner, 'postgres', ...members, ...owners])];
}

/** The `memberOf` of each declared role, and the present groups of each other one. */
export function directGroups(declared: Catalog, existing: Existing): Map<string, readonly string[]> {
  return new Map<string, readonly string[]>([
    ...[...existing.roles.values()].map(
      ({ name, memberships }) => [name, memberships.map(({ group }) => group)] as const,
    ),
    ...declared.roles.map(({ name, memberOf }) => [name, memberOf] as const),
  ]);
}

function staysSuperuser(role: string, declared: Catalog, { roles }: Existing): boolean {
  if (declared.roles.some(({ name }) => name === role)) return false;
  return role === 'postgres' || roles.get(role)?.superuser === true;
}

/** Where neither the group nor the database is declared, their lines were deleted, which takes nothing away. */
export function unsharingChanges(declared: Catalog, { holdings, databases }: Existing): SharingChange[] {
  const used = new Set(sharingGroups(declared));
  const managed = new Set([...declared.databases.map(({ name }) => name), ...readDatabases(declared)]);
  return holdings
    .filter(({ group, database }) => group !== readGroup(database) && group !== writeGroup(database))
    .filter(({ group, database }) => used.has(group) || managed.has(database))
    .map(({ group, database }) => {
      const isOpen = databases.get(database)?.allowsConnections === true;
      return { kind: 'unshare', database, group, isOpen };
    });
}
