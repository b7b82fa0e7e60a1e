/** Trial runs before a server's container is created. It builds the image and tries the declared settings in it. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { removeUnmanagedServer } from '../operations/deploy/sweep-unmanaged.js';

await main(async () => {
  const { input, cluster } = readHookCall('trial', process.env);
  await checkAndPrepareDeploy(cluster);
  await removeUnmanagedServer(cluster, input.node);
  return 0;
});
