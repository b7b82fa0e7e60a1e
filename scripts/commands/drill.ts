/** npm run drill: the documented failover drill, with times. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { openCommand } from '../lib/command-line.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { drill } from '../operations/leader/drill.js';
import { failoverSentence } from '../status/failover.js';
import { primaryOf } from '../access/view.js';

export const command = openCommand('drill')
  .description('Transfer leadership to another server, then check that it leads and that failover is enabled.')
  .addHelpText(
    'after',
    '\nIt begins only with a healthy cluster of two servers or more. Clients have to connect again.',
  );

export async function run(): Promise<number> {
  const begin = performance.now();
  return changeCluster('drill', commandName('drill'), async (live, { report, cancellation: { end } }) => {
    const view = await drill(live, report, end);
    const took = prettyMs(performance.now() - begin);
    console.log(
      `Drill passed in ${took}. Primary: ${primaryOf(view)?.container ?? 'none'}. Failover safe now: ${failoverSentence(view)}`,
    );
    return 0;
  });
}
