/** Whether the cluster has the roles of the old database, and how they are declared to be what they were. Pure. */
import { shownValue } from '../../../../base/redact.mjs';
import { shownName } from '../../../../cluster/catalog.js';
import { groupsOf, isClusterRole, roleSettings, rolesSettings } from '../../../../cluster/settings/catalog.js';
import { someOf } from '../../../preflight/findings.js';
import type { Role } from './catalog-sql.js';
import type { Finding } from './findings.js';
import type { OldDatabase } from './read-old.js';
import type { Target } from './read-target.js';

export function isDeclarable(role: string): boolean {
  return rolesSettings.safeParse({ [role]: {} }).success;
}

const isPredefined = (role: string) => role.startsWith('pg_');
const names = (roles: readonly string[]) => someOf(roles.map(shownName), 20);

/**
 * The roles that have rights in the database: those that it names, the members of these, and the groups through which
 * any of them has a predefined role. The old server may have many more, for its other databases.
 */
function concerned(old: OldDatabase, named: ReadonlySet<string>): Role[] {
  const direct = new Map(old.roles.map(({ name, groups }) => [name, groups.map((group) => group.name)]));
  const above = (role: string) => [...groupsOf(role, direct)];
  const givesRights = (role: string) => (named.has(role) || role === old.owner) && !isPredefined(role);
  const users = old.roles.filter(
    ({ name, superuser }) => named.has(name) || (!superuser && above(name).some(givesRights)),
  );
  const groups = new Set(users.flatMap(({ name }) => above(name)));
  return old.roles.filter(
    (role) => users.includes(role) || (groups.has(role.name) && !role.superuser && above(role.name).some(isPredefined)),
  );
}

interface Proposal {
  readonly name: string;
  /** Of its entry in `roles`. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** What it had, and cannot be declared. */
  readonly lost: readonly string[];
}

/** @param canJoin whether `memberOf` may name that group after the edit; undefined if the group does not matter */
function propose(role: Role, target: Target, canJoin: (group: string) => boolean | undefined): Proposal {
  const { name, superuser, login, connectionLimit } = role;
  const present = target.roles.find((one) => one.name === name);
  const groups = role.groups.filter((group) => canJoin(group.name) === true);
  const joined = groups
    .map((group) => group.name)
    .filter((group) => !present?.groups.some((one) => one.name === group));
  const declared = target.declared.roles.find((one) => one.name === name);
  // one attribute stands for all memberships, and must not give a right that the role did not have
  const inherit = groups.length === 0 ? role.inherit : groups.every((group) => group.inherit);
  // initdb gives its superuser every attribute, which says nothing of what an application needs
  const attributes = (['createDatabase', 'createRole', 'replication', 'bypassRls'] as const).filter(
    (attribute) => role[attribute] && !superuser && present?.[attribute] !== true,
  );
  const settings = role.settings
    .map(nameAndValue)
    .filter(([setting]) => !present?.settings.some((line) => nameAndValue(line)[0] === setting));
  const kept = settings.filter(([setting, value]) => isDeclarableSetting(setting, value, target));
  const fields = {
    ...(present === undefined && { ...(!login && { login }), ...(connectionLimit >= 0 && { connectionLimit }) }),
    ...(!inherit && present?.inherit !== false && { inherit }),
    ...Object.fromEntries(attributes.map((attribute) => [attribute, true])),
    ...(joined.length > 0 && { memberOf: [...(declared?.memberOf ?? []), ...joined] }),
    ...(kept.length > 0 && { settings: Object.fromEntries(kept) }),
  };
  const lost = [
    ...(superuser ? ['SUPERUSER'] : []),
    ...role.groups
      .filter((one) => canJoin(one.name) === false)
      .map((one) => `its membership in ${shownName(one.name)}`),
    ...groups
      .filter((one) => one.inherit !== inherit)
      .map((one) => `the rights of ${shownName(one.name)} without SET ROLE`),
    ...role.administers
      .filter((one) => canJoin(one) !== undefined)
      .map((one) => `its admin option on ${shownName(one)}`),
    ...settings.filter((one) => !kept.includes(one)).map(([setting]) => `its setting ${setting}`),
  ];
  return { name, fields, lost };
}

function nameAndValue(line: string): readonly [string, string] {
  const at = line.indexOf('=');
  return [line.slice(0, at).toLowerCase(), line.slice(at + 1)];
}

/** A secret, such as PostgREST's key, belongs neither in a log nor in the code. */
function isDeclarableSetting(name: string, value: string, target: Target): boolean {
  const isKnown = name.includes('.') || target.roleSettings.includes(name);
  return (
    isKnown && shownValue(name, value) === value && roleSettings.safeParse({ settings: { [name]: value } }).success
  );
}

/** @param owner the one that the edit gives the database, if it declares that */
export function roleFindings(old: OldDatabase, target: Target, owner?: string): Finding[] {
  const exists = (role: string) => target.roles.some(({ name }) => name === role);
  const isDeclared = (role: string) => target.declared.roles.some(({ name }) => name === role);
  const named = new Set([...old.named, ...(owner === undefined ? [] : [owner])]);
  const roles = concerned(old, named).filter(({ name }) => !isClusterRole(name) && !isPredefined(name));
  // a role that was created by hand stays as it is, because a deploy would replace its memberships and settings
  const isManaged = (role: string) => isDeclared(role) || (isDeclarable(role) && (!exists(role) || role === owner));
  const canJoin = (group: string) => {
    if (isPredefined(group) || group === 'app' || group === 'pgraft_admin') return true;
    if (roles.some(({ name }) => name === group)) return isManaged(group);
    return group === old.owner || old.roles.some(({ name, superuser }) => name === group && superuser)
      ? false
      : undefined;
  };
  const proposals = roles.filter(({ name }) => isManaged(name)).map((role) => propose(role, target, canJoin));
  if (owner !== undefined && isManaged(owner) && !proposals.some(({ name }) => name === owner))
    proposals.push({ name: owner, fields: {}, lost: [] });
  const findingOf = (some: readonly Proposal[], text: (roles: string) => string, isNote: boolean): Finding[] => {
    const edit = { roles: Object.fromEntries(some.map(({ name, fields }) => [name, fields])) };
    return some.length === 0 ? [] : [{ text: text(names(some.map(({ name }) => name))), isNote, edit }];
  };
  const isMissing = ({ name }: Proposal) => !exists(name) || !isDeclared(name);
  return [
    ...findingOf(
      proposals.filter((one) => isMissing(one) && named.has(one.name)),
      (list) =>
        `the cluster lacks roles that own something in the database or have rights in it: ${list}; declare them`,
      false,
    ),
    ...findingOf(
      proposals.filter((one) => isMissing(one) && !named.has(one.name)),
      (list) =>
        `the cluster lacks roles that share in the rights of the database's roles: ${list}; declare those that are still in use`,
      true,
    ),
    ...findingOf(
      proposals.filter((one) => !isMissing(one) && Object.keys(one.fields).length > 0),
      (list) =>
        `roles have other attributes, memberships or settings on the old server: ${list}; declare those that you want to keep`,
      true,
    ),
    ...proposals
      .filter(({ lost }) => lost.length > 0)
      .map(({ name, lost }) => ({ text: `role ${shownName(name)} does not keep ${someOf(lost)}`, isNote: true })),
  ];
}
