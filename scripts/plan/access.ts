/** What a deploy changes in the addresses from which roles may log in. Pure. */
import { poolersRefuse, rangesOf, type AccessPolicy } from '../../cluster/access.js';
import { covers, shownRanges } from '../../cluster/address-ranges.js';
import { shownName } from '../../cluster/catalog.js';
import { addressDoubts } from '../../cluster/settings/doubts.js';
import { listSome } from './format.js';

export interface AccessSide {
  readonly policy: AccessPolicy;
  readonly hasPoolers: boolean;
}

export interface AccessChange {
  readonly before: AccessSide;
  readonly after: AccessSide;
  /** The roles that the deploy creates. Their first rule takes nothing away. */
  readonly created: readonly string[];
  readonly hasHosts: boolean;
}

export interface AccessReview {
  readonly changes: readonly string[];
  readonly warnings: readonly string[];
  readonly remarks: readonly string[];
}

/** Role `app` is there from the first deploy on, and always has the default. */
export function reviewAccess({ before, after, created, hasHosts }: AccessChange): AccessReview {
  const names = [...new Set([...before.policy.roles, ...after.policy.roles].map(({ name }) => name))];
  const hasList = (name: string) =>
    [before, after].some(({ policy }) => policy.roles.some((one) => one.name === name && one.allowFrom));
  const rules = [undefined, ...names.filter(hasList)].flatMap((role) => {
    const [old, now] = [rangesOf(before.policy, role), rangesOf(after.policy, role)];
    const who = role === undefined ? 'roles without an allowFrom of their own' : shownName(role);
    const rule = { who, old, now, isNew: created.includes(role ?? 'app') };
    return covers(old, now) && covers(now, old) ? [] : rule;
  });
  const narrowed = rules.filter(({ old, now, isNew }) => !isNew && !covers(now, old));
  const widened = rules.filter(({ old, now }) => !covers(old, now));
  const refusedOn = ({ policy, hasPoolers }: AccessSide) =>
    hasPoolers ? names.filter((name) => poolersRefuse(policy, name, 'session')) : [];
  const [refusedBefore, refused] = [refusedOn(before), refusedOn(after)];
  const newly = refused.filter((name) => !refusedBefore.includes(name));
  const losing = newly.filter((name) => !created.includes(name) && (before.hasPoolers || hasHosts));
  const unaffected = rules.length + newly.length === 0 ? [] : refused.filter((name) => !losing.includes(name));
  const refusal = (roles: readonly string[]) =>
    `The poolers refuse ${listSome(roles.map(shownName))}, whose allowFrom does not cover the cluster's: use the servers' URL` +
    (hasHosts ? ", from outside the cluster's machines" : '');
  const opensMachines =
    hasHosts &&
    after.hasPoolers &&
    !before.hasPoolers &&
    after.policy.allowFrom !== undefined &&
    !created.includes('app');
  return {
    changes: rules.map(({ who, now }) => `${who} may log in from ${shownRanges(now)}`),
    warnings: [
      ...sentence(
        narrowed.map(({ who, old, now }) => `for ${who} from ${shownRanges(old)} to ${shownRanges(now)}`),
        (list) => `allowFrom is narrowed, and open sessions from the other addresses end: ${list}.`,
      ),
      ...sentence(
        widened.map(({ who, old, now }) => `for ${who} from ${shownRanges(old)} to ${shownRanges(now)}`),
        (list) => `allowFrom is widened: ${list}.`,
      ),
      ...(losing.length > 0 ? [`${refusal(losing)}. Open sessions that came the other way end.`] : []),
      ...(opensMachines
        ? ["With poolers, the servers admit the roles that those serve from every program on the cluster's machines."]
        : []),
    ],
    remarks: [
      ...doubtsIn(after).filter((doubt) => !doubtsIn(before).includes(doubt)),
      ...(unaffected.length > 0 ? [`${refusal(unaffected)}.`] : []),
    ],
  };
}

/** A plan has 0.0.0.0/32 also for 0.0.0.0. The user may have meant that, so only the change that brings it is remarked on. */
function doubtsIn({ policy }: AccessSide): string[] {
  const bare = (ranges: readonly string[] = []) => ranges.map((range) => shownRanges([range]));
  return [
    ...addressDoubts(bare(policy.allowFrom)),
    ...policy.roles.flatMap(({ name, allowFrom }) => addressDoubts(bare(allowFrom), name)),
  ].map((doubt) => `Warning: ${doubt}.`);
}

function sentence(parts: readonly string[], around: (list: string) => string): string[] {
  return parts.length === 0 ? [] : [around(parts.join('; '))];
}
