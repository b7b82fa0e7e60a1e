/**
 * Version runs at the end of a deploy that changes the version, the declaration or a server's container. It records the
 * version and the declaration on each server, and updates the extensions.
 */
import { declarationHash } from '../../cluster/declaration.js';
import { readHookCall, readHookCatalog } from '../../cluster/hook-input.js';
import { openDocker } from '../access/docker.js';
import { main } from '../lib/command.js';
import { markFinished } from '../operations/adoption/last-deploy.js';
import { holdMachinesForRun } from '../operations/machines/lock.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';

await main(async () => {
  const { cluster } = readHookCall('version', process.env);
  const docker = openDocker();
  // no other hook has taken the lock if only the version changes
  await holdMachinesForRun(cluster, docker);
  if (cluster.ownStack !== true)
    await markFinished(cluster.prefix, declarationHash({ cluster, catalog: readHookCatalog(process.env) }), docker);
  await reconcileHook('version');
  return 0;
});
