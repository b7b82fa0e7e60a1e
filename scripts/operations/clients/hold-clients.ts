/** Hides planned changes from the clients of the poolers: their next transaction waits, or goes to another server. */
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import type { ClusterObjects, Pooler } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import type { NodeView } from '../../access/view.js';

/** Milliseconds. */
const deadlines = { command: 10_000, query: 900, openTransactions: 30_000 };
/** A pooler releases its clients by itself after this, in case this process dies. */
const holdSeconds = 15;
/** How long a standby that is about to stop gets no new transactions. */
const spareSeconds = 120;
/** Clients are not held while an older transaction is open: it may go on for long. */
const shortTransactionSeconds = 1;

/**
 * Runs `change` with no transaction of the pooler open. The pooler resumes as soon as another server is the primary.
 *
 * @throws UserError when a transaction does not end; `change` has not run then
 */
export async function withClientsHeld<T>(
  live: Live,
  {
    primary,
    objects,
    report,
  }: { readonly primary: NodeView; readonly objects: ClusterObjects; readonly report: Report },
  change: () => Promise<T>,
): Promise<T> {
  const pooler = poolerOf(objects, 'primary');
  if (pooler === undefined) return change();
  const { clock } = live;
  const hold = async (): Promise<ProbeResult<true>> => {
    const long = await sessions(live, { node: primary, pooler, age: shortTransactionSeconds });
    if (long.length > 0) return notYet(long.join('; '));
    // a pooler that does not answer serves no clients, and must not block the change
    const result = await command(live, pooler, ['hold', String(holdSeconds)]);
    return result === 'busy' ? notYet('a transaction has begun that takes longer') : found(true);
  };
  try {
    await report.step('transactions through the pooler end', async (progress) =>
      waitUntil('them to end', hold, {
        clock,
        progress,
        deadline: deadlines.openTransactions,
        fix: 'end it, then run this again; nothing was changed',
      }),
    );
    return await change();
  } finally {
    await command(live, pooler, ['release']);
  }
}

/**
 * Sends no new reads to `node`, and waits up to half a minute for those that it has. This ends when the server restarts,
 * so call it again for a former primary after its switchover.
 */
export async function spareStandby(live: Live, node: Pick<NodeView, 'container' | 'endpoint'>): Promise<void> {
  const pooler = poolerOf(await live.docker.objects(live.prefix), 'standby');
  if (pooler === undefined) return;
  if ((await command(live, pooler, ['spare', node.container, String(spareSeconds)])) === undefined) return;
  const until = live.clock.now() + deadlines.openTransactions;
  while (live.clock.now() < until) {
    const open = await sessions(live, { node, pooler, age: 0 }).catch(() => []);
    if (open.length === 0) return;
    await live.clock.sleep(50);
  }
}

function poolerOf({ poolers = [] }: ClusterObjects, leads: Pooler['leads']): Pooler | undefined {
  return poolers.find((pooler) => pooler.leads === leads && pooler.status === 'running');
}

/**
 * Returns as soon as the command has printed its one line, because clients may be waiting and docker exec is slow to exit.
 *
 * @returns the command's output; undefined if it failed
 */
async function command({ docker }: Live, { container }: Pooler, args: readonly string[]): Promise<string | undefined> {
  return new Promise((resolve) => {
    let output = '';
    const onOutput = (text: string) => {
      output += text;
      if (output.endsWith('\n')) resolve(output.trim());
    };
    void docker
      .exec(container, ['pgraft-pooler', ...args], { deadline: deadlines.command, onOutput })
      .then(
        ({ ok, stdout }) => (ok ? stdout.trim() : undefined),
        () => undefined,
      )
      .then(resolve);
  });
}

interface SessionFilter {
  readonly node: Pick<NodeView, 'endpoint'>;
  readonly pooler: Pooler;
  /** Minimum age of the transaction in seconds; 0 includes idle sessions. */
  readonly age: number;
}

/** Sessions of the pooler on a server, described for people. */
async function sessions({ sql }: Live, { node, pooler, age }: SessionFilter): Promise<string[]> {
  if (sql === undefined || node.endpoint === undefined || pooler.address === undefined) return [];
  const rows = await sql.query(node.endpoint, query, { values: [pooler.address, age], deadline: deadlines.query });
  return rows.map(({ who }) => String(who));
}

const query = `
  select format('%s%s has a transaction open for %s s, process %s', usename, ' (' || nullif(application_name, '') || ')',
                coalesce(extract(epoch from clock_timestamp() - xact_start)::int, 0), pid) as who
    from pg_stat_activity
   where client_addr = $1::inet and usename <> 'pgraft_pooler'
     and ($2::int = 0 or xact_start < clock_timestamp() - $2::int * interval '1 s')`;
