/**
 * Releases before 0.2.0 gave pgraft and pg_stat_statements OIDs of initdb's range, on which pg_upgrade fails. Any restore
 * can bring those back. This is the SQL that creates such an extension again as it was. Pure.
 */
import { escapeIdentifier, escapeLiteral } from '../access/sql.js';
import { withoutDefaultPrivileges } from '../catalog/extension-sql.js';
import { claimSql, expectPartsSql, type Grant, type Part } from './extension-parts.js';

/** The comment that those releases gave pgraft. In a dump it would fail for everyone but the extension's owner. */
const formerComment = 'Raft consensus inside PostgreSQL: the leader is the primary';

/** Gives extension `name` new OIDs. Fails unless it consists of `parts` before and afterwards. */
export function recreateSql(name: string, parts: readonly Part[]): string[] {
  const wanted = parts.map((part) => (part.comment === formerComment ? { ...part, comment: null } : part));
  const options = parts.find(({ kind }) => kind === 'extension')?.definition ?? '';
  return [
    ...claimSql(name, parts),
    expectPartsSql(name, parts, 'was changed meanwhile'),
    `drop extension ${escapeIdentifier(name)} restrict`,
    ...withoutDefaultPrivileges(`create extension ${escapeIdentifier(name)} ${options}`),
    ...wanted.flatMap(attributesSql),
    // columns come last: a revoke on a view reaches its columns, and a grant on it may allow one on them
    ...wanted.flatMap(grantsSql),
    expectPartsSql(name, wanted, 'would not be the same afterwards'),
  ];
}

function attributesSql({ kind, name, owner, definition, options, comment, labels }: Part): string[] {
  const settings = options?.map((option) => option.replace(/=(.*)/s, (_, value: string) => `=${escapeLiteral(value)}`));
  return [
    ...(kind === 'function' && definition !== null ? [definition] : []),
    ...(kind !== 'extension' && owner !== null ? [`alter ${kind} ${name} owner to ${owner}`] : []),
    ...(settings === undefined ? [] : [`alter ${kind} ${name} set (${settings.join(', ')})`]),
    `comment on ${kind} ${name} is ${comment === null ? 'null' : escapeLiteral(comment)}`,
    ...labels.map(
      ({ provider, label }) =>
        `security label for ${escapeIdentifier(provider)} on ${kind} ${name} is ${escapeLiteral(label)}`,
    ),
  ];
}

function grantsSql({ kind, name, grants, column }: Part, _: number, parts: readonly Part[]): string[] {
  if (grants === null) return [];
  const on = column === null ? `on ${kind === 'view' ? 'table' : kind} ${name}` : `(${column.name}) on ${column.view}`;
  // a row type has the name of its view
  const owner = parts.find((part) => part.owner !== null && part.name === (column?.view ?? name))?.owner;
  return [
    `revoke all ${on} from public, ${owner ?? 'session_user'}`,
    ...inOrderOfOptions(grants).flatMap(({ grantor, grantee, privilege, grantable }) => {
      const grant = `grant ${privilege} ${on} to ${grantee}${grantable ? ' with grant option' : ''}`;
      // a superuser's grant is recorded as the owner's; GRANTED BY accepts only the current role
      return grantor === owner ? [grant] : [`set local role ${grantor}`, grant, 'set local role none'];
    }),
  ];
}

/** Keeps the order, except that a grant follows one that gives its grantor the option. */
function inOrderOfOptions(grants: readonly Grant[]): Grant[] {
  const allows = (option: Grant, { grantor, privilege }: Grant) =>
    option.grantable && option.grantee === grantor && option.privilege === privilege;
  const [done, waiting]: [Grant[], Grant[]] = [[], [...grants]];
  const isReady = (grant: Grant) =>
    done.some((option) => allows(option, grant)) || !waiting.some((one) => one !== grant && allows(one, grant));
  while (waiting.length > 0) done.push(...waiting.splice(Math.max(waiting.findIndex(isReady), 0), 1));
  return done;
}
