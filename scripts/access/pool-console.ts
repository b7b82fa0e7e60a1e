/** PgBouncer inside a pooler's container. Only there does its admin console admit anybody. */
import pg from 'pg';
import { within } from '../lib/clock.js';
import type { Docker } from './docker.js';
import { logInInside } from './sql.js';
import { ofPooler, runIn } from './image/client.js';

export interface PoolLogin {
  readonly user: string;
  readonly database: string;
  readonly password: string;
}

export interface PoolConsole {
  /** Runs a command of the console, such as SHOW POOLS. */
  readonly ask: <Row>(command: string) => Promise<Row[]>;
  /** Logs in to a pool as a client, and sends one query whose outcome is ignored. @throws Error unless the pool takes the password */
  readonly visit: (login: PoolLogin) => Promise<void>;
}

/** Milliseconds. A full pool lets a query wait. */
const deadlines = { command: 10_000, visit: 1_000 };

/**
 * @returns `no-pools` if PgBouncer does not run there, and `no-console` if an older version made the pooler
 * @throws Error when the pooler does not answer
 */
export async function withConsole(
  docker: Docker,
  container: string,
  work: (console: PoolConsole) => Promise<void>,
): Promise<'done' | 'no-pools' | 'no-console'> {
  const deadline = deadlines.command;
  const { ok, stdout, problem, failure, code } = await runIn(docker, container, ofPooler('console'), { deadline });
  if (failure === 'absent' || failure === 'stopped' || code === 'not-configured') return 'no-pools';
  if (code === 'unsupported') return 'no-console';
  if (!ok) throw new Error(problem);
  const logIn = async (login: PoolLogin) =>
    logInInside(
      docker.engineOf(container),
      { container, socket: stdout.trim() },
      // the options override PGOPTIONS, most of which PgBouncer would refuse
      { ...login, options: '-c application_name=pgraft-cluster', connectionTimeoutMillis: deadline },
    );
  const { client, stream } = await logIn({ user: 'pgbouncer', database: 'pgbouncer', password: '' });
  try {
    await work({
      ask: async <Row>(command: string) => (await within(deadline, 'PgBouncer', client.query(command))).rows as Row[],
      async visit(login) {
        const visitor = await logIn(login).catch((error: unknown) => {
          // any other answer comes from the server, after the pool has checked the password
          if (!(error instanceof pg.DatabaseError) || error.message.includes('authentication failed')) throw error;
          return undefined;
        });
        if (visitor === undefined) return;
        await within(deadlines.visit, 'the pool', visitor.client.query('select')).catch(() => undefined);
        visitor.stream.destroy();
      },
    });
    return 'done';
  } finally {
    stream.destroy();
  }
}

export interface WaitingPool {
  readonly database: string;
  /** `pg_lookup` for the logins that wait for the lookup of a password. */
  readonly user: string;
  /** How many clients wait for a connection to a server. */
  readonly waiting: number;
  /** Whole seconds. */
  readonly longestWait: number;
  /** The pool's connections that other clients have. With none, the clients wait for a server and not for each other. */
  readonly busy: number;
}

type PoolRow = Record<'database' | 'user', string> & Record<'cl_waiting' | 'maxwait' | 'sv_active', number>;

/**
 * The pools of one pooler in which clients wait, the longest wait first. The console answers even if all pools are full.
 *
 * @returns none if PgBouncer does not run there
 * @throws Error when the pooler does not answer, or is too old to have a console
 */
export async function readWaitingPools(docker: Docker, container: string): Promise<WaitingPool[]> {
  let rows: PoolRow[] = [];
  const outcome = await withConsole(docker, container, async ({ ask }) => {
    rows = await ask<PoolRow>('show pools');
  });
  if (outcome === 'no-console') throw new Error('an older version has created this pooler; a deploy replaces it');
  return rows
    .filter((row) => row.cl_waiting > 0)
    .map(({ database, user, ...row }) => ({
      ...{ database, user },
      ...{ waiting: row.cl_waiting, longestWait: row.maxwait, busy: row.sv_active },
    }))
    .sort((one, other) => other.longestWait - one.longestWait);
}
