/** Trial runs before a server's container is created. It builds the image and tries the declared settings in it. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';

await main(async () => {
  await checkAndPrepareDeploy(readHookCall('trial', process.env).cluster);
  return 0;
});
