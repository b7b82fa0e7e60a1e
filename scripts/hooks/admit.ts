/** Admit runs once for each machine of `hosts`, before anything is made there. It applies the rules of a deploy. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';

await main(async () => {
  await checkAndPrepareDeploy(readHookCall('admit', process.env).cluster);
  return 0;
});
