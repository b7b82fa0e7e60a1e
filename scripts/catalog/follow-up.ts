/** Carries what the catalog says now into the open sessions of every server, and into the pools. */
import { shownName } from '../../cluster/catalog.js';
import type { Live } from '../access/open.js';
import { messageOf } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { forgetTasks, mustEnd, readClosed, readTasks, type Task } from './aftermath.js';
import { describeSessions, endSessions, readServers, readSessions } from './open-sessions.js';
import type { Client, Ending, Server } from './open-sessions.js';
import { clientSettings, endPoolClients, readPoolClients, readPoolers, renewPools } from './pools.js';
import type { PoolOutcome, Poolers } from './pools.js';
import type { Wanted } from './removed-roles.js';
import type { Query } from './session.js';

/** Everything that clients are connected to. */
export interface Places {
  readonly primary: Query;
  readonly servers: readonly Server[];
  readonly poolers: Poolers;
}

export async function readPlaces(live: Live, primary: Query): Promise<Places> {
  const [servers, poolers] = await Promise.all([readServers(live), readPoolers(live)]);
  return { primary, servers, poolers };
}

/** Ends the chosen sessions of the servers and clients of the pools. As endSessions(), it follows the change. */
export async function endEverywhere(
  { poolers, ...places }: Places,
  ending: Ending & { readonly choose: (client: Client) => boolean },
): Promise<PoolOutcome & { readonly ended: readonly Client[] }> {
  // First, or these clients would make their pool try logins that fail, and it would reject the next good client.
  const early = await endPoolClients(poolers, ending.choose);
  const sessions = await endSessions({ ...places, clock: poolers.clock }, ending);
  // the pool for reads admits them until its standbys have replayed the change
  const late = early.problems.length > 0 ? { ...early, ended: [] } : await endPoolClients(poolers, ending.choose);
  return {
    ended: [...sessions.ended, ...early.ended, ...late.ended],
    problems: [...sessions.problems, ...late.problems],
    older: late.older,
  };
}

/** Call it once the roles and databases are as declared. @throws Error when a server or a pooler may not have followed a change */
export async function followUp(declared: Wanted, places: Places, report: Pick<Report, 'note'>): Promise<void> {
  const [tasks, closed] = await Promise.all([readTasks(places.primary), readClosed(declared, places.primary)]);
  const { ended, problems } = await endEverywhere(places, {
    choose: (client: Client) => mustEnd(client, declared, closed, tasks),
    // without a task, there is no change that a standby has yet to replay
    ...(tasks.length === 0 && { deadline: 10_000 }),
  });
  for (const phrase of describeSessions(ended)) report.note(`✓ ended ${phrase}`);
  // start and deploy show only the lines of a hook that begin in one of these two ways
  const warn = (line: string) => {
    report.note(`warning: ${line}`);
  };
  const ofPools = await followSettings(tasks, places, warn);
  if (tasks.length + ended.length > 0 && problems.length + ofPools.length > 0)
    throw new Error([...new Set([...problems, ...ofPools])].join('; '));
  for (const problem of problems) warn(`open sessions were not checked: ${problem}`);
  if (tasks.length > 0) await forgetTasks(places.primary);
}

/** @returns the problems */
async function followSettings(
  tasks: readonly Task[],
  places: Places,
  warn: (line: string) => void,
): Promise<readonly string[]> {
  const changed = tasks.filter((task) => task.kind === 'renew-pools');
  if (changed.length === 0) return [];
  const { clients } = await readClients(places);
  const { problems, older, busy, keeping } = await renewPools(places.poolers, changed);
  for (const line of keptSettings(tasks, clients)) warn(line);
  for (const container of busy)
    warn(`a transaction in ${container} is still open, and keeps its settings until it ends`);
  for (const role of keeping)
    warn(
      `pool clients of ${shownName(role)} that have a connection to themselves, as for LISTEN or a temporary table, keep their former settings until they give it up or reconnect`,
    );
  for (const container of older)
    warn(
      `${container} is of an older version: it keeps the former defaults, such as the time zone, until it is replaced`,
    );
  return problems;
}

/** The clients of the servers and the pools that answer, and why the others do not. */
export async function readClients({
  servers,
  poolers,
}: Omit<Places, 'primary'>): Promise<{ clients: Client[]; problems: string[] }> {
  const [pools, ...answers] = await Promise.all([
    readPoolClients(poolers),
    ...servers.map(async (server) =>
      readSessions(server).then(
        (clients) => ({ clients, problems: [] }),
        (error: unknown) => ({ clients: [], problems: [`${server.name}: ${messageOf(error)}`] }),
      ),
    ),
  ]);
  const all = [...answers, pools];
  return { clients: all.flatMap((one): Client[] => one.clients), problems: all.flatMap((one) => one.problems) };
}

/** What `clients` keep of the settings that change, because only cutting them off would change it. */
export function keptSettings(tasks: readonly Task[], clients: readonly Client[]): string[] {
  const changed = tasks.filter((task) => task.kind === 'renew-pools');
  return [...new Set(changed.map(({ role }) => role))].flatMap((role) => {
    const own = clients.filter((client) => client.role === role);
    const names = new Set(changed.filter((task) => task.role === role).map(({ setting }) => setting.toLowerCase()));
    const kept = clientSettings.filter((name) => names.has(name));
    return [
      ...(own.some(({ isPooled }) => isPooled !== true)
        ? [`sessions of ${shownName(role)} outside the pools keep their former settings until they reconnect`]
        : []),
      ...(kept.length > 0 && own.some(({ isPooled }) => isPooled === true)
        ? [`connected pool clients of ${shownName(role)} keep their former ${kept.join(', ')} until they reconnect`]
        : []),
    ];
  });
}
