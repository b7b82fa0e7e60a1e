/** Finds a `createDatabase` or `createRole` that does nothing: PostgreSQL asks it of the role that a session works as. Pure. */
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

const statements = { createDatabase: 'CREATE DATABASE', createRole: 'CREATE ROLE' };

export function idleAttributes(declared: Catalog, existing: Existing, changes: readonly Change[]): IdleField[] {
  return (['createDatabase', 'createRole'] as const).flatMap((field) => idleFields(field, declared, existing, changes));
}

function idleFields(
  field: keyof typeof statements,
  declared: Catalog,
  existing: Existing,
  changes: readonly Change[],
): IdleField[] {
  const direct = directGroups(declared, existing);
  return declared.roles.flatMap(({ name, login, settings, [field]: isDeclared }) => {
    const actor = new Map(settings).get('role');
    if (!login || isDeclared !== true || actor === undefined || !groupsOf(name, direct).has(actor)) return [];
    const own = declared.roles.find((role) => role.name === actor);
    if ((own ?? existing.roles.get(actor))?.[field] === true) return [];
    const fix =
      own === undefined ? `run SET ROLE NONE before ${statements[field]}` : `declare it for ${shownName(actor)}`;
    const isCause = (change: Change) =>
      change.kind === 'set'
        ? change.role === name && change.name === 'role'
        : change.kind === 'alter-role' && [name, actor].includes(change.role) && field in change.to;
    return {
      words: `${field} does nothing for ${shownName(name)}, whose sessions work as ${shownName(actor)}; ${fix}`,
      isNew: changes.some(isCause),
    };
  });
}
