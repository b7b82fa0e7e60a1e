/** What was changed by hand in the declared roles and databases. Pure. */
import { connectGroup, shownName, type Catalog } from '../../cluster/catalog.js';
import { changesOf, type Change, type GroupRight } from '../catalog/changes.js';
import type { Existing } from '../catalog/existing.js';
import { attributeWords } from '../catalog/statements.js';

/**
 * The changes that would restore the `deployed` declaration, as far as they are still `due`: an edit may have declared
 * the change by hand, or deleted the line.
 */
export function driftOf(deployed: Catalog, existing: Existing, due: readonly Change[]): Change[] {
  const subjects = new Map(due.map((change) => [subjectOf(change), change]));
  const drift = changesOf({ ...deployed, drop: [] }, existing).flatMap((change): Change[] => {
    const same = subjects.get(subjectOf(change));
    if (same === undefined) return [];
    // an undeclared role only loses the groups of a database that is gone
    if (change.kind === 'revoke' && !deployed.roles.some(({ name }) => name === change.role)) return [];
    if (change.kind !== 'alter-role' || same.kind !== 'alter-role') return [change];
    const from = Object.entries(change.from).filter(([key]) => key in same.from);
    return from.length === 0 ? [] : [{ ...change, from: Object.fromEntries(from) }];
  });
  // all that a dropped role or database had is gone with it
  const gone = new Set(drift.filter(isCreation).map(ownerOf));
  return drift.filter((change) => isCreation(change) || !gone.has(ownerOf(change)));
}

function isCreation({ kind }: Change): boolean {
  return kind === 'create-role' || kind === 'create-database';
}

function ownerOf(change: Change): string {
  return 'role' in change ? `role ${shownName(change.role)}` : `database ${shownName(change.database)}`;
}

/** Two changes with the same subject repair the same thing. */
function subjectOf(change: Change): string {
  const { kind } = change;
  if (kind === 'set' || kind === 'reset') return JSON.stringify(['setting', change.role, change.name]);
  const part = 'group' in change ? change.group : 'extension' in change ? change.extension : '';
  return JSON.stringify([kind, ownerOf(change), part]);
}

/** Whether `change` may be due without anybody's fault: after an earlier version, a rename or a copy. */
export function isLeftOver({ kind }: Change): boolean {
  return ['remove-password', 'share-extension', 'unshare', 'close-partitions'].includes(kind);
}

/** What somebody did, so that `change` is needed; undefined if another change tells that, or regrantLines(). */
export function describeDrift(change: Change): string | undefined {
  const subject = ownerOf(change);
  switch (change.kind) {
    case 'close-partitions':
    case 'create-group':
    case 'drop-database':
    case 'remove-password':
    case 'share-extension':
    case 'share-rows':
    case 'share-tables':
    case 'unshare':
      return undefined;
    case 'create-role':
      return `${subject} is gone (it comes back with a new password)`;
    case 'create-database':
      return `${subject} is gone (it comes back empty)`;
    case 'alter-role':
      return `${subject} has ${attributeWords(change.from)}`;
    case 'set-password':
      return `${subject} has no password`;
    case 'change-login':
      return `${subject} has ${change.to === 'certificate' ? 'a password' : 'a client certificate'}`;
    case 'grant':
      return `${subject} has lost ${rightOf(change)}`;
    case 'change-inherit':
      return `${subject} ${change.inherit ? 'does not inherit' : 'inherits'} the rights of ${shownName(change.group)}`;
    case 'revoke':
      return `${subject} was given ${rightOf(change)}`;
    case 'set':
      return `${subject} has ${change.from === undefined ? 'no' : 'another'} ${change.name}`;
    case 'reset':
      return `${subject} has its own ${change.name}`;
    case 'change-owner':
      return `${subject} belongs to ${shownName(change.from)}`;
    case 'restrict-database':
      return change.rights.length > 0 ? `${subject} is open to PUBLIC` : `${subject} refuses declared connections`;
    case 'create-extension':
      return `${subject} has lost the extension ${shownName(change.extension)}`;
    case 'move-extension':
      return `${subject} has the extension ${shownName(change.extension)} in schema ${shownName(change.from)}`;
    case 'update-extension':
      return `${subject} has the extension ${shownName(change.extension)} at version ${change.from}`;
  }
}

function rightOf({ group, reads, writes }: GroupRight): string {
  if (writes !== undefined) return `the right to write ${shownName(writes)}`;
  if (group === connectGroup) return 'the right to connect to every declared database';
  return reads === undefined ? `the membership of ${shownName(group)}` : `the right to read ${shownName(reads)}`;
}
