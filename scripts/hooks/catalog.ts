/** Catalog runs after the cluster has formed. It makes the roles and databases as declared. */
import { readHookCall } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { main } from '../lib/command.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';

await main(async () => {
  // no other hook has taken the lock if only the roles and databases change
  await holdMachinesForRun(readHookCall('catalog', process.env).cluster, openDocker());
  await reconcileHook('catalog');
  return 0;
});
