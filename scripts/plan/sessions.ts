/** Which open sessions a deploy ends, and which keep their settings. The rule is that of the hook Catalog. Pure. */
import { connectGroup, readDatabases, readGroup, type Catalog } from '../../cluster/catalog.js';
import { groupsOf } from '../../cluster/settings/catalog.js';
import { groupsBy, mustEnd, tasksOf, type Closed, type Task } from '../catalog/aftermath.js';
import type { Change } from '../catalog/changes.js';
import type { Existing, ExistingDatabase } from '../catalog/existing.js';
import { keptSettings } from '../catalog/follow-up.js';
import { describeSessions, type Client } from '../catalog/open-sessions.js';
import type { Wanted } from '../catalog/removed-roles.js';
import { listSome } from './format.js';
import { withoutCredentials } from './redact.js';

export interface OpenSessions {
  readonly clients: readonly Client[];
  /** For each server or pooler that did not answer: its name and why. */
  readonly problems: readonly string[];
  /** What an interrupted deploy has left. */
  readonly tasks: readonly Task[];
}

export interface SessionFacts {
  readonly declared: Wanted;
  readonly existing: Existing;
  /** Those that the next run of the hook, or of `repair`, makes. */
  readonly due: readonly Change[];
  /** The command that applies the declaration, if this deploy does not. */
  readonly repair: string | undefined;
}

export function reviewSessions(
  open: OpenSessions,
  { declared, existing, due, repair }: SessionFacts,
): { readonly warnings: string[]; readonly remarks: string[] } {
  const tasks = [...open.tasks, ...tasksOf(declared, existing, due)];
  const closed = closedAfter(declared, existing, due);
  const ends = (client: Client) =>
    mustEnd(client, declared, closed, tasks) ||
    due.some((change) => change.kind === 'drop-database' && change.database === client.database);
  const ending = listSome(describeSessions(open.clients.filter(ends)));
  if (repair !== undefined)
    return { warnings: [], remarks: ending === '' ? [] : [`This plan ends no session; ${repair} ends ${ending}.`] };
  const unknown = tasks.length === 0 ? [] : open.problems.map(withoutCredentials);
  const staying = open.clients.filter((client) => !ends(client));
  return {
    warnings: [
      ...(ending === '' ? [] : [`The deploy ends ${ending}, and rolls back their open transactions.`]),
      ...(unknown.length === 0
        ? []
        : [`Some open sessions are not known, and the deploy fails unless it can reach them: ${unknown.join('; ')}.`]),
    ],
    remarks: keptSettings(tasks, staying).map((line) => `${line.charAt(0).toUpperCase()}${line.slice(1)}.`),
  };
}

/** What readClosed() will read. */
export function closedAfter(declared: Catalog, existing: Existing, due: readonly Change[]): Closed {
  const direct = groupsBy('inherit', existing, due);
  const isDeclared = ({ name }: ExistingDatabase) => declared.databases.some((one) => one.name === name);
  const restricted = [...existing.databases.values()]
    .filter((database) => isDeclared(database) || !database.publicRights.includes('CONNECT'))
    .map((database) => ({ database, admitted: admittedAfter(database, declared, due) }));
  const closedTo = (role: string) => {
    const used = [role, ...groupsOf(role, direct)];
    return restricted
      .filter(({ database }) => role !== 'app' || isDeclared(database))
      .filter(({ admitted }) => !used.some((one) => admitted.has(one)))
      .map(({ database }) => database.name);
  };
  return new Map([...declared.roles.map(({ name }) => name), 'app'].map((role) => [role, closedTo(role)]));
}

/** The roles that have CONNECT in their own name. */
function admittedAfter({ name, connecting }: ExistingDatabase, declared: Catalog, due: readonly Change[]): Set<string> {
  const admitted = new Set(connecting);
  for (const change of due.filter((one) => 'database' in one && one.database === name)) {
    if (change.kind === 'change-owner' && admitted.delete(change.from)) admitted.add(change.to);
    if (change.kind === 'unshare') admitted.delete(change.group);
    if (change.kind === 'restrict-database') for (const role of [connectGroup, ...change.keeping]) admitted.add(role);
  }
  if (readDatabases(declared).includes(name)) admitted.add(readGroup(name));
  return admitted;
}
