/** The sessions that a transaction pool has on a server. Those of the session address and of replication are not among them. */
import type { Pooler } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import { shortDeadline } from '../../access/patience.js';
import type { NodeView } from '../../access/view.js';
import { backendsOf } from '../../access/pool-backends.js';

/** Milliseconds. A termination has to fit into a hold. */
const deadlines = { termination: 3_000 };

export interface PoolOnServer {
  /** With `hosts`, the pool has one on each machine. */
  readonly poolers: readonly Pooler[];
  readonly node: Pick<NodeView, 'container' | 'endpoint'>;
}

export interface PoolSession {
  /** Differs for each transaction of a process. */
  readonly key: string;
  /** Role, application, age and process, for people. */
  readonly who: string;
  /** Age of its transaction; undefined without one. */
  readonly seconds: number | undefined;
}

/** None for a pooler that does not answer: it serves no clients, and must not block a change. */
export async function readPoolSessions(live: Live, pool: PoolOnServer): Promise<PoolSession[]> {
  const rows = await ask(live, pool, sessionsQuery, { deadline: shortDeadline });
  return rows.map(({ key, who, seconds }) => ({
    key: String(key),
    who: String(who),
    seconds: typeof seconds === 'number' ? seconds : undefined,
  }));
}

/** Terminates the sessions whose transaction is at least `seconds` old. @returns who they were */
export async function endPoolTransactions(live: Live, pool: PoolOnServer, seconds: number): Promise<string[]> {
  const text = `select who, pg_terminate_backend(pid) as ended from (${sessionsQuery}) sessions where seconds >= $3`;
  const rows = await ask(live, pool, text, { deadline: deadlines.termination, isFirm: true }, [seconds]);
  return rows.filter(({ ended }) => ended === true).map(({ who }) => String(who));
}

async function ask(
  { docker, sql }: Live,
  { poolers, node }: PoolOnServer,
  text: string,
  waiting: { readonly deadline: number; readonly isFirm?: boolean },
  values: number[] = [],
) {
  if (sql === undefined || node.endpoint === undefined) return [];
  const answers = await Promise.all(poolers.map(async (pooler) => backendsOf(pooler, node, docker)));
  const processes = answers.flatMap((answer) => answer.processes);
  const address = answers[0]?.address;
  if (processes.length === 0 && address === undefined) return [];
  return sql.query(node.endpoint, text, { values: [processes, address ?? null, ...values], ...waiting });
}

/**
 * A transaction that has failed has no xact_start, and keeps its connection until the client rolls it back. An idle session
 * has an xact_start while it sends notifications, which lasts for as long as its client does not read them.
 */
const sessionsQuery = `
  select pid, pid || ' ' || began as key, seconds,
         format('%s%s has a transaction open for %s s, process %s', usename, ' (' || nullif(application_name, '') || ')',
                seconds::int, pid) as who
    from pg_stat_activity,
         lateral (select case when state like 'idle in transaction%' then coalesce(xact_start, state_change)
                              when state <> 'idle' then xact_start end) a (began),
         lateral (select extract(epoch from clock_timestamp() - began)::float8) b (seconds)
   where backend_type = 'client backend' and usename <> 'pgraft_pooler'
     and (pid = any($1::int[]) or client_addr = $2::inet)`;
