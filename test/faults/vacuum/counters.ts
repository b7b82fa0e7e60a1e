/** Autovacuum's counters as a server shows them, and the server's work of estimating them. */
import { eventually, wide } from '../../support/eventually.js';
import type { Login } from '../../support/primary-connection.js';
import { major } from '../../support/postgres-version.js';
import { application, type FaultServer } from '../fault-cluster.js';

export const estimatedAll = "autovacuum's counters are estimated for all tables";
export const estimatedSome = 'except for tables that are tried again later';

/** Such a table stands for one that autovacuum has not reached yet. */
export const untouched = 'WITH (autovacuum_enabled = off, toast.autovacuum_enabled = off)';

export interface Counters {
  readonly live: number;
  readonly dead: number;
  readonly inserted: number;
  readonly changed: number;
}

/** Each statement has a session of its own, whose counts are in the statistics when this returns. */
export async function runCounted(
  server: FaultServer,
  statements: readonly string[],
  login = application,
): Promise<void> {
  for (const statement of statements) {
    // VACUUM cannot share a query, and reports its counts by itself
    const flush = statement.startsWith('VACUUM') ? '' : '; SELECT pg_stat_force_next_flush()';
    await server.query(statement + flush, [], login, wide);
  }
}

/** @param table an expression that gives its oid */
export async function countersOf(server: FaultServer, table: string, login: Login = application): Promise<Counters> {
  const text = `SELECT n_live_tup::int AS live, n_dead_tup::int AS dead, n_ins_since_vacuum::int AS inserted,
                       n_mod_since_analyze::int AS changed
                  FROM pg_stat_all_tables WHERE relid = ${table}`;
  const [row] = await server.query<{ [Name in keyof Counters]: number }>(text, [], login);
  if (row === undefined) throw new Error(`${server.name} has no table ${table}`);
  return row;
}

export const named = (table: string) => `'${table}'::regclass`;

export async function logsSince(server: FaultServer, since: Date, text: string): Promise<void> {
  const look = async () => (await server.log(since)).includes(text);
  await eventually(`"${text}" in the log of ${server.name}`, look, Boolean, wide, 500);
}

/**
 * Only a fast shutdown keeps the counters, and the entry point starts PostgreSQL again after it. The role worker is held
 * until it has its SIGTERM, because it would otherwise see the leadership end, and make the shutdown an immediate one.
 */
export async function restartCleanly(primary: FaultServer): Promise<void> {
  const script = `worker=$(pgrep -f '^postgres: .*pgraft role')
    kill -STOP $worker
    kill -INT $(head -n 1 ${major}/main/postmaster.pid)
    until grep -q '^ShdPnd:.*[4-7c-f]...$' /proc/$worker/status; do sleep 0.01; done
    kill -CONT $worker`;
  await primary.exec('sh', '-ec', script);
}
