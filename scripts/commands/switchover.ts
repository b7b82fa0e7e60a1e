/** npm run switchover: a planned change of the primary. */
import { commandName } from '../../base/commands.mjs';
import { preferenceOf } from '../access/preference.js';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { switchedSentence, switchover } from '../operations/leader/switchover.js';

export const command = openCommand('switchover')
  .description('Make another server the primary, and wait until the old one streams from it.')
  .argument('[node]', 'name, container or id of that server; without it the standby that suits best', serverArgument)
  .option('--force', 'end the long transactions of the pool, and name them, instead of giving up')
  .addHelpText(
    'after',
    '\nCommits under way are finished first; those that come meanwhile wait, and fail with SQLSTATE 57P03, not made, once the other\n' +
      'server leads. Clients have to connect again. Without a candidate it refuses and changes nothing.\n' +
      'With logicalReplication it waits until the candidate has every logical slot, or refuses.\n' +
      `\nExample: ${commandName('switchover', 'replica1')}`,
  );

export async function run(): Promise<number> {
  const [to] = command.args;
  const { force = false } = command.opts<{ force?: boolean }>();
  return changeCluster(
    'switchover',
    [commandName('switchover'), ...command.args].join(' '),
    async (live, { report, cancellation: { end } }) => {
      const switched = await switchover(live, { to, force, report, end, withBareMajority: true, isManual: true });
      console.log(switchedSentence(switched));
      if (preferenceOf(switched.from)?.ids.includes(switched.to.id) === false)
        console.log(
          `Leadership does not return to the preferred primary until ${commandName('start')}, or a deploy that changes the cluster.`,
        );
      return 0;
    },
  );
}
