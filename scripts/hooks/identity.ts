/** Identity runs when the marker or a server's volume is new. It gives the marker's id to the servers. */
import { readHookCall, readHookMarker } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { writeIdentity } from '../access/identity.js';
import { main } from '../lib/command.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';

await main(async () => {
  const { cluster } = readHookCall('identity', process.env);
  const docker = openDocker();
  // no other hook has taken the lock if only the marker is new
  await holdMachinesForRun(cluster, docker);
  await writeIdentity(cluster.prefix, readHookMarker(process.env), docker);
  return 0;
});
