/** Makes the roles and databases as declared. Every step begins with what exists, so an interrupted run can be repeated. */
import { readDatabases, shownName, type Catalog } from '../../cluster/catalog.js';
import { messageOf, UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { terminalLine } from '../lib/terminal-text.js';
import type { Live } from '../access/open.js';
import { changesOf, obstaclesOf, type Change, type DatabaseChange } from './changes.js';
import { idleAttributes } from './idle-attributes.js';
import { describeChange, describeRegrant, keepingATable } from './describe.js';
import { readExisting, type Existing } from './existing.js';
import { describeJobs, lockedRoles, readJobs } from './jobs.js';
import { newPassword } from './passwords.js';
import { isLockOut, type Wanted } from './removed-roles.js';
import { awaitPrimary, inEachDatabase, superuserPassword, type Query } from './session.js';
import { closingChanges, regrantsFuture } from './sharing.js';
import { databaseSteps, roleSql } from './statements.js';
import { recordTasksSql, tasksOf, type Task } from './aftermath.js';
import { followUp, readPlaces } from './follow-up.js';

/** Milliseconds. An extension, or the grants on many thousand tables, may take minutes. */
const deadline = 600_000;
/** A database that was closed shows its contents only in the second round. */
const mostRounds = 3;

/** @throws UserError when no server accepts writes, or a change fails */
export async function applyCatalog(declared: Wanted, live: Live, report: Report, isProtected = true): Promise<void> {
  await report.step('the roles and databases are as declared', async () => {
    // first, because a login replaces an outdated password
    const query = await awaitPrimary(live);
    await reconcile(declared, { query, key: superuserPassword(live), report, isProtected });
    await explained(
      'open sessions or the pools may still have former rights or settings',
      followUp(declared, await readPlaces(live, query), report),
    );
  });
}

export interface ReconcileTools {
  readonly query: Query;
  /** The superuser's password. */
  readonly key: string;
  readonly report: Pick<Report, 'note'>;
  /** protectData is declared, or still holds the volumes. @default true */
  readonly isProtected?: boolean;
}

/** Returns only after it has read that nothing is left to change. @throws UserError */
export async function reconcile(declared: Wanted, tools: ReconcileTools): Promise<void> {
  for (let round = 0; ; round++) {
    const existing = await explained('the roles and databases cannot be read', readExisting(declared, tools.query));
    const obstacles = obstaclesOf(declared, existing, tools.isProtected);
    if (obstacles.length > 0) throw new UserError(`${obstacles.map(terminalLine).join('\n')}; then deploy again`);
    const changes = changesOf(declared, existing);
    if (changes.length === 0) return;
    if (round === mostRounds) {
      const left = changes.flatMap((change) => describeChange(change) ?? []).join('; ');
      throw new UserError(
        `the deploy has made these changes several times, but they do not last: ${left}. Another tool may be changing the same roles or databases; stop whatever undoes the changes, then deploy again`,
      );
    }
    // first, since the next run cannot tell what an interrupted one has done. npm start shows a hook's warnings
    for (const line of await warningsOf(changes, declared, existing, tools.query))
      tools.report.note(`warning: ${line}`);
    await applyChanges(changes, tasksOf(declared, existing, changes), declared, tools);
  }
}

/** Only the part that keeps readers and writers off partitions, for when that cannot wait for the rest. @throws UserError */
export async function closePartitions(declared: Catalog, tools: ReconcileTools): Promise<void> {
  if (readDatabases(declared).length === 0) return;
  const existing = await explained('the roles and databases cannot be read', readExisting(declared, tools.query));
  await applyChanges(closingChanges(declared, existing), [], declared, tools);
}

async function warningsOf(
  changes: readonly Change[],
  declared: Catalog,
  existing: Existing,
  query: Query,
): Promise<string[]> {
  const locked = lockedRoles(changes);
  const jobs = await explained('the jobs of the roles cannot be read', readJobs(locked, existing, query));
  const regrants = changes.flatMap((change) => {
    if (change.kind !== 'share-tables' && change.kind !== 'share-rows') return [];
    return describeRegrant(change) ?? (regrantsFuture(change, existing) ? describeChange(change) : undefined) ?? [];
  });
  return [
    ...describeJobs(lockedRoles(changes.filter((change) => !isLockOut(change))), jobs),
    ...describeJobs(lockedRoles(changes.filter(isLockOut)), jobs, 'the removal from the code'),
    ...idleAttributes(declared, existing, changes).flatMap(({ words, isNew }) => (isNew ? words : [])),
    ...regrants.map((words) => `the declaration ${words}`),
    ...(regrants.length === 0 ? [] : [`to ${keepingATable}`]),
  ];
}

async function applyChanges(
  changes: readonly Change[],
  tasks: readonly Task[],
  declared: Catalog,
  { query, key, report }: ReconcileTools,
): Promise<void> {
  const tell = (change: Change) => {
    const line = describeChange(change);
    if (line !== undefined) report.note(line);
  };
  const inDatabases = async (some: readonly DatabaseChange[]) =>
    inEachDatabase([...new Set(some.map(({ database }) => database))], async (name) => {
      for (const change of some.filter(({ database }) => database === name)) {
        for (const { text, ...options } of databaseSteps(change))
          await explained(`database ${shownName(name)} cannot be changed`, query(text, { ...options, deadline }));
        tell(change);
      }
    });
  const ofDatabases = changes.filter((change) => 'database' in change);
  const takesRights = ({ kind }: DatabaseChange) => kind === 'unshare' || kind === 'close-partitions';
  // before a group gets a new member, who must not have those rights for a moment
  await inDatabases(ofDatabases.filter(takesRights));
  const ofRoles = changes.filter((change) => 'role' in change);
  if (ofRoles.length + tasks.length > 0) {
    const newVerifier = (role: string) =>
      newPassword(key, role, declared.roles.find(({ name }) => name === role)?.clientCertificate).verifier;
    const statements = [...ofRoles.map((change) => roleSql(change, newVerifier)), ...recordTasksSql(tasks)];
    await explained('the roles cannot be changed', query(statements.join(';\n'), { deadline, hasVerifier: true }));
    ofRoles.forEach(tell);
  }
  await inDatabases(ofDatabases.filter((change) => !takesRights(change)));
}

async function explained<T>(what: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw new UserError(`${what}: ${messageOf(error)}; fix that, then deploy again`);
  }
}
