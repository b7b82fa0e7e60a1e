/** A standby that goes on receiving and confirming WAL, and falls behind in replaying it. */
import { eventually } from '../../support/eventually.js';
import type { FaultServer } from '../fault-cluster.js';
import type { Fault } from '../fault.js';

/** Another fault may keep the server away for long. */
const deadline = 180_000;

export function pauseReplay(server: FaultServer): Fault {
  const call = async (name: string) => {
    const ask = async () => server.query(`SELECT ${name}() WHERE pg_is_in_recovery()`);
    await eventually(`${server.name} to answer ${name}()`, ask, () => true, deadline);
  };
  return {
    what: `pause the replay of ${server.name}`,
    inject: async () => call('pg_wal_replay_pause'),
    heal: async () => call('pg_wal_replay_resume'),
  };
}
