/** Veto runs first in a destroy. It fails while the cluster is protected, and Terraform then touches none of it. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { refuseWhileProtected } from '../lib/protection.js';
import { $ } from '../lib/shell.js';

await main(async () => {
  await refuseWhileProtected(readHookCall('veto', process.env).cluster, $);
  return 0;
});
