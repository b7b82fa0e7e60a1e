/** The rights that a deploy gives beyond one database's rows, whichever line of the declaration gives them. Pure. */
import { shownName } from '../../cluster/catalog.js';
import { attributeWords } from '../catalog/statements.js';
import { count, list, listSome } from './format.js';
import { isUnlocked, rightsOf, type Power, type Rights, type World } from './rights.js';

const noRights: Pick<Rights, 'powers' | 'owns'> = { powers: new Map(), owns: [] };

/** The warnings. Undeclared roles count too: they gain what their groups gain. */
export function widenings(before: World, after: World): string[] {
  const gains = [...after.roles.keys()].flatMap((name) => {
    const isBack = isUnlocked(name, before, after);
    const had = isBack ? noRights : rightsOf(name, before);
    if (had.powers.has('superuser')) return [];
    const subject = `${shownName(name)}${isBack ? ', which can log in again,' : ''}`;
    return { name, subject, had, has: rightsOf(name, after) };
  });
  const powers = gains.flatMap(({ subject, had, has }) => {
    const gained = [...has.powers].filter(([name]) => !had.powers.has(name)).map(([, power]) => power);
    const named = gained.filter((power) => !isImplied(power, gained, after));
    return named.length === 0 ? [] : `${subject} ${list(named.map((power) => describePower(power, has)))}`;
  });
  const drops = gains.flatMap(({ name, subject, had, has }) => {
    const gained = has.owns.filter((database) => !had.owns.includes(database) && after.owners.get(database) !== name);
    if (gained.length === 0 || has.powers.has('superuser')) return [];
    return `${subject} may drop database ${listSome(gained.map(shownName))}`;
  });
  return [
    ...(powers.length === 0 ? [] : [`Rights over the whole cluster: ${joined(powers)}.`]),
    ...(drops.length === 0
      ? []
      : [
          `A member of an owner, or a login for one, has all its rights, whatever protectData says: ${joined(drops)}. A role that only writes rows needs readWrite instead.`,
        ]),
  ];
}

/** Each clause may have a list of its own. A comment has a size limit. */
function joined(clauses: readonly string[]): string {
  const most = 20;
  const rest = clauses.length > most ? [`likewise ${count(clauses.length - most, 'more role')}`] : [];
  return [...clauses.slice(0, most), ...rest].join('; ');
}

/** Another of the `gained` powers says it already. */
function isImplied(power: Power, gained: readonly Power[], world: World): boolean {
  return gained.some((other) => {
    if (other === power) return false;
    if (other.kind === 'attribute') return other.attribute === 'superuser';
    if (other.kind === 'copy') return power.kind === 'attribute' && power.attribute === 'replication';
    return power.kind === 'group' && rightsOf(other.group, world).uses.has(power.group);
  });
}

function describePower(power: Power, { becomes, uses }: Rights): string {
  const named = (role: string, through: string | undefined) =>
    through === undefined || through === role ? shownName(role) : `${shownName(role)} through ${shownName(through)}`;
  switch (power.kind) {
    case 'copy':
      return 'may copy all data of the cluster, as replication allows also over a logical connection';
    case 'group':
      return `becomes a member of ${named(power.group, uses.get(power.group))}`;
    case 'attribute': {
      const attribute = attributeWords({ [power.attribute]: true });
      const through = becomes.get(power.holder);
      return through === undefined ? `has ${attribute}` : `may use ${attribute} as ${named(power.holder, through)}`;
    }
  }
}
