/** Makes the pools follow a change of a role. PgBouncer keeps clients, server connections, defaults and keys of its own. */
import { withoutLost } from '../../cluster/hosts.js';
import { commandName } from '../../base/commands.mjs';
import { answeringObjects } from '../access/docker.js';
import type { Live } from '../access/open.js';
import { withConsole, type PoolConsole } from '../access/pool-console.js';
import { escapeIdentifier } from '../access/sql.js';
import { ofPooler, runIn } from '../access/image/client.js';
import { InterruptedError, messageOf } from '../lib/errors.js';
import { found, waitUntil } from '../lib/wait.js';
import type { Client } from './open-sessions.js';

export interface Poolers extends Pick<Live, 'docker' | 'clock'> {
  /** Those that may run. */
  readonly containers: readonly string[];
  /** Why the poolers of some machines are not known. */
  readonly problems: readonly string[];
}

export interface PoolOutcome {
  /** For each pooler that did not do it: its name and why. */
  readonly problems: readonly string[];
  /** The poolers of an older version, which have no console. */
  readonly older: readonly string[];
}

export async function readPoolers({ prefix, docker, clock }: Live): Promise<Poolers> {
  const { poolers = [], machines = [] } = await answeringObjects(prefix, docker);
  const containers = poolers.filter(({ status }) => ['running', 'paused'].includes(status)).map((one) => one.container);
  // each machine has poolers, or none has
  const silent = poolers.length === 0 ? [] : withoutLost(machines);
  return { docker, clock, containers, problems: silent.flatMap(({ problem }) => problem ?? []) };
}

interface PoolWork {
  /** Milliseconds. @default 20000 */
  readonly deadline?: number;
  /** In place of the work, for a pooler without a console. @default - nothing */
  readonly inOlder?: (container: string) => Promise<void>;
}

/** `work` is repeated until it succeeds: a deploy may be replacing the pooler, or its standby be behind. */
async function inEachPooler(
  { docker, clock, containers, problems }: Poolers,
  work: (console: PoolConsole, container: string) => Promise<void>,
  { deadline = 20_000, inOlder }: PoolWork = {},
): Promise<PoolOutcome> {
  const [failures, older] = [[...problems], [] as string[]];
  const fix = `${commandName('status')} tells more`;
  await Promise.all(
    containers.map(async (container) => {
      const probe = async () => {
        const outcome = await withConsole(docker, container, async (one) => work(one, container));
        if (outcome === 'no-console') await inOlder?.(container);
        return found(outcome);
      };
      try {
        if ((await waitUntil(container, probe, { deadline, clock, fix })) === 'no-console') older.push(container);
      } catch (error) {
        if (error instanceof InterruptedError) throw error;
        failures.push(messageOf(error));
      }
    }),
  );
  return { problems: failures, older: older.sort() };
}

type PoolClient = Client & { readonly id: number };

async function clientsOf({ ask }: PoolConsole): Promise<PoolClient[]> {
  const rows = await ask<Record<'user' | 'database' | 'replication' | 'state' | 'addr', string> & { id: number }>(
    'show clients',
  );
  return rows
    .filter(({ user, state, addr }) => !user.startsWith('pgraft_') && !state.includes('cancel') && addr !== 'unix')
    .map(({ id, user, database, replication, addr }) => ({
      id,
      role: user,
      database: replication === 'physical' ? null : database,
      isReplication: replication !== 'none',
      address: addr,
      isPooled: true,
    }));
}

/** Those of the cluster's own roles are left out, except the superuser's. */
export async function readPoolClients(poolers: Poolers): Promise<PoolOutcome & { readonly clients: Client[] }> {
  const clients: Client[] = [];
  const read = async (one: PoolConsole) => {
    clients.push(...(await clientsOf(one)));
  };
  return { ...(await inEachPooler(poolers, read, { deadline: 10_000 })), clients };
}

/** Disconnects the chosen clients. An idle one has no server connection, so no server can end it. */
export async function endPoolClients(
  poolers: Poolers,
  choose: (client: Client) => boolean,
): Promise<PoolOutcome & { readonly ended: Client[] }> {
  const ended: Client[] = [];
  const outcome = await inEachPooler(poolers, async (one) => {
    const chosen = (await clientsOf(one)).filter(choose);
    if (chosen.length === 0) return;
    // one may have left meanwhile
    for (const { id } of chosen) await one.ask(`kill_client ${id}`).catch(() => undefined);
    const left = new Set((await clientsOf(one)).map(({ id }) => id));
    ended.push(...chosen.filter(({ id }) => !left.has(id)));
    if (chosen.some(({ id }) => left.has(id))) throw new Error('PgBouncer does not disconnect a client');
  });
  return { ...outcome, ended };
}

interface Pool {
  readonly user: string;
  readonly database: string;
  /** How many server connections are logging in. */
  readonly sv_login: number;
}

/** The settings that PgBouncer keeps for each client, and sets on every server connection that it lends to it. */
export const clientSettings = [
  'application_name',
  'client_encoding',
  'datestyle',
  'intervalstyle',
  'standard_conforming_strings',
  'timezone',
];

/** What PgBouncer tells each new client from its memory of a pool's first connection. libpq picks a host by the last. */
const rememberedSettings = [...clientSettings, 'default_transaction_read_only'];

/**
 * Replaces the server connections of the poolers that serve these roles. No client is disconnected.
 *
 * @param changed settings of roles
 * @returns also the poolers in which a transaction keeps its connection until it ends, and the roles whose clients have
 *   kept connections, which are not replaced either
 */
export async function renewPools(
  poolers: Poolers,
  changed: readonly { readonly role: string; readonly setting: string }[],
): Promise<PoolOutcome & { readonly busy: readonly string[]; readonly keeping: readonly string[] }> {
  const remembered = changed.filter(({ setting }) => rememberedSettings.includes(setting.toLowerCase()));
  const busy: string[] = [];
  const keeping = new Set<string>();
  const reconnect = async (container: string) => {
    const { ok, problem, code } = await runIn(poolers.docker, container, ofPooler('reconnect'), { deadline: 45_000 });
    if (code === 'transaction-open') busy.push(container);
    else if (!ok) throw new Error(problem);
  };
  const renew = async (one: PoolConsole, container: string) => {
    const pools = await one.ask<Pool>('show pools');
    const poolsOf = (roles: typeof changed) => pools.filter(({ user }) => roles.some(({ role }) => role === user));
    for (const database of new Set(poolsOf(remembered).map((pool) => pool.database)))
      await forgetDefaults(one, database, poolers.clock);
    if (poolsOf(changed).length === 0) return;
    const before = new Set((await connectionsOf(one)).map(({ id }) => id));
    await reconnect(container);
    if (busy.includes(container)) return;
    for (const { id, user } of await connectionsOf(one))
      if (before.has(id) && changed.some(({ role }) => role === user)) keeping.add(user);
  };
  const { problems, older } = await inEachPooler(poolers, renew, { deadline: 60_000, inOlder: reconnect });
  return { problems, older: remembered.length > 0 ? older : [], busy: busy.sort(), keeping: [...keeping].sort() };
}

/** The server connections that have logged in. No `reconnect` concerns those of replication. */
async function connectionsOf({ ask }: PoolConsole): Promise<{ readonly id: number; readonly user: string }[]> {
  const rows = await ask<Record<'user' | 'replication' | 'state', string> & { id: number }>('show servers');
  return rows.filter(({ replication, state }) => replication === 'none' && state !== 'new');
}

/**
 * Only RECONNECT does that. It aborts a login in progress, after which the pool rejects clients until the next one has
 * succeeded. So it waits for a moment without one, if there is such a moment in two seconds.
 */
async function forgetDefaults({ ask }: PoolConsole, database: string, clock: Poolers['clock']): Promise<void> {
  const logsIn = (pool: Pool) => pool.database === database && pool.sv_login > 0;
  const until = clock.now() + 2_000;
  while ((await ask<Pool>('show pools')).some(logsIn) && clock.now() < until) await clock.sleep(10);
  await ask(`reconnect ${escapeIdentifier(database)}`);
}

/**
 * PgBouncer logs in to a server with the key of the last client that has logged in to that pool. So after a change of the
 * password, its connected clients get no new server connection until somebody has logged in with the new one.
 *
 * @param databases those that the role may connect to
 */
export async function teachPools(
  poolers: Poolers,
  { role, password }: { readonly role: string; readonly password: string },
  databases: readonly string[],
): Promise<PoolOutcome> {
  return inEachPooler(poolers, async ({ ask, visit }) => {
    for (const { user, database } of await ask<Pool>('show pools')) {
      if (user === role && databases.includes(database)) await visit({ user, database, password });
    }
  });
}
