/** A server on which no checkpoint ends, as if it had very much to write. */
import { againstCheckpoints } from '../../support/checkpoints.js';
import { major } from '../../support/postgres-version.js';
import type { FaultServer } from '../fault-cluster.js';
import type { Fault } from '../fault.js';

export const checkpointObstacle = `/var/lib/postgresql/${major}/main/${againstCheckpoints}`;

export function failCheckpoints(server: FaultServer): Fault {
  return {
    what: `fail the checkpoints of ${server.name}`,
    inject: async () => server.onVolume(`touch ${checkpointObstacle}`),
    heal: async () => server.onVolume(`rm -f ${checkpointObstacle}`),
  };
}
