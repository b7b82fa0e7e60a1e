/** What the groups behind `readOnly` and `readWrite` lack in their databases, and hold in others. Pure. */
import { readDatabases, readGroup, writeGroup, writtenDatabases, type Catalog } from '../../cluster/catalog.js';
import { groupsOf } from '../../cluster/settings/catalog.js';
import type { Existing } from './existing.js';

export type SharingChange =
  /** Its read group gets what exists, and what `creators` will create. */
  | { readonly kind: 'share-tables'; readonly database: string; readonly creators: readonly string[] }
  /** The same for its write group. */
  | { readonly kind: 'share-rows'; readonly database: string; readonly creators: readonly string[] }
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
      contents?.unreadable === 0 &&
      creators.every((role) => contents.covered.includes(role)) &&
      existing.databases.get(database)?.connecting.includes(readGroup(database)) === true;
    // a superuser's next table may be an extension's, whose rows say what to run as the superuser
    const ordinary = creators.filter((role) => !staysSuperuser(role, declared, existing));
    const isWritten = contents?.unwritable === 0 && ordinary.every((role) => contents.coveredForWrites.includes(role));
    return [
      ...(isRead ? [] : [{ kind: 'share-tables', database, creators } as const]),
      ...(isWritten || !written.includes(database)
        ? []
        : [{ kind: 'share-rows', database, creators: ordinary } as const]),
    ];
  });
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
