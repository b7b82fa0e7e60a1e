/** Reads and ends the sessions of clients on every server. PostgreSQL checks many rights only when a session begins. */
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import type { Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import type { ClusterView } from '../access/view.js';
import type { Clock } from '../lib/clock.js';
import { InterruptedError, messageOf } from '../lib/errors.js';
import { found, notYet, waitUntil } from '../lib/wait.js';
import { queryOf, type Query } from './session.js';

/** A client of a server or of a pool. */
export interface Client {
  /** The role that has logged in. */
  readonly role: string;
  /** Null for physical replication. */
  readonly database: string | null;
  readonly isReplication: boolean;
  /** Null at the server's Unix socket. */
  readonly address: string | null;
  /** It is connected to PgBouncer. @default false */
  readonly isPooled?: boolean;
}

/** A session or replication connection of a server. One that comes through a pooler has the pooler's address. */
export interface Session extends Client {
  readonly server: string;
  readonly pid: number;
  /** Seconds since 1970 by its server's clock. With `pid`, it names the session. */
  readonly began: string;
  /** Of the client's certificate; null without one. */
  readonly certificate: { readonly subject: string; readonly issuer: string; readonly serial: string } | null;
}

export interface Server {
  readonly name: string;
  readonly query: Query;
}

export interface Ending {
  /** Whether it has to end. */
  readonly choose: (session: Session) => boolean;
  /** The superuser's sessions are offered too, except those of the servers and of our commands. @default false */
  readonly withSuperuser?: boolean;
  /** Milliseconds for each server. @default 60000, twice the default of max_standby_streaming_delay */
  readonly deadline?: number;
}

export interface Ended {
  readonly ended: readonly Session[];
  /** For each server where chosen sessions may be left: its name and why. The caller must not report success then. */
  readonly problems: readonly string[];
}

/** The servers that may have sessions. One whose container is stopped or gone has none, and a lost machine is never asked. */
export function serversOf({ nodes, machines = [] }: ClusterView, live: Live): Server[] {
  const isLost = (id: number) => machines.some((machine) => machine.id === id && machine.state === 'lost');
  return nodes
    .filter(
      ({ id, docker }) =>
        !['created', 'restarting', 'exited', 'dead', 'missing'].includes(docker.status) && !isLost(id),
    )
    .map(({ container: name, endpoint, postgres }) => {
      const problem = postgres.accepting ? 'its port is not published' : postgres.problem;
      return { name, query: endpoint ? queryOf(live, endpoint) : async () => Promise.reject(new Error(problem)) };
    });
}

export async function readServers(live: Live): Promise<Server[]> {
  return serversOf(await readExistingCluster(live, { askEntryPoint: false }), live);
}

const sessionsSql = `
  select pid, extract(epoch from backend_start)::text as began, usename as role, datname as database,
         backend_type = 'walsender' as "isReplication", host(client_addr) as address,
         case when client_dn is not null
           then json_build_object('subject', client_dn, 'issuer', issuer_dn, 'serial', client_serial::text) end as certificate
    from pg_stat_activity left join pg_stat_ssl using (pid)
   where backend_type in ('client backend', 'walsender') and pid <> pg_backend_pid() and usename !~ '^pgraft_'
     and (usename <> 'postgres' or $1 and client_addr is not null and application_name <> 'pgraft-cluster scripts')
   order by usename, datname, pid`;

/** Milliseconds. */
const queryDeadline = 10_000;

/** Those of the cluster's own roles are left out. */
export async function readSessions({ name, query }: Server, withSuperuser = false): Promise<Session[]> {
  const rows = await query<Omit<Session, 'server'>>(sessionsSql, { values: [withSuperuser], deadline: queryDeadline });
  return rows.map((row) => ({ server: name, ...row }));
}

/**
 * Ends the chosen sessions, and returns when they are gone. Call it after the change that keeps them from coming back.
 * A standby admits clients by the old rights until it has replayed that, so its sessions are judged up to that moment.
 */
export async function endSessions(
  { primary, servers, clock }: { readonly primary: Query; readonly servers: readonly Server[]; readonly clock: Clock },
  ending: Ending,
): Promise<Ended> {
  const [position] = await primary<{ lsn: string }>('select pg_current_wal_flush_lsn() as lsn');
  const ended = new Map<string, Session>();
  const problems = await Promise.all(
    servers.map(async (server) => {
      const record = (session: Session) => ended.set(`${server.name} ${session.pid} ${session.began}`, session);
      try {
        await endOn(server, position?.lsn ?? '', ending, { clock, record });
        return [];
      } catch (error) {
        if (error instanceof InterruptedError) throw error;
        return [messageOf(error)];
      }
    }),
  );
  return { ended: [...ended.values()], problems: problems.flat() };
}

const replayedSql = `
  select extract(epoch from clock_timestamp())::text as now
   where not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= $1::pg_lsn`;

const terminationSql = `
  select pg_terminate_backend(pid) from pg_stat_activity
   where pid || ' ' || extract(epoch from backend_start) = any ($1::text[])`;

async function endOn(
  server: Server,
  lsn: string,
  { choose, withSuperuser, deadline = 60_000 }: Ending,
  { clock, record }: { readonly clock: Clock; readonly record: (session: Session) => void },
): Promise<void> {
  const ask = async <Row>(text: string, value: unknown) =>
    server.query<Row>(text, { values: [value], deadline: queryDeadline });
  let replayedAt: string | undefined;
  let isFirst = true;
  const probe = async () => {
    replayedAt ??= (await ask<{ now: string }>(replayedSql, lsn))[0]?.now;
    // once before the replay too, which one of these sessions may be blocking
    if (replayedAt !== undefined || isFirst) {
      const sessions = await readSessions(server, withSuperuser);
      const chosen = sessions.filter((one) => Number(one.began) <= Number(replayedAt ?? Infinity) && choose(one));
      isFirst = false;
      if (chosen.length > 0) {
        await ask(
          terminationSql,
          chosen.map(({ pid, began }) => `${pid} ${began}`),
        );
        chosen.forEach(record);
        return notYet(`${describeSessions(chosen).join(', ')} did not end`);
      }
    }
    return replayedAt === undefined ? notYet('it has not replayed the change') : found(undefined);
  };
  await waitUntil(server.name, probe, { deadline, clock, fix: `${commandName('status')} tells more` });
}

/** One phrase for each role, kind and database, such as "2 sessions of web in shop". */
export function describeSessions(sessions: readonly Client[]): string[] {
  const phrases = new Map<string, number>();
  for (const { role, database, isReplication, isPooled = false } of sessions) {
    const where = database === null ? '' : ` in ${shownName(database)}`;
    const kind = isReplication ? 'replication connection' : 'session';
    const phrase = `${isPooled ? 'pool client' : kind} of ${shownName(role)}${where}`;
    phrases.set(phrase, (phrases.get(phrase) ?? 0) + 1);
  }
  return [...phrases].map(([phrase, count]) => `${count} ${count === 1 ? phrase : phrase.replace(' of ', 's of ')}`);
}
