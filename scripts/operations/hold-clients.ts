/**
 * Planned changes that clients of the poolers do not notice: they wait with their next transaction while another server takes over. A transaction that
 * goes on for long is waited for, and nobody else waits meanwhile.
 */
import type { Report } from '../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../lib/wait.js';
import type { Pooler } from '../status/docker.js';
import type { Live } from '../status/open.js';
import type { NodeView } from '../status/view.js';

const deadlines = {
  tell: 10_000,
  look: 900,
  /** Until the transactions that are open have ended. */
  calm: 30_000,
  /** For which clients wait before the others are let on. */
  held: 2_000,
};
/** Seconds after which a pooler lets its clients on by itself, should nobody be left to do it. */
const longest = 15;
/** Seconds for which nobody is sent to a server that goes. */
const spared = 120;
/** Seconds that a transaction may be old for others to wait for it. */
const short = 1;

/**
 * Change the primary by `change`, while clients of the poolers wait.
 *
 * @throws UserError when a transaction does not end: `change` has not begun then
 */
export async function withClientsHeld<T>(
  live: Live,
  { primary, report }: { readonly primary: NodeView; readonly report: Report },
  change: () => Promise<T>,
): Promise<T> {
  const pooler = await poolerOf(live, 'primary');
  if (pooler === undefined) return change();
  const { clock } = live;
  const hold = async (): Promise<ProbeResult<true>> => {
    const long = await sessions(live, { node: primary, pooler, age: short });
    if (long.length > 0) return notYet(long.join('; '));
    const wasBusy = (await sessions(live, { node: primary, pooler, age: 0 })).length > 0;
    const told = tell(live, pooler, ['hold', String(longest)]);
    // docker exec takes its time to end, and they wait already; one that does not answer has no clients
    if (!wasBusy) await told;
    const until = clock.now() + deadlines.held;
    for (;;) {
      const open = await sessions(live, { node: primary, pooler, age: 0 });
      if (open.length === 0) return found(true);
      if (clock.now() >= until) break;
      await clock.sleep(10);
    }
    await told;
    await tell(live, pooler, ['release']);
    return notYet('a transaction has begun that takes longer');
  };
  try {
    await report.step('transactions through the pooler end', async (progress) =>
      waitUntil('them to end', hold, {
        clock,
        progress,
        deadline: deadlines.calm,
        fix: 'end it, then run this again; nothing was changed',
      }),
    );
    return await change();
  } finally {
    // it does that by itself where it cannot be told
    await tell(live, pooler, ['release']);
  }
}

/** Nobody new is sent to the server `node`, and who reads there comes to an end, or is cut off after half a minute. */
export async function spareStandby(live: Live, node: Pick<NodeView, 'container' | 'endpoint'>): Promise<void> {
  const pooler = await poolerOf(live, 'standby');
  if (pooler === undefined || !(await tell(live, pooler, ['spare', node.container, String(spared)]))) return;
  const until = live.clock.now() + deadlines.calm;
  while (live.clock.now() < until) {
    const open = await sessions(live, { node, pooler, age: 0 }).catch(() => []);
    if (open.length === 0) return;
    await live.clock.sleep(50);
  }
}

async function poolerOf({ docker, prefix }: Live, leads: Pooler['leads']): Promise<Pooler | undefined> {
  const { poolers = [] } = await docker.objects(prefix);
  return poolers.find((pooler) => pooler.leads === leads && pooler.status === 'running');
}

/** @returns whether it has heard that */
async function tell({ docker }: Live, { container }: Pooler, words: readonly string[]): Promise<boolean> {
  const told = docker.exec(container, ['pgraft-pooler', ...words], { deadline: deadlines.tell });
  return told.then(
    ({ ok }) => ok,
    () => false,
  );
}

interface Whose {
  readonly node: Pick<NodeView, 'endpoint'>;
  readonly pooler: Pooler;
  /** Seconds that a transaction is old at least; 0: sessions without one, too. */
  readonly age: number;
}

/** Sessions of the pooler on a server, described for people. */
async function sessions({ sql }: Live, { node, pooler, age }: Whose): Promise<string[]> {
  if (sql === undefined || node.endpoint === undefined || pooler.address === undefined) return [];
  const rows = await sql.query(node.endpoint, query, { values: [pooler.address, age], deadline: deadlines.look });
  return rows.map(({ who }) => String(who));
}

const query = `
  select format('%s%s has a transaction open for %s s, process %s', usename, ' (' || nullif(application_name, '') || ')',
                coalesce(extract(epoch from clock_timestamp() - xact_start)::int, 0), pid) as who
    from pg_stat_activity
   where client_addr = $1::inet and usename <> 'pgraft_pooler'
     and ($2::int = 0 or xact_start < clock_timestamp() - $2::int * interval '1 s')`;
