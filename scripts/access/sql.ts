/** SQL over the published ports, with a deadline on everything. */
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { addressOf, type Endpoint } from '../../cluster/endpoints.js';
import { asOptions, sessionSettings } from '../../cluster/session-settings.js';
import { within } from '../lib/clock.js';
import { codeOf, messageOf } from '../lib/errors.js';
import { streamInto } from './container-socket.js';
import { deadlineOn, type Engine } from './engine.js';
import { openEngines, type Engines } from './engines.js';
import { tooManyConnections, type Patience } from './patience.js';

export const sessionOptions = optionsWith({});

/** The `options` connection parameter. */
function optionsWith(settings: Readonly<Record<string, string>>): string {
  return asOptions({ ...sessionSettings, ...settings });
}

export const { escapeIdentifier, escapeLiteral } = pg;

/** The psql command to run inside a container, where no password is needed. */
export const asSuperuser = ['psql', '--no-psqlrc', '--username', 'postgres', '--dbname', 'postgres'];

export interface SqlRow {
  readonly [column: string]: unknown;
}

export interface Sql {
  /**
   * Run one statement on a server as its superuser.
   *
   * @param deadline milliseconds for connecting and the statement together; a slow server gets more (patience.ts)
   * @param isFirm not even a slow server gets more. @default false
   * @throws Error with PostgreSQL's, or the connection's, message
   */
  query(
    endpoint: Endpoint,
    text: string,
    options: { values?: readonly unknown[]; deadline: number; isFirm?: boolean },
  ): Promise<SqlRow[]>;
  /** Whether that server refused our password, and was asked through its container. @default false */
  readonly refusesPassword?: (endpoint: Endpoint) => boolean;
  /** Whether a query has waited notably for that server. @default false */
  readonly wasSlow?: (endpoint: Endpoint) => boolean;
  /** End every connection. */
  close(): void;
}

export interface SessionOptions {
  /** @default postgres */
  readonly database?: string;
  /** Settings that add to or replace those of all our sessions. @default - none */
  readonly settings?: Readonly<Record<string, string>>;
}

export interface SqlOptions extends SessionOptions {
  /** Called once, when a server rejects the password, for one that may be newer. @default - there is no other */
  readonly renewPassword?: () => Promise<string | undefined>;
  /**
   * Finds the container of a server that rejects the password, to connect there without one.
   *
   * @default - the query fails
   */
  readonly containerOf?: (endpoint: Endpoint) => Promise<string | undefined>;
  /** @default - every deadline is firm */
  readonly patience?: Patience;
  /** @default - those of openEngines() */
  readonly engines?: Engines;
  /** Try TLS first, so that the servers log no refusal. @default - only on the machines of `hosts` */
  readonly prefersTls?: boolean;
}

interface Login extends SessionOptions {
  readonly password: string;
  readonly prefersTls?: boolean;
}

export interface Session {
  readonly client: pg.Client;
  readonly stream: Duplex;
}

/** How to reach a server. */
interface Route {
  readonly engine: Engine;
  readonly endpoint: Endpoint;
  /** If set, connect through this container instead of the endpoint. */
  readonly container: string | undefined;
  /** Milliseconds for which a login is repeated at a full server. */
  readonly retryFor: number;
  /** Ends the login. */
  readonly end: AbortSignal;
}

interface Kept {
  readonly session: Promise<Session>;
  readonly login: AbortController;
}

/** Milliseconds between login attempts while the server has no free connection. */
const retryPause = 50;
/** SQLSTATEs: invalid_password, invalid_authorization_specification. */
const wrongPassword = '28P01';
const notAuthorized = '28000';
const refusals = [wrongPassword, notAuthorized];

/**
 * Keeps one connection per server: wait loops poll many times a second, and each new connection costs the server a
 * process and a SCRAM exchange.
 *
 * @param password the superuser's
 */
export function openSql(
  password: string,
  { renewPassword, containerOf, patience, engines = openEngines(), ...options }: SqlOptions = {},
): Sql {
  let current = password;
  let renewal: Promise<string | undefined> | undefined;
  const sessions = new Map<string, Kept>();
  const refusing = new Map<string, string>();
  const drop = (key: string, kept: Kept) => {
    if (sessions.get(key) === kept) sessions.delete(key);
    kept.login.abort();
    kept.session.then(
      ({ client, stream }) => {
        // says goodbye without waiting for an answer; with TLS, the server would log a reset otherwise
        client.end().catch(() => undefined);
        stream.destroy();
      },
      () => undefined,
    );
  };
  // Forget a session when it closes, so that a stale connection is not mistaken for a failed server.
  const keep = (key: string, route: Omit<Route, 'end'>) => {
    const login = new AbortController();
    const kept = { login, session: open({ ...route, end: login.signal }, { password: current, ...options }) };
    sessions.set(key, kept);
    kept.session.then(
      ({ stream }) => {
        stream.once('close', () => {
          drop(key, kept);
        });
      },
      () => undefined,
    );
    return kept;
  };
  const ask: Sql['query'] = async (endpoint, text, { values = [], deadline, isFirm = false }) => {
    const key = addressOf(endpoint);
    const engine = engines.engineAt(endpoint);
    const limit = deadlineOn(engine, deadline);
    const patient = isFirm ? undefined : patience;
    const retryFor = Math.max(limit, patient?.limits.full ?? 0);
    const kept = sessions.get(key) ?? keep(key, { engine, endpoint, container: refusing.get(key), retryFor });
    try {
      const work = kept.session.then(async ({ client }) => client.query<SqlRow>(text, [...values]));
      return (await (patient?.wait(endpoint, limit, work) ?? within(limit, 'PostgreSQL', work))).rows;
    } catch (error) {
      // The connection survives a statement error, but distinguishing that case is not worth it.
      drop(key, kept);
      throw error;
    }
  };
  const askRenewing = async (...question: Parameters<typeof ask>) => {
    const tried = current;
    try {
      return await ask(...question);
    } catch (error) {
      if (codeOf(error) !== wrongPassword) throw error;
      current = (await (renewal ??= renewPassword?.())) ?? current;
      if (current === tried) throw error;
      return ask(...question);
    }
  };
  return {
    async query(endpoint, text, asking) {
      try {
        return await askRenewing(endpoint, text, asking);
      } catch (error) {
        const isNew = refusals.includes(codeOf(error)) && !refusing.has(addressOf(endpoint));
        const container = isNew ? await containerOf?.(endpoint) : undefined;
        if (container === undefined) throw error;
        refusing.set(addressOf(endpoint), container);
        return ask(endpoint, text, asking);
      }
    },
    refusesPassword: (endpoint) => refusing.has(addressOf(endpoint)),
    wasSlow: (endpoint) => patience?.wasSlow(endpoint) === true,
    close() {
      for (const [key, kept] of [...sessions]) drop(key, kept);
    },
  };
}

export interface ServerEndpoint {
  readonly id: number;
  readonly endpoint: Endpoint;
}

/** Is told why server `id` is missing from a result. */
export type OnUnknown = (id: number, problem: string) => void;

/** Runs `read` on all servers in parallel, and omits those where it fails. */
export async function readEach<S extends ServerEndpoint, T>(
  servers: readonly S[],
  read: (server: S) => Promise<T>,
  onUnknown?: OnUnknown,
): Promise<T[]> {
  const results = await Promise.allSettled(servers.map(read));
  for (const [index, { id }] of servers.entries()) {
    const result = results[index];
    if (result?.status === 'rejected') onUnknown?.(id, messageOf(result.reason));
  }
  return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
}

/** Retries on too_many_connections: other clients occupy even the superuser's reserved slots while they log in. */
async function open(route: Route, login: Login): Promise<Session> {
  const until = performance.now() + route.retryFor - 2 * retryPause;
  for (;;) {
    try {
      return await connect(route, login);
    } catch (error) {
      if (codeOf(error) !== tooManyConnections || performance.now() > until) throw error;
      await sleep(retryPause);
    }
  }
}

async function connect(
  { engine, endpoint, container, end }: Route,
  { password, database = 'postgres', settings = {}, prefersTls = false }: Login,
): Promise<Session> {
  const login = {
    user: 'postgres',
    database,
    password,
    application_name: 'pgraft-cluster scripts',
    options: optionsWith(settings),
    end,
  };
  if (container === undefined) return logInAt(engine, endpoint, login, prefersTls);
  return logInOn(streamInto(container, engine), endpoint, login, false);
}

/** Something has to end a login that gets no answer. */
type ClientLogin = pg.ClientConfig & ({ readonly connectionTimeoutMillis: number } | { readonly end: AbortSignal });

/**
 * Logs in with or without TLS, whichever the other end takes. The certificate is not verified: the connection does not
 * leave the server's machine except inside SSH, and the commands must work when the certificate has expired.
 *
 * @param endpoint with `container`, a port of that container's loopback
 */
export async function logInAt(
  engine: Engine,
  endpoint: Endpoint & { readonly container?: string },
  login: ClientLogin,
  prefersTls = false,
): Promise<Session> {
  const { container, port } = endpoint;
  const dial = () =>
    container === undefined ? streamTo(endpoint, engine) : streamInto(container, engine, String(port));
  const attempt = async (withTls: boolean) => logInOn(dial(), endpoint, login, withTls);
  const withTls = prefersTls || engine.machine !== undefined;
  try {
    return await attempt(withTls);
  } catch (error) {
    // SSH accepts every connection, and closes it if the port refuses
    if (engine.machine !== undefined && isClosed(error))
      throw new Error(`the connection to ${addressOf(endpoint)} is refused or closed at once`, { cause: error });
    if (!(withTls ? hasNoTls(error) : needsTls(error))) throw error;
    return attempt(!withTls).catch((second: unknown) => {
      throw hasNoTls(second) ? error : second;
    });
  }
}

/**
 * Whether a login in plain text gets as far as its password. It sends none that is valid.
 *
 * @param deadline milliseconds
 * @throws Error when there is no answer
 */
export async function acceptsPlaintext(engine: Engine, endpoint: Endpoint, deadline: number): Promise<boolean> {
  // no access rule refuses this role, which would look the same
  const login = { user: 'pgraft_pooler', database: 'none', password: 'none', connectionTimeoutMillis: deadline };
  try {
    (await logInOn(streamTo(endpoint, engine), endpoint, login, false)).stream.destroy();
    return true;
  } catch (error) {
    if (error instanceof pg.DatabaseError) return !needsTls(error);
    throw error;
  }
}

function isClosed(error: unknown): boolean {
  return ['EPIPE', 'ECONNRESET'].includes(codeOf(error)) || messageOf(error) === 'Connection terminated unexpectedly';
}

/** pg's error has no code. */
function hasNoTls(error: unknown): boolean {
  return messageOf(error) === 'The server does not support SSL connections';
}

/** PostgreSQL's messages may be translated, and PgBouncer's codes tell nothing. */
function needsTls(error: unknown): boolean {
  return codeOf(error) === notAuthorized || messageOf(error) === 'SSL required';
}

/** Logs in at a Unix socket inside a container. */
export async function logInInside(
  engine: Engine,
  { container, socket }: { readonly container: string; readonly socket: string },
  login: ClientLogin,
): Promise<Session> {
  return logInOn(streamInto(container, engine, socket), { host: container, port: 0 }, login, false);
}

/** A socket for logInOn(). It is connecting already, so pg's own call of connect() does nothing. */
export function streamTo(endpoint: Endpoint, engine: Engine): Duplex {
  const socket = engine.connect(endpoint);
  return Object.assign(socket, { connect: () => socket });
}

/** Every client is made here. Owning the stream lets the caller drop an unresponsive server without a termination handshake. */
async function logInOn(
  stream: Duplex,
  { host, port }: Endpoint,
  login: ClientLogin,
  withTls: boolean,
): Promise<Session> {
  // both override PGSSLMODE and similar variables
  const tls = { ssl: withTls && { rejectUnauthorized: false }, sslnegotiation: 'postgres' } as const;
  const client = new pg.Client({ host, port, ...login, ...tls, stream: () => stream });
  // a connection that breaks between two queries is noticed by the next query, which then drops it
  client.on('error', () => stream.destroy());
  const end = 'end' in login ? login.end : undefined;
  const giveUp = () => stream.destroy(new Error('the login was given up'));
  end?.addEventListener('abort', giveUp);
  try {
    const connected = client.connect();
    if (end?.aborted === true) giveUp();
    await connected;
  } catch (error) {
    stream.destroy();
    throw error;
  } finally {
    end?.removeEventListener('abort', giveUp);
  }
  return { client, stream };
}

/** Milliseconds. A timeout does not count as a rejected password. */
const loginDeadline = 1_000;

type LoginOutcome = 'accepted' | 'refused' | 'unknown';

/** Logs in as role `app` at each of `endpoints`. One refusal of the password counts more than all acceptances. */
export async function tryApplication(
  endpoints: readonly Endpoint[],
  password: string,
  { engineAt }: Engines,
  prefersTls = false,
): Promise<LoginOutcome> {
  const outcomes = await Promise.all(
    endpoints.map(async (endpoint) => tryLogin(endpoint, password, engineAt(endpoint), prefersTls)),
  );
  return (['refused', 'accepted'] as const).find((outcome) => outcomes.includes(outcome)) ?? 'unknown';
}

async function tryLogin(
  endpoint: Endpoint,
  password: string,
  engine: Engine,
  prefersTls: boolean,
): Promise<LoginOutcome> {
  const login = { user: 'app', database: 'app', password, connectionTimeoutMillis: deadlineOn(engine, loginDeadline) };
  try {
    const { client, stream } = await logInAt(engine, endpoint, login, prefersTls);
    await client.end().finally(() => stream.destroy());
    return 'accepted';
  } catch (error) {
    return error instanceof pg.DatabaseError && error.code === wrongPassword ? 'refused' : 'unknown';
  }
}
