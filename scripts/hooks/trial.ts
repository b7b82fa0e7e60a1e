/** Trial runs before a server's container is created. It builds the image and tries the declared settings in it. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { expectTried } from '../operations/checks/expect-tried.js';

await main(async () => {
  await expectTried(readHookCall('trial', process.env).cluster);
  return 0;
});
