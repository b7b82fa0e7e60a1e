/** A change of a role or a database in words. Pure. */
import { connectGroup, shownName } from '../../cluster/catalog.js';
import { someOf } from '../preflight/findings.js';
import type { Change } from './changes.js';
import type { Lacking } from './existing.js';
import { mostNames } from './found-names.js';
import { attributeWords } from './statements.js';

/** Undefined for a change that only serves another one, which is described. */
export function describeChange(change: Change): string | undefined {
  const subject = shownName('role' in change ? change.role : change.database);
  switch (change.kind) {
    case 'create-group':
      return undefined;
    case 'create-role':
      return `creates role ${subject}`;
    case 'alter-role':
      if (change.isRemoved) return `locks out role ${subject}`;
      return `changes role ${subject} to ${attributeWords(change.to)}`;
    case 'set-password':
      return `gives role ${subject} a password`;
    case 'change-login':
      return change.to === 'certificate'
        ? `${subject} logs in only by a client certificate, and its password stops working`
        : `${subject} logs in by a new password, and its client certificate stops working`;
    case 'remove-password':
      return `removes the password of role ${subject} for good`;
    case 'grant':
      if (change.group === connectGroup) return `${subject} may connect to every declared database`;
      if (change.reads !== undefined) return `${subject} may read ${shownName(change.reads)}`;
      if (change.writes !== undefined) return `${subject} may write ${shownName(change.writes)}`;
      return `${subject} becomes a member of ${shownName(change.group)}`;
    case 'change-inherit':
      return `${subject} ${change.inherit ? 'inherits' : 'no longer inherits'} the rights of ${shownName(change.group)}`;
    case 'revoke':
      if (change.group === connectGroup) return `${subject} may no longer connect to every declared database`;
      if (change.reads !== undefined) return `${subject} may no longer read ${shownName(change.reads)}`;
      if (change.writes !== undefined) return `${subject} may no longer write ${shownName(change.writes)}`;
      if (change.enters !== undefined)
        return `${subject} loses the access to ${shownName(change.enters)} that it kept as an undeclared role`;
      return `${subject} loses its membership of ${shownName(change.group)}`;
    case 'set':
      return `sets ${change.name} for role ${subject}`;
    case 'reset':
      return `resets ${change.name} for role ${subject}`;
    case 'create-database':
      return `creates database ${subject}${change.locale === undefined ? '' : ` with the locale ${change.locale}`}`;
    case 'drop-database':
      return `drops database ${subject}`;
    case 'change-owner':
      return `gives database ${subject} from ${shownName(change.from)} to ${shownName(change.to)}`;
    case 'restrict-database': {
      const kept = change.keeping.length === 0 ? '' : `; still open to ${change.keeping.map(shownName).join(', ')}`;
      return `closes database ${subject} to PUBLIC${kept}`;
    }
    case 'create-extension': {
      const version = change.version === undefined ? '' : ` ${change.version}`;
      const schema = change.schema === undefined ? '' : `, in schema ${shownName(change.schema)}`;
      return `creates extension ${shownName(change.extension)}${version} in ${subject}${schema}`;
    }
    case 'move-extension':
      return `moves extension ${shownName(change.extension)} in ${subject} from schema ${shownName(change.from)} to ${shownName(change.to)}`;
    case 'update-extension':
      return `updates extension ${shownName(change.extension)} in ${subject} from ${change.from} to ${change.to}`;
    case 'share-extension':
      return `lets the owner of ${subject} use extension ${shownName(change.extension)}`;
    case 'share-rows':
      return `lets the writers of ${subject} write all its tables, future ones too`;
    case 'unshare':
      return `takes the rights in ${subject} from ${shownName(change.group)}, the group of another database`;
    case 'close-partitions':
      return describeClosing(change);
    case 'share-tables':
      return `lets the readers of ${subject} read all its tables, future ones too`;
  }
}

/** Undefined if only the event trigger is missing, since nobody loses a right then. */
function describeClosing({ database, open, readers, writers }: Change & { kind: 'close-partitions' }) {
  if (open.number === 0) return undefined;
  const losing = (rights: string, roles: readonly string[]) =>
    roles.length === 0 ? [] : `${rights} from ${someOf(roles.map(shownName), mostNames)}`;
  const losses = [losing('SELECT', readers), losing('INSERT, UPDATE and DELETE', writers)].flat();
  const taken = losses.length === 0 ? 'the rights of readOnly and readWrite' : losses.join(', and ');
  return `closes the partitions of tables with row security in ${shownName(database)} (${namesOf(open)}), where it takes ${taken}`;
}

function namesOf({ first, number }: Lacking): string {
  const names = first.map(({ schema, relation }) =>
    relation === null ? `schema ${shownName(schema)}` : `${shownName(schema)}.${shownName(relation)}`,
  );
  return someOf(names, mostNames, number);
}

/** Follows "to". A REVOKE from a group does not last, and no field leaves a table out. */
export const keepingATable =
  'keep a table from a role, give it grants in place of readOnly and readWrite, as in docs/reference/roles.md#keep-a-table-from-a-role';

/** Undefined unless `change` gives present readers or writers something that exists, and that they lack. */
export function describeRegrant(change: Change): string | undefined {
  if ((change.kind !== 'share-tables' && change.kind !== 'share-rows') || change.regranted === undefined)
    return undefined;
  const [who, verb] = change.kind === 'share-tables' ? ['readers', 'read'] : ['writers', 'write'];
  return `lets the ${who} of ${shownName(change.database)} ${verb} ${namesOf(change.regranted)}`;
}
