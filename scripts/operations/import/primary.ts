/** Finds the cluster's primary. An import asks before each step, many of which are part of the outage. */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { primaryOf, type NodeView } from '../../access/view.js';
import { stoppableClock } from '../../lib/cancellation.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import type { Import } from './types.js';

const lastFound = new WeakMap<Live, NodeView>();

/** One query on an open connection, in place of a look at all containers and servers. */
async function stillAcceptsWrites({ sql }: Live, { endpoint }: NodeView): Promise<boolean> {
  if (sql === undefined || endpoint === undefined) return false;
  const text = 'select writable from pgraft_get_cluster_status()';
  const [row] = await sql.query(endpoint, text, { deadline: 2_000, isFirm: true }).catch(() => []);
  return row?.['writable'] === true;
}

export async function tryFindPrimary(live: Live): Promise<NodeView | undefined> {
  const last = lastFound.get(live);
  if (last !== undefined && (await stillAcceptsWrites(live, last))) return last;
  const primary = primaryOf(await readExistingCluster(live, { askEntryPoint: false }));
  if (primary === undefined) lastFound.delete(live);
  else lastFound.set(live, primary);
  return primary;
}

/** Waits for a server that accepts writes. */
export async function findPrimary(live: Live, end: AbortSignal): Promise<NodeView> {
  const probe = async () => {
    const primary = await tryFindPrimary(live);
    return primary === undefined ? notYet('no server accepts writes') : found(primary);
  };
  const clock = stoppableClock(live.clock, end);
  return waitUntil('the primary', probe, { deadline: 60_000, fix: `${commandName('status')} tells why`, clock });
}

export function primarySessions(live: Live, end: AbortSignal): Import['primary'] {
  return async (database = 'postgres') => {
    const { container } = await findPrimary(live, end);
    return { engine: live.docker.engineOf(container), container, database, end };
  };
}
