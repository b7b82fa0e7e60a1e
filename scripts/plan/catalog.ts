/** What a deploy means for the declared roles and databases. The changes are those that the hook Catalog computes. Pure. */
import { decodeCatalog, readDatabases, shownName, type Catalog } from '../../cluster/catalog.js';
import { hookAddress } from '../../cluster/hooks.js';
import { decodeLogins } from '../../cluster/role-credentials.js';
import { changesOf, type Change } from '../catalog/changes.js';
import { idleAttributes } from '../catalog/idle-attributes.js';
import { describeChange } from '../catalog/describe.js';
import type { Existing } from '../catalog/existing.js';
import { describeJobs, lockedRoles, type Jobs } from '../catalog/jobs.js';
import type { Owned } from '../catalog/owned.js';
import { isLockOut, lockOuts, nothingDeclared, removedRoles, type Wanted } from '../catalog/removed-roles.js';
import type { AccessReview } from './access.js';
import { ownershipWarnings } from './demotions.js';
import { asDeployed } from './deployed-catalog.js';
import { describeDrift, driftOf, isLeftOver } from './drift.js';
import { count, list, listSome } from './format.js';
import { accessRemarks, definerWarnings } from './other-access.js';
import { regrantLines } from './regrants.js';
import { reviewRemovedRoles } from './removed-roles.js';
import { renameWarnings } from './renames.js';
import { loginsUsing, worldAfter, worldOf, type World } from './rights.js';
import { field, type Attributes, type ResourceChange, type TerraformPlan } from './terraform-plan.js';
import { catalogWeakening } from './weakening.js';
import { widenings } from './widening.js';
import { reviewSessions, type OpenSessions } from './sessions.js';

export interface PlannedCatalog {
  /** As last deployed, and as declared now. */
  readonly before: Catalog;
  readonly after: Wanted;
  /** The last run of the hook has failed, so `before` may never have been in force. */
  readonly hasFailed: boolean;
  /** The deploy runs the hook. */
  readonly runs: boolean;
  /** The hook was last run by a version that left partitions open. @default false */
  readonly leftPartitionsOpen?: boolean;
}

export interface CatalogReview {
  /** For the verdict, such as "creates database shop"; undefined if nothing changes. */
  readonly clause: string | undefined;
  /** Each change in words. */
  readonly changes: readonly string[];
  /** The databases that are dropped, as messages name them. */
  readonly dropped: readonly string[];
  readonly dangers: readonly string[];
  readonly warnings: readonly string[];
  readonly remarks: readonly string[];
  /** What the hook fails for. */
  readonly obstacles: readonly string[];
  /** Why credentials cannot be written afterwards. @default - they can */
  readonly unwritable?: readonly string[];
}

/** Undefined if no role and no database is declared, or was. @throws Error for the declaration of another version */
export function plannedCatalog({ resources }: Pick<TerraformPlan, 'resources'>): PlannedCatalog | undefined {
  const hook = resources.get(hookAddress('catalog'));
  if (hook === undefined) return undefined;
  const declaredIn = (side: Attributes | undefined) =>
    side === undefined ? nothingDeclared : decodeCatalog(String(field(side, 'declared', 'triggers_replace')));
  const [before, after] = [declaredIn(hook.before), declaredIn(hook.after)];
  const planned = {
    before,
    after,
    hasFailed: hook.reason === 'replace_because_tainted',
    runs: isCreated(hook),
    leftPartitionsOpen: field(hook.before, 'partitions', 'triggers_replace') === undefined,
  };
  const deployed = before.roles.map(({ name }) => name);
  return withRemoved(planned, removedRoles(deployed, after));
}

/** @param removed in place of those that the state tells. Without `planned`, the state has no hook Catalog. */
export function withRemoved(
  planned: PlannedCatalog | undefined,
  removed: readonly string[],
): PlannedCatalog | undefined {
  if (planned === undefined && removed.length === 0) return undefined;
  const empty = { before: nothingDeclared, after: nothingDeclared, hasFailed: false, runs: false };
  const known: PlannedCatalog = planned ?? empty;
  const after: Wanted = { ...known.after, removed };
  return removed.length === 0 && known.after.removed === undefined ? known : { ...known, after };
}

/** What the deploy changes. Where it does not run the hook Catalog, the hook Version locks out the removed roles. */
export function changesBy({ after, runs }: PlannedCatalog, existing: Existing): Change[] {
  return runs ? changesOf(after, existing) : lockOuts(after, existing);
}

/** The roles whose credentials the deploy writes. */
export function rolesToWrite({ resources }: Pick<TerraformPlan, 'resources'>): string[] {
  const hook = resources.get(hookAddress('role-credentials'));
  if (!isCreated(hook)) return [];
  const logins = decodeLogins(String(field(hook?.after, 'declared', 'triggers_replace')));
  return [...new Set(logins.map(({ role }) => role))];
}

function isCreated(hook: ResourceChange | undefined): boolean {
  return hook?.action === 'create' || hook?.action === 'replace';
}

export interface CatalogFacts {
  /** Undefined if it could not be read. The deployed declaration then stands for it. */
  readonly existing: Existing | undefined;
  /** Without `existing`: what the last deploy has dropped counts as gone. @default - it may be back */
  readonly trustsState?: boolean;
  readonly obstacles: readonly string[];
  /** What the roles of demotions() own. @default - nothing is known of */
  readonly owned?: readonly Owned[] | undefined;
  /** Those of the roles that the deploy locks. @default - they were not read */
  readonly jobs?: Jobs | undefined;
  /** @default - none is known of */
  readonly sessions?: OpenSessions | undefined;
  /** @default - no address changes */
  readonly access?: AccessReview | undefined;
  /** The command that reverts changes by hand when Terraform has nothing to do. */
  readonly repair: string;
}

export function reviewCatalog(planned: PlannedCatalog, facts: CatalogFacts): CatalogReview {
  const { existing, obstacles, owned = [], repair } = facts;
  const { after, runs } = planned;
  const gone = facts.trustsState === true ? after.drop.filter((name) => planned.before.drop.includes(name)) : [];
  const doomed = after.drop.filter((name) => !gone.includes(name));
  const present = existing ?? asDeployed(planned.before, doomed);
  const due = changesOf(after, present);
  const drift = existing === undefined || planned.hasFailed ? [] : driftOf(planned.before, existing, due);
  const byHand = [...new Set(drift.flatMap((change) => describeDrift(change) ?? []))];
  const left = drift.filter(isLeftOver).flatMap((change) => describeChange(change) ?? []);
  const changes = changesBy(planned, present);
  const { removed = [] } = after;
  const ofRemoved = reviewRemovedRoles(removed, lockedRoles(changes.filter(isLockOut)), facts);
  const dropped = changes.filter(({ kind }) => kind === 'drop-database');
  const released = releasedBy(planned, existing);
  const [now, then] = worldsOf(planned, present);
  const lines = [
    ...[...dropped, ...changes.filter(({ kind }) => kind === 'create-database'), ...changes].flatMap(
      (change) => describeChange(change) ?? [],
    ),
    ...(runs && existing !== undefined ? adoptions(planned, existing) : []),
    ...(facts.access?.changes ?? []),
    ...released.databases.map((name) => `no longer manages database ${shownName(name)}`),
    ...released.roles
      .filter((name) => !lockedRoles(changes).includes(name))
      .map((name) => `no longer manages role ${shownName(name)}`),
  ];
  const names = dropped.flatMap((change) => ('database' in change ? shownName(change.database) : []));
  const weakenings = changes.flatMap((change) => catalogWeakening(change, planned.before.roles) ?? []);
  const sentence = `Changed by hand: ${listSome(byHand)}.`;
  const described = [...new Set(lines)];
  const idle = (isNew: boolean) => {
    const all = idleAttributes(after, present, changes).filter((one) => one.isNew === isNew);
    return all.length === 0 ? [] : [`${listSome(all.map(({ words }) => words))}.`];
  };
  const sessions =
    existing && facts.sessions
      ? reviewSessions(
          facts.sessions,
          runs || removed.length > 0
            ? { declared: after, existing, due: changes, repair: undefined }
            : { declared: after, existing, due, repair },
        )
      : { warnings: [], remarks: [] };
  return {
    clause: clauseOf(described),
    changes: described,
    dropped: names,
    dangers: [
      ...names.map(
        (name) =>
          `dropDatabases drops database ${name} with all its data${existing === undefined ? ', if it exists' : ''}, on every server at once.`,
      ),
      ...ofRemoved.dangers,
    ],
    warnings: [
      ...ofRemoved.warnings,
      ...(runs && existing === undefined ? unreadPartitions(planned) : []),
      ...(runs && byHand.length > 0 ? [`${sentence} The deploy reverts that; to keep it, declare it.`] : []),
      ...(runs ? regrantLines(due, drift, 'The deploy') : []),
      ...(weakenings.length > 0 ? [`Rights or guarantees change: ${listSome(weakenings)}.`] : []),
      ...describeJobs(lockedRoles(changes.filter((change) => !isLockOut(change))), facts.jobs).map(
        (line) => `${line}.`,
      ),
      ...sessions.warnings,
      ...(facts.access?.warnings ?? []),
      ...(runs ? certificateWarnings(after, present) : []),
      ...widenings(now, then),
      ...(existing === undefined ? [] : definerWarnings(now, then, existing)),
      ...ownershipWarnings(owned, then),
      ...renameWarnings(planned, existing),
      ...idle(true),
    ],
    remarks: [
      ...(!runs && byHand.length > 0 ? [`${sentence} This plan leaves that as it is; ${repair} reverts it.`] : []),
      ...(runs ? [] : regrantLines(due, drift, `Unlike this plan, ${repair}`)),
      ...(runs || left.length === 0 ? [] : [`Unlike this plan, ${repair} also ${listSome(left)}.`]),
      ...(runs && existing !== undefined ? accessRemarks(planned.before, after, existing) : []),
      ...(gone.length === 0
        ? []
        : [
            `An earlier deploy has applied dropDatabases to ${listSome(gone.map(shownName))}: remove that from the list.`,
          ]),
      ...sessions.remarks,
      ...(facts.access?.remarks ?? []),
      ...releaseRemarks(released, then),
      ...lockRemarks(now, then),
      ...idle(false),
    ],
    obstacles: runs ? obstacles : [],
  };
}

/** The rights before and after the deploy. */
export function worldsOf(planned: PlannedCatalog, existing: Existing): [World, World] {
  const now = worldOf(existing);
  return [now, worldAfter(now, changesBy(planned, existing))];
}

/** Only the cluster can tell whether it has such partitions. */
function unreadPartitions({ before, after, leftPartitionsOpen = false }: PlannedCatalog): string[] {
  const databases = readDatabases(before).filter((name) => readDatabases(after).includes(name));
  if (!leftPartitionsOpen || databases.length === 0) return [];
  return [
    `If a table of ${listSome(databases.map(shownName))} has row security, readOnly and readWrite lose their rights on its partitions. The tables were not read.`,
  ];
}

/** PostgreSQL asks all clients for a certificate, or none. A new cluster has no client yet. */
function certificateWarnings({ roles }: Catalog, existing: Existing): string[] {
  const asksNow = [...existing.roles.values()].some(({ hasCertificate }) => hasCertificate === true);
  if (existing.roles.size === 0 || asksNow || !roles.some((role) => role.login && role.clientCertificate)) return [];
  return [
    'The servers begin to ask every client for a certificate: one that presents an unrelated one is refused, also with a password.',
  ];
}

function adoptions({ before, after }: PlannedCatalog, { roles }: Existing): string[] {
  return after.roles
    .filter(({ name }) => roles.has(name) && !before.roles.some((role) => role.name === name))
    .map(({ name }) => `adopts role ${shownName(name)}`);
}

type Released = Readonly<Record<'roles' | 'databases', readonly string[]>>;

/** What a deleted line leaves behind. */
function releasedBy({ before, after }: PlannedCatalog, existing: Existing | undefined): Released {
  const of = (kind: keyof Released, dropped: readonly string[] = []) => {
    const named = new Set([...after[kind].map(({ name }) => name), ...dropped]);
    const names = before[kind].map(({ name }) => name);
    return names.filter((name) => !named.has(name) && existing?.[kind].has(name) !== false);
  };
  return { roles: of('roles'), databases: of('databases', after.drop) };
}

function releaseRemarks({ roles, databases }: Released, world: World): string[] {
  const logins = roles.filter((role) => world.roles.get(role)?.login !== false).map(shownName);
  const members = roles.flatMap((role) => membersOf(role, world));
  return [
    ...(databases.length === 0
      ? []
      : [
          `A deleted line drops no database: the data of ${listSome(databases.map(shownName))} stays. To drop one, name it in dropDatabases.`,
        ]),
    ...(logins.length === 0
      ? []
      : [
          `This deploy does not lock out ${listSome(logins)}, because the servers have no record of an earlier declaration. To lock out a role, declare it with login: false.`,
        ]),
    ...(members.length === 0 ? [] : [`A role that loses its login keeps its members: ${listSome(members)}.`]),
  ];
}

function lockRemarks(now: World, then: World): string[] {
  const members = [...then.roles]
    .filter(([name, { login }]) => login === false && now.roles.get(name)?.login === true)
    .flatMap(([name]) => membersOf(name, then));
  return members.length === 0 ? [] : [`login: false locks no member out: ${listSome(members)}.`];
}

function membersOf(group: string, world: World): string[] {
  return loginsUsing(group, world).map((name) => `${shownName(name)} keeps the rights of ${shownName(group)}`);
}

/** The verdict stays one sentence. */
const mostInVerdict = 3;

function clauseOf(lines: readonly string[]): string | undefined {
  if (lines.length === 0) return undefined;
  // a sentence about a role, such as "analyst may read shop", has a subject of its own
  const actions = lines
    .filter((line) => /^(drops|creates|adopts|locks out|no longer manages) /.test(line))
    .slice(0, mostInVerdict);
  if (actions.length === 0) return `makes ${count(lines.length, 'change')} to roles and databases`;
  const rest = lines.length - actions.length;
  return list([...actions, ...(rest === 0 ? [] : [`makes ${count(rest, 'more change')} to roles and databases`])]);
}
