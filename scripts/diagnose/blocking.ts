/** Works out who blocks whom across all servers, and finds the session at the root of each queue. Pure. */
import { isOwn, preparedText, sessionText, type Blocker } from './finding.js';
import type { Prepared, Session } from './read-activity.js';
import type { ServerReading } from './readings.js';

export interface Party {
  readonly server: ServerReading;
  readonly holder: Session | Prepared;
  waits: Blocker['waits'];
  readonly blockers: Party[];
  readonly blocked: Party[];
}

export interface Queue {
  readonly root: Party;
  /** All that wait for the root, directly or not. */
  readonly waiting: readonly Party[];
  readonly tree: Blocker;
}

const lockNames: Readonly<Record<string, string>> = {
  relation: 'a table',
  tuple: 'a row',
  transactionid: 'a row',
  virtualxid: 'the end of a transaction',
  advisory: 'an advisory lock',
};

export function isSession(holder: Session | Prepared): holder is Session {
  return 'pid' in holder;
}

/** A queue for each party that blocks others and waits for none, and for each cycle. The root of a cycle waits too. */
export function queuesOf(servers: readonly ServerReading[]): Queue[] {
  const parties = partiesOf(servers);
  const queues = parties.filter(({ blockers, blocked }) => blockers.length === 0 && blocked.length > 0).map(queueOf);
  const placed = new Set(queues.flatMap(({ waiting }) => waiting));
  for (const party of parties) {
    if (party.blockers.length === 0 || placed.has(party)) continue;
    const queue = queueOf(onCycle(party));
    for (const one of [queue.root, ...queue.waiting]) placed.add(one);
    queues.push(queue);
  }
  return queues;
}

function partiesOf(servers: readonly ServerReading[]): Party[] {
  const parties = new Map<string, Party>();
  const find = (server: ServerReading, id: number | string | null) => parties.get(JSON.stringify([server.id, id]));
  for (const server of servers) {
    for (const holder of [...server.sessions, ...server.prepared]) {
      const id = isSession(holder) ? holder.pid : holder.name;
      parties.set(JSON.stringify([server.id, id]), { server, holder, waits: null, blockers: [], blocked: [] });
    }
  }
  const primary = servers.find(({ isPrimary }) => isPrimary);
  /** A standby's replay holds a lock for a transaction of the primary, and only that transaction can release it. */
  const behind = (blocker: Party, relation: string | null) => {
    if (primary === undefined || relation === null || !isReplay(blocker)) return blocker;
    const lock = primary.exclusiveLocks.find(({ relations }) => relations.includes(relation));
    return (lock && find(primary, lock.pid ?? lock.prepared)) ?? blocker;
  };
  for (const server of servers) {
    for (const { pid, seconds, lock, relation, blockers, prepared } of [...server.waits, ...replayConflicts(server)]) {
      const party = find(server, pid);
      if (party === undefined) continue;
      party.waits = { lock: lockNames[lock] ?? (lock === 'rows' ? 'old rows' : `a lock (${lock})`), seconds };
      for (const found of [...blockers, ...prepared].flatMap((id) => find(server, id) ?? [])) {
        // while replay still waits for the lock, the standby's own reader is in the way
        const isQueued = server.waits.some((wait) => wait.relation === relation && find(server, wait.pid) === found);
        const blocker = isQueued ? found : behind(found, relation);
        party.blockers.push(blocker);
        blocker.blocked.push(party);
      }
    }
  }
  return [...parties.values()];
}

export function isReplay({ holder }: Party): boolean {
  return isSession(holder) && holder.type === 'startup';
}

/** PostgreSQL does not say for whom replay waits before it removes rows. The oldest snapshot is the first to conflict. */
function replayConflicts({ sessions, replaySeconds }: ServerReading): ServerReading['waits'] {
  const replay = sessions.find(({ type }) => type === 'startup');
  if (replay === undefined || !/^(RecoveryConflict|BufferPin)/.test(replay.waitEvent ?? '')) return [];
  const [reader] = sessions
    .filter((session) => session.heldBack !== null && session.seconds !== null && !isOwn(session))
    .sort((a, b) => (b.heldBack ?? 0) - (a.heldBack ?? 0) || (b.seconds ?? 0) - (a.seconds ?? 0));
  if (reader === undefined) return [];
  const seconds = Math.min(reader.seconds ?? 0, replaySeconds ?? Infinity);
  return [{ pid: replay.pid, seconds, lock: 'rows', relation: null, blockers: [reader.pid], prepared: [] }];
}

/** @param start no root is above it */
function onCycle(start: Party): Party {
  const seen = new Set<Party>();
  let party = start;
  for (; !seen.has(party); party = party.blockers[0] ?? party) seen.add(party);
  return party;
}

/** A session waits for all that are ahead of it. It is shown once, under the one that is nearest to the root. */
function queueOf(root: Party): Queue {
  const children = new Map<Party, Party[]>([[root, []]]);
  for (const [party, own] of children) {
    for (const next of party.blocked) {
      if (children.has(next)) continue;
      own.push(next);
      children.set(next, []);
    }
  }
  const treeOf = (party: Party): Blocker => {
    const { server, holder, waits } = party;
    const what = isSession(holder)
      ? { pid: holder.pid, who: sessionText(holder), statement: holder.statement }
      : { pid: null, who: preparedText(holder), statement: '' };
    const blocks = (children.get(party) ?? []).toSorted((a, b) => (b.waits?.seconds ?? 0) - (a.waits?.seconds ?? 0));
    return { server: server.name, ...what, waits, blocks: blocks.map(treeOf) };
  };
  return { root, waiting: [...children.keys()].slice(1), tree: treeOf(root) };
}
