/** npm run switchover: a planned change of the primary. */
import { commandName } from '../../base/commands.mjs';
import { preferenceOf } from '../access/preference.js';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { switchedSentence, switchover } from '../operations/leader/switchover.js';

export const command = openCommand('switchover')
  .description('Make another server the primary, and wait until the old primary follows it as a standby.')
  .argument(
    '[server]',
    "the new primary's name (replica1), container or id; by default, the standby with the least lag",
    serverArgument,
  )
  .option(
    '--force',
    'if migrations or long transactions through the pool are in the way, end them and name them instead of giving up',
  )
  .addHelpText(
    'after',
    `
Commits that are under way finish first. Later commits on the old primary wait, and then fail with SQLSTATE 57P03,
which means that they were not made. Clients that are connected to the old primary have to connect again.
Unlogged tables are emptied.

It waits half a minute for transactions that have changed the schema and for index builds, and then refuses.

If no standby can take over, the command refuses and changes nothing. With the setting logicalReplication, it first
waits until the new primary has every logical slot, and refuses if that does not happen.

Example: ${commandName('switchover', 'replica1')}`,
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
