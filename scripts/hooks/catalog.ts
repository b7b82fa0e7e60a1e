/** Catalog runs after the cluster has formed. It makes the roles and databases as declared. */
import { readHookCall, readHookCatalog } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { writeServerRecord } from '../access/server-records.js';
import { main } from '../lib/command.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { droppedRecord } from '../operations/shared/declaration.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';

await main(async () => {
  const { cluster } = readHookCall('catalog', process.env);
  const docker = openDocker();
  // no other hook has taken the lock if only the roles and databases change
  await holdMachinesForRun(cluster, docker);
  await reconcileHook('catalog');
  if (cluster.ownStack !== true)
    await writeServerRecord(cluster.prefix, docker, droppedRecord, readHookCatalog(process.env)?.drop ?? []);
  return 0;
});
