/** What a finding is, from when on something is one, and the words and commands that several kinds share. Pure. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { psqlCommand } from '../lib/pasted-sql.js';
import type { Prepared, Session } from './read-activity.js';

/** The worst first: what stops clients now, then what will stop or slow them, then what only costs room. */
export const kinds = [
  'exhausted-key',
  'lock',
  'connections',
  'pool',
  'replay',
  'key',
  'prepared-transaction',
  'idle-transaction',
  'long-transaction',
  'slot',
  'dead-rows',
  'invalid-index',
  'unused-index',
] as const;

/** A session or a prepared transaction, with those that wait for it. */
export interface Blocker {
  readonly server: string;
  /** Null for a prepared transaction. */
  readonly pid: number | null;
  readonly who: string;
  readonly statement: string;
  /** What it waits for, and for how long; null if it does not. */
  readonly waits: { readonly lock: string; readonly seconds: number } | null;
  readonly blocks: readonly Blocker[];
}

export interface Finding {
  readonly kind: (typeof kinds)[number];
  /** The server or pooler on which it was found. */
  readonly server: string;
  /** Null if it concerns all. */
  readonly database: string | null;
  readonly problem: string;
  readonly cause: string;
  /** What to do, and what that costs. */
  readonly remedy: string;
  /** For a shell. Null if no command ends the problem. */
  readonly command: string | null;
  readonly tree?: Blocker;
}

/** A finding, with its size among those of its kind. */
export type Weighed = Finding & { readonly weight: number };

/** Times are in seconds. */
export const limits = {
  /** Below that of the status, so that the diagnosis names whatever the status points to. */
  wait: 5,
  /** Also for a prepared transaction, and for a slot without a consumer. */
  transaction: 60,
  /** Transactions by which a slot holds vacuum back, without a consumer and with one. */
  idleSlot: 1_000,
  activeSlot: 5_000_000,
  deadRows: 10_000,
  /** Of the range of a sequence or a key. */
  usedShare: 0.75,
  /** A shorter time would miss the index of a weekly report. */
  unusedFor: 7 * 24 * 3600,
  unusedBytes: 1024 ** 2,
};

export function timeText(seconds: number): string {
  return seconds < 1 ? '0s' : prettyMs(Math.floor(seconds) * 1000, { unitCount: 2 });
}

export function numberText(number: number | bigint): string {
  return number.toLocaleString('en-US');
}

/** Such as `1 session` or `2 sessions`. */
export function countText(number: number, noun: string): string {
  return `${numberText(number)} ${noun}${number === 1 ? '' : 's'}`;
}

/** Those of the cluster's commands, checks, backups and replication. Only a superuser can pass for one. */
export function isOwn({ type, role, application }: Session): boolean {
  if (role === null || role === 'postgres')
    return type.startsWith('pgraft') || /^(pgraft|pgBackRest)/.test(application);
  return ['pgraft_replication', 'pgraft_pooler', 'pgraft_exporter'].includes(role);
}

export function isIdle({ state }: Session): boolean {
  return state?.startsWith('idle') === true;
}

/** Such as `session 42 (app in shop, psql)`. */
export function sessionText({ pid, type, role, database, application }: Session): string {
  if (type === 'startup') return 'the replay of WAL';
  const login = [role, database].flatMap((name) => (name === null ? [] : shownName(name))).join(' in ');
  return `${type === 'client backend' ? 'session' : type} ${pid} (${[login, application].filter(Boolean).join(', ')})`;
}

/** Completes a sentence about the session. */
export function doingText(session: Session): string {
  const { seconds, stateSeconds, waitEvent } = session;
  if (seconds === null) return `has been ${session.state ?? 'idle'} for ${timeText(stateSeconds ?? 0)}`;
  const open = `a transaction that began ${timeText(seconds)} ago`;
  if (isIdle(session)) return `has been idle for ${timeText(stateSeconds ?? 0)} in ${open}`;
  return `${waitEvent === 'SyncRep' ? 'waits for the standbys to confirm' : 'runs'} ${open}`;
}

export function preparedText({ name, role, database }: Prepared): string {
  return `the prepared transaction ${JSON.stringify(name)} (${shownName(role ?? 'unknown')} in ${shownName(database)})`;
}

/**
 * Ends sessions that all have a transaction, or that all have none and one state. It ends nothing else if it is run late: a process
 * that got the same number, or a pool's connection that serves another client by then, has begun later.
 */
export function endCommand(server: string, sessions: readonly Session[]): string {
  const column = sessions.some(({ beganAt }) => beganAt === null) ? 'backend_start' : 'xact_start';
  // in UTC, so that the order of the texts is that of the times
  const times = sessions.map(({ beganAt, connectedAt }) => (column === 'xact_start' ? beganAt : connectedAt)).sort();
  const [state = null] = sessions.map((session) => session.state);
  const idle = column === 'backend_start' && state !== null ? ` and state = '${state}'` : '';
  const which = `pid in (${sessions.map(({ pid }) => pid).join(', ')}) and ${column} <= '${times.at(-1) ?? ''}'${idle}`;
  return psqlCommand(server, 'postgres', `select pg_terminate_backend(pid) from pg_stat_activity where ${which}`);
}

export const seeStatus = { remedy: 'The status says why', command: commandName('status') };

export function preparedRemedy({ name, database }: Prepared): Pick<Finding, 'remedy' | 'command'> {
  return {
    remedy: 'Let its transaction manager finish it. If none will, roll it back, which discards its changes',
    command: psqlCommand('', database, `rollback prepared '${name.replaceAll("'", "''")}'`),
  };
}

export function grouped<T>(items: readonly T[], keyOf: (item: T) => unknown): [T, ...T[]][] {
  const groups = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const key = JSON.stringify(keyOf(item));
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return [...groups.values()];
}
