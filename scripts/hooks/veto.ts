/** Veto runs first in a destroy. It fails while the cluster is protected, and Terraform then touches none of it. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { refuseWhileProtected } from '../lib/protection.js';
import { openEngines } from '../access/engines.js';

await main(async () => {
  await refuseWhileProtected(readHookCall('veto', process.env).cluster, openEngines());
  return 0;
});
