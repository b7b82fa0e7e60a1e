/** Finds a `createDatabase` that does nothing: PostgreSQL asks it of the role that a session works as. Pure. */
import { shownName, type Catalog } from '../../cluster/catalog.js';
import { groupsOf } from '../../cluster/settings/catalog.js';
import type { Change } from './changes.js';
import type { Existing } from './existing.js';
import { directGroups } from './sharing.js';

export interface IdleField {
  readonly words: string;
  /** `changes` bring it about. */
  readonly isNew: boolean;
}

export function idleCreateDatabase(declared: Catalog, existing: Existing, changes: readonly Change[]): IdleField[] {
  const direct = directGroups(declared, existing);
  return declared.roles.flatMap(({ name, login, createDatabase, settings }) => {
    const actor = new Map(settings).get('role');
    if (!login || !createDatabase || actor === undefined || !groupsOf(name, direct).has(actor)) return [];
    const own = declared.roles.find((role) => role.name === actor);
    if ((own ?? existing.roles.get(actor))?.createDatabase === true) return [];
    const fix = own === undefined ? 'run SET ROLE NONE before CREATE DATABASE' : `declare it for ${shownName(actor)}`;
    const isCause = (change: Change) =>
      change.kind === 'set'
        ? change.role === name && change.name === 'role'
        : change.kind === 'alter-role' && [name, actor].includes(change.role) && 'createDatabase' in change.to;
    return {
      words: `createDatabase does nothing for ${shownName(name)}, whose sessions work as ${shownName(actor)}; ${fix}`,
      isNew: changes.some(isCause),
    };
  });
}
