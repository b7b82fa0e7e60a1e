/** SQL over the published ports, with a deadline on everything. */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { within } from '../lib/clock.js';
import type { Endpoint } from './docker.js';
import { streamInto } from './container-socket.js';

/** Sent when a session begins, which wins over postgresql.conf, ALTER DATABASE and ALTER ROLE. */
const settings = {
  // clusters of older versions have the extension there, others in pg_catalog
  search_path: 'public',
  role: 'none',
  // what cannot be loaded, or raises an error at each login, would keep us out
  session_preload_libraries: '',
  local_preload_libraries: '',
  event_triggers: 'off',
  default_transaction_read_only: 'off',
  // a standby has no serializable transactions
  default_transaction_isolation: 'read committed',
  default_transaction_deferrable: 'off',
  statement_timeout: '0',
  transaction_timeout: '0',
  lock_timeout: '0',
  idle_session_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  client_min_messages: 'warning',
  DateStyle: 'ISO',
  IntervalStyle: 'postgres',
  bytea_output: 'hex',
  standard_conforming_strings: 'on',
} as const;

/** For the parameter `options` of a connection: blanks separate options there, unless a backslash stands before them. */
export const sessionOptions = Object.entries(settings)
  .map(([name, value]) => `-c ${name}=${value.replaceAll(' ', '\\ ')}`)
  .join(' ');

/** On the server itself, where no password is needed. */
export const asSuperuser = ['psql', '--no-psqlrc', '--username', 'postgres', '--dbname', 'postgres'];

export interface SqlRow {
  readonly [column: string]: unknown;
}

export interface Sql {
  /**
   * Run one statement on a server as its superuser.
   *
   * @param deadline milliseconds for connecting and the statement together
   * @throws Error with PostgreSQL's, or the connection's, message
   */
  query(
    endpoint: Endpoint,
    text: string,
    options: { values?: readonly unknown[]; deadline: number },
  ): Promise<SqlRow[]>;
  /** Whether that server refused our password, and was asked through its container. @default false */
  readonly refusesPassword?: (endpoint: Endpoint) => boolean;
  /** End every connection. */
  close(): void;
}

export interface SqlOptions {
  /** @default postgres */
  readonly database?: string;
  /** The container of a server that refuses the password: it is asked there, where none is needed. @default - the refusal is the answer */
  readonly containerOf?: (endpoint: Endpoint) => Promise<string | undefined>;
}

interface Session {
  readonly client: pg.Client;
  readonly stream: Duplex;
}

/** Where a session begins. */
interface Way {
  readonly endpoint: Endpoint;
  /** Instead of the endpoint. */
  readonly container: string | undefined;
  readonly deadline: number;
}

/** Milliseconds: docker takes its time to begin a process in a container. */
const containerDeadline = 5_000;
/** Milliseconds between two logins where others have used up the connections. */
const crowdedPause = 50;
/** SQLSTATEs: a wrong password, or none that could be right; too many connections. */
const refusals = ['28P01', '28000'];
const crowded = '53300';

/**
 * One connection a server, kept while it works: a wait looks many times a second, and each new connection costs the
 * server a process and a SCRAM exchange.
 *
 * @param password the superuser's
 */
export function openSql(password: string, { database = 'postgres', containerOf }: SqlOptions = {}): Sql {
  const sessions = new Map<string, Promise<Session>>();
  const refusing = new Map<string, string>();
  const drop = (key: string, session: Promise<Session>) => {
    if (sessions.get(key) === session) sessions.delete(key);
    session.then(
      ({ stream }) => stream.destroy(),
      () => undefined,
    );
  };
  // one that its server has ended meanwhile says nothing about the server
  const keep = (key: string, session: Promise<Session>) => {
    sessions.set(key, session);
    session.then(
      ({ stream }) => {
        stream.once('close', () => {
          drop(key, session);
        });
      },
      () => undefined,
    );
  };
  const ask = async (endpoint: Endpoint, text: string, values: readonly unknown[], deadline: number) => {
    const key = keyOf(endpoint);
    const container = refusing.get(key);
    const limit = container === undefined ? deadline : Math.max(deadline, containerDeadline);
    const session = sessions.get(key) ?? open({ endpoint, container, deadline: limit }, { password, database });
    if (!sessions.has(key)) keep(key, session);
    try {
      const work = session.then(async ({ client }) => client.query<SqlRow>(text, [...values]));
      return (await within(limit, 'PostgreSQL', work)).rows;
    } catch (error) {
      // an error of the statement leaves a good connection, but telling the two apart is not worth it
      drop(key, session);
      throw error;
    }
  };
  return {
    async query(endpoint, text, { values = [], deadline }) {
      try {
        return await ask(endpoint, text, values, deadline);
      } catch (error) {
        const isNew = refusals.includes(codeOf(error)) && !refusing.has(keyOf(endpoint));
        const container = isNew ? await containerOf?.(endpoint) : undefined;
        if (container === undefined) throw error;
        refusing.set(keyOf(endpoint), container);
        return ask(endpoint, text, values, deadline);
      }
    },
    refusesPassword: (endpoint) => refusing.has(keyOf(endpoint)),
    close() {
      for (const [key, session] of [...sessions]) drop(key, session);
    },
  };
}

function keyOf({ host, port }: Endpoint): string {
  return `${host}:${port}`;
}

function codeOf(error: unknown): string {
  return error instanceof pg.DatabaseError ? (error.code ?? '') : '';
}

/** Sessions that come again and again take the superuser's connections too, for as long as they log in: so it is tried again. */
async function open(way: Way, login: { password: string; database: string }): Promise<Session> {
  const until = performance.now() + way.deadline - 2 * crowdedPause;
  for (;;) {
    try {
      return await connect(way, login);
    } catch (error) {
      if (codeOf(error) !== crowded || performance.now() > until) throw error;
      await sleep(crowdedPause);
    }
  }
}

async function connect(
  { endpoint: { host, port }, container, deadline }: Way,
  { password, database }: { password: string; database: string },
): Promise<Session> {
  // our own stream, so that a server that no longer answers is left without saying goodbye
  const stream = container === undefined ? new Socket() : streamInto(container);
  const client = new pg.Client({
    host,
    port,
    user: 'postgres',
    database,
    password,
    application_name: 'pgraft-cluster scripts',
    options: sessionOptions,
    // not what the shell's PGSSLMODE and the like ask for: the servers are on this machine
    ssl: false,
    sslnegotiation: 'postgres',
    connectionTimeoutMillis: deadline,
    stream: () => stream,
  });
  // a connection that breaks between two queries is noticed by the next query, which then drops it
  client.on('error', () => stream.destroy());
  try {
    await client.connect();
  } catch (error) {
    stream.destroy();
    throw error;
  }
  return { client, stream };
}

/** Milliseconds; a server that does not answer says nothing about its passwords. */
const loginDeadline = 1_000;
const wrongPassword = '28P01';

/** Any of `endpoints` refuses `password` of role `app`. */
export async function refusesApplication(endpoints: readonly Endpoint[], password: string): Promise<boolean> {
  return (await Promise.all(endpoints.map(async (endpoint) => isRefused(endpoint, password)))).includes(true);
}

async function isRefused({ host, port }: Endpoint, password: string): Promise<boolean> {
  const login = { host, port, user: 'app', database: 'app', password };
  // not what the shell's PGSSLMODE and the like ask for: the servers are on this machine
  const client = new pg.Client({
    ...login,
    ssl: false,
    sslnegotiation: 'postgres',
    connectionTimeoutMillis: loginDeadline,
  });
  client.on('error', () => undefined);
  try {
    await client.connect();
    await client.end();
    return false;
  } catch (error) {
    return error instanceof pg.DatabaseError && error.code === wrongPassword;
  }
}
