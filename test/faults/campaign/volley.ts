/** Faults in quick succession, each of the primary that the one before has made, whether or not the former ones are back. */
import { eventually } from '../../support/eventually.js';
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import { during, type Fault } from '../fault.js';
import { kill } from '../verbs/containers.js';
import { switchover } from '../verbs/membership.js';
import { partition } from '../verbs/network.js';
import { unhurried, whole } from '../verify.js';
import { refill } from './ageing.js';
import { changePages } from './constant-sum.js';
import { onPrimary } from './on-primary.js';
import type { Blow } from './schedule.js';

const deadline = 120_000;

/**
 * Before each blow the primary writes WAL that is slow to replay, and then pages that are newer than all of it.
 *
 * @param strike makes the fault, and heals it after `lasts` milliseconds
 * @throws UserError when no primary follows a blow, or the cluster is not whole after the last
 */
export async function playVolley(
  cluster: FaultCluster,
  volley: readonly Blow[],
  strike: (fault: Fault, server: FaultServer, lasts: number) => Promise<void>,
): Promise<void> {
  const verbs = { kill, switchover, cut: (server: FaultServer) => partition(cluster, server, 'to') };
  await during(slowCheckpoints(cluster), async () => {
    for (const [turn, { verb, megabytes, lasts }] of volley.entries()) {
      await onPrimary(cluster, [...refill({ megabytes, rows: 'narrow' }), ...changePages(turn)]);
      const primary = await cluster.primary(deadline);
      await strike(verbs[verb](primary), primary, lasts);
    }
    await whole(cluster, deadline, unhurried);
  });
}

/** With the campaign's small limit, the first checkpoint of a new primary would end after one segment of WAL. */
function slowCheckpoints({ servers }: FaultCluster): Fault {
  const alterAll = async (change: string) => {
    const alter = async (server: FaultServer) => {
      await server.query(`ALTER SYSTEM ${change}`);
      await server.query('SELECT pg_reload_conf()');
    };
    const look = async () => Promise.all(servers.map(alter));
    await eventually(`all servers to ${change}`, look, () => true, deadline);
  };
  return {
    what: 'spread the checkpoints',
    inject: async () => alterAll("SET max_wal_size = '1GB'"),
    heal: async () => alterAll('RESET max_wal_size'),
  };
}
