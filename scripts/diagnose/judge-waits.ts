/** Findings about clients that wait now: for a lock, for a pool, or for a free connection. Pure. */
import { shownName } from '../../cluster/catalog.js';
import { isReplay, isSession, type Party, type Queue } from './blocking.js';
import { countText, doingText, endCommand, grouped, isOwn, limits, preparedRemedy } from './finding.js';
import { preparedText, seeStatus, sessionText, timeText, type Finding, type Weighed } from './finding.js';
import type { PoolReading, ServerReading } from './readings.js';

type Explanation = Pick<Finding, 'cause' | 'remedy' | 'command'>;

function longestWait({ root, waiting }: Queue): number {
  return Math.max(...[root, ...waiting].map(({ waits }) => waits?.seconds ?? 0));
}

export function isLasting(queue: Queue): boolean {
  return longestWait(queue) >= limits.wait;
}

export function lockFinding(queue: Queue): Weighed {
  const { root, waiting, tree } = queue;
  const sessions = [...waiting, ...(root.blockers.length > 0 ? [root] : [])].filter((party) => !isReplay(party));
  const servers = [...new Set(waiting.map(({ server }) => server.name))].join(', ');
  const time = timeText(longestWait(queue));
  const problem =
    sessions.length === 0
      ? `The replay of WAL on ${servers} has waited for ${time}, so the rows there grow older`
      : `${countText(sessions.length, 'session')} on ${servers} ${sessions.length === 1 ? 'has' : 'have'} waited for a lock for up to ${time}`;
  const where = { server: root.server.name, database: root.holder.database };
  const kind = sessions.length === 0 ? 'replay' : 'lock';
  return { kind, ...where, problem, ...explain(root), tree, weight: sessions.length };
}

function explain(root: Party): Explanation {
  const { server, holder, blockers } = root;
  if (!isSession(holder)) {
    const cause = `${preparedText(holder)} has kept its locks for ${timeText(holder.seconds)}`;
    return { cause, ...preparedRemedy(holder) };
  }
  if (blockers.length > 0) {
    // ending the replay would stop the server
    const victim = [root, ...blockers].find((party) => !isReplay(party)) ?? root;
    const command = isSession(victim.holder) ? endCommand(victim.server.name, [victim.holder]) : null;
    const cause = 'they wait for each other, and PostgreSQL breaks such a deadlock only after deadlock_timeout';
    return { cause, remedy: 'End one of them, which rolls its transaction back', command };
  }
  if (isReplay(root))
    return { cause: `${server.name} has yet to replay the end of a transaction that holds the lock`, ...seeStatus };
  const cause = `${sessionText(holder)} on ${server.name} ${doingText(holder)}`;
  // the server defers the end of such a session
  if (holder.waitEvent === 'SyncRep' && (holder.stateSeconds ?? 0) >= limits.wait) return { cause, ...seeStatus };
  // a root that waits has lost its own blocker during the reading
  const isPassing = root.waits !== null || (holder.seconds !== null && holder.seconds < 1);
  if (isPassing && root.blocked.every(({ waits }) => waits?.lock === 'a row')) {
    const remedy = 'Ending one would not help. Let fewer clients change the same row at once';
    return { cause: 'many short transactions take turns at the same row', remedy, command: null };
  }
  const command = endCommand(server.name, [holder]);
  if (isOwn(holder)) return { cause, remedy: "It is the cluster's own work. Wait for it, or make it fail", command };
  const effect = holder.beganAt === null ? 'releases its locks' : 'rolls its transaction back';
  return { cause, remedy: `End that session, which ${effect}`, command };
}

/** @param queues those that are findings */
export function poolFinding(pool: PoolReading, servers: readonly ServerReading[], queues: readonly Queue[]): Weighed {
  const { pooler, user, database, waiting, longestWait: seconds } = pool;
  const clients = `${countText(waiting, 'client')} of ${shownName(user)} in ${shownName(database)}`;
  const problem = `${clients} ${waiting === 1 ? 'has' : 'have'} waited at the pool of ${pooler} for up to ${timeText(seconds)}`;
  return { kind: 'pool', server: pooler, database, problem, ...explainPool(pool, servers, queues), weight: waiting };
}

function explainPool(pool: PoolReading, servers: readonly ServerReading[], queues: readonly Queue[]): Explanation {
  if (pool.busy === 0) return { cause: 'the pool gets no connection to a server', ...seeStatus };
  const busy = `other clients have its ${countText(pool.busy, 'connection')}`;
  const sessionsOn = ({ name, sessions }: ServerReading) =>
    sessions.filter(
      ({ pid, role, database }) =>
        role === pool.user && database === pool.database && pool.processes[name]?.includes(pid) === true,
    );
  const all = new Set<Party['holder']>(servers.flatMap(sessionsOn));
  const [blocked] = queues
    .map(({ root, waiting }) => ({ root, count: waiting.filter(({ holder }) => all.has(holder)).length }))
    .sort((a, b) => b.count - a.count);
  if (blocked !== undefined && blocked.count > 0) {
    const { cause, ...end } = explain(blocked.root);
    return { cause: `${busy}, with ${blocked.count} waiting for a lock: ${cause}`, ...end };
  }
  for (const server of servers) {
    // a transaction that has failed keeps its connection, and has no time of its beginning
    const slow = sessionsOn(server).filter(
      ({ state, seconds, stateSeconds }) => state !== 'idle' && (seconds ?? stateSeconds ?? 0) >= limits.wait,
    );
    const [oldest] = slow.sort((a, b) => (b.seconds ?? 0) - (a.seconds ?? 0));
    if (oldest === undefined) continue;
    const same = slow.filter(({ beganAt }) => (beganAt === null) === (oldest.beganAt === null));
    return {
      cause: `${busy}. Of these, ${sessionText(oldest)} on ${server.name} ${doingText(oldest)}: ${oldest.statement}`,
      remedy: `End the pool's ${countText(same.length, 'slow transaction')} there, which rolls the changes back`,
      command: endCommand(server.name, same),
    };
  }
  const remedy = 'Make the costliest statements faster, or raise pooler.connections and deploy';
  return { cause: `${busy} for short transactions, and more arrive than these can serve`, remedy, command: null };
}

export function connectionFindings({ name, sessions, connections }: ServerReading): Weighed[] {
  const clients = sessions.filter(({ type }) => type === 'client backend');
  const [most] = grouped(
    clients.filter((session) => !isOwn(session)),
    ({ role, database }) => [role, database],
  ).sort((a, b) => b.length - a.length);
  if (clients.length < connections || most === undefined) return [];
  const idle = most.filter(({ state }) => state === 'idle');
  const login = `${shownName(most[0].role ?? 'unknown')} in ${shownName(most[0].database ?? 'unknown')}`;
  const lasting = 'Let the application open fewer or use the pooler, or raise max_connections';
  return [
    {
      ...{ kind: 'connections', server: name, database: null, weight: clients.length },
      problem: `${name} refuses new clients, because all of its ${connections} connections for them are in use`,
      cause: `${login} has ${countText(most.length, 'connection')}, with ${idle.length} idle`,
      remedy: idle.length === 0 ? lasting : `${lasting}. For now, end the idle ones`,
      command: idle.length === 0 ? null : endCommand(name, idle),
    },
  ];
}
