/** A role that is removed from the code loses its login, and nothing else, so that declaring it again undoes that. Pure. */
import type { Catalog } from '../../cluster/catalog.js';
import type { Change, RoleChange } from './changes.js';
import type { Existing } from './existing.js';

/** What a deploy brings the cluster to. */
export interface Wanted extends Catalog {
  /** The roles that this cluster's previous deploy declared, and this one does not. @default - there are none */
  readonly removed?: readonly string[];
}

export const nothingDeclared: Catalog = { roles: [], databases: [], drop: [] };

/** Those of the `former` roles that are no longer declared, sorted. */
export function removedRoles(former: readonly string[], { roles }: Catalog = nothingDeclared): string[] {
  return [...new Set(former)].filter((name) => !roles.some((role) => role.name === name)).sort();
}

export function lockOuts({ removed = [] }: Wanted, { roles }: Existing): RoleChange[] {
  return removed
    .filter((role) => roles.get(role)?.login === true)
    .map((role) => ({ kind: 'alter-role', role, from: { login: true }, to: { login: false }, isRemoved: true }));
}

export function isLockOut(change: Change): boolean {
  return change.kind === 'alter-role' && change.isRemoved === true;
}
