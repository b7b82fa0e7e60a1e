/** Finds the lines of roles and databases that go while a like one comes. A deploy renames nothing. Pure. */
import { shownName, type Catalog, type DeclaredDatabase, type DeclaredRole } from '../../cluster/catalog.js';
import { escapeIdentifier as quoted } from '../access/sql.js';
import type { Existing } from '../catalog/existing.js';
import { listSome } from './format.js';

interface Edit {
  readonly before: Catalog;
  readonly after: Catalog;
}

type Pair = readonly [from: string, to: string];

/** @param existing undefined if it could not be read */
export function renameWarnings({ before, after }: Edit, existing: Existing | undefined): string[] {
  const roles = turnover(before.roles, after.roles, existing?.roles);
  const databases = turnover(before.databases, after.databases, existing?.databases);
  const ownedBy = (catalog: Catalog, role: string) =>
    catalog.databases.filter(({ owner }) => owner === role).map(({ name }) => name);
  const likeRoles = (old: DeclaredRole, fresh: DeclaredRole) => {
    const [owned, owns] = [ownedBy(before, old.name), ownedBy(after, fresh.name)];
    if (owned.length > 0 || owns.length > 0) return databases.overlap(owned, owns) ? 1 : 0;
    const kinds = [
      [old.memberOf, fresh.memberOf, roles],
      [old.readOnly, fresh.readOnly, databases],
      [old.readWrite ?? [], fresh.readWrite ?? [], databases],
    ] as const;
    const isSameKind = old.login === fresh.login && old.replication === fresh.replication;
    const isBare = kinds.every(([had, has]) => had.length + has.length === 0);
    const shared = kinds.filter(([had, has, names]) => names.overlap(had, has)).length;
    return isSameKind ? shared + Number(isBare || old.replication) : 0;
  };
  const likeDatabases = (old: DeclaredDatabase, fresh: DeclaredDatabase) =>
    roles.overlap([old.owner], [fresh.owner]) ? 1 : 0;
  return [
    ...warning('database', databases.pairs(likeDatabases), 'the new database is empty', 'end its sessions and run'),
    ...warning(
      'role',
      roles.pairs(likeRoles),
      'the new role has another password, and neither the tables nor the grants of the old one',
      'run',
    ),
  ];
}

/** @param present by name. A name that was already changed by hand is no longer in question. */
function turnover<Line extends { readonly name: string }>(
  before: readonly Line[],
  after: readonly Line[],
  present: ReadonlyMap<string, unknown> | undefined,
) {
  const only = (here: readonly Line[], there: readonly Line[]) =>
    here.filter(({ name }) => !there.some((line) => line.name === name));
  const [going, coming] = [only(before, after), only(after, before)];
  const isAmong = (names: readonly string[], lines: readonly Line[]) => lines.some(({ name }) => names.includes(name));
  return {
    /** Whether two lists have a name in common, which may itself be renamed. */
    overlap: (had: readonly string[], has: readonly string[]) =>
      had.some((name) => has.includes(name)) || (isAmong(had, going) && isAmong(has, coming)),
    /** Each line is in one pair at most, and the likest are paired first. @param likeness 0 for none */
    pairs(likeness: (old: Line, fresh: Line) => number): Pair[] {
      const candidates = going
        .filter(({ name }) => present?.has(name) !== false)
        .flatMap((old) =>
          coming
            .filter(({ name }) => present?.has(name) !== true)
            .map((fresh) => ({ old, fresh, like: likeness(old, fresh), same: sameFields(old, fresh) })),
        )
        .filter(({ like }) => like > 0)
        .sort((one, other) => other.like + other.same - one.like - one.same);
      const pairs: Pair[] = [];
      for (const { old, fresh } of candidates)
        if (!pairs.some(([from, to]) => from === old.name || to === fresh.name)) pairs.push([old.name, fresh.name]);
      return pairs;
    },
  };
}

function sameFields(one: object, other: object): number {
  const fields = new Set(Object.entries(other).map((field) => JSON.stringify(field)));
  return Object.entries(one).filter((field) => fields.has(JSON.stringify(field))).length;
}

function warning(kind: 'role' | 'database', pairs: readonly Pair[], effect: string, first: string): string[] {
  const [pair] = pairs;
  if (pair === undefined) return [];
  const renames = listSome(pairs.map(([from, to]) => `${kind} ${shownName(from)} to ${shownName(to)}`));
  const sql = `ALTER ${kind.toUpperCase()} ${quoted(pair[0])} RENAME TO ${quoted(pair[1])}`;
  const afterwards = kind === 'role' ? ' Its password then stays valid, but is not known until rotate-password.' : '';
  return [
    `This looks like a rename of ${renames}, but a deploy renames nothing: ${effect}. To rename it, ${first} ${sql} as the superuser${pairs.length > 1 ? ', likewise for the others' : ''}, and then deploy.${afterwards}`,
  ];
}
