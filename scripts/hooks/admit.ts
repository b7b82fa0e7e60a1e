/** Admit runs once for each machine of `hosts`, before anything is made there. It applies the rules of a deploy. */
import { readHookCall } from '../../cluster/hook-input.js';
import { main } from '../lib/command.js';
import { expectTried } from '../operations/checks/expect-tried.js';

await main(async () => {
  await expectTried(readHookCall('admit', process.env).cluster);
  return 0;
});
