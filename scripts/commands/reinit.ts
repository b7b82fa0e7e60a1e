/** npm run reinit: replaces a server's data with a copy of the primary's. */
import { commandName } from '../../base/commands.mjs';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { reinit } from '../operations/members/reinit.js';

export const command = openCommand('reinit')
  .description("Replace a standby's data with a copy of the primary's, and wait until it streams and votes again.")
  .argument('<node>', 'name, container or id of the server', serverArgument)
  .option('--in-place', 'if both do not fit, remove the old data first, even if the primary then holds the only copy')
  .addHelpText(
    'after',
    `
Rows that only this server has are lost. It refuses for the primary, and unless the other servers are a majority. After
Ctrl-C the server goes on by itself.

A copy that does not fit beside the old data takes its place, as long as another standby has every commit. Otherwise
that takes --in-place: if the primary's disk is lost during the copy, so are commits. A server that waits for this
option keeps its vote, so it needs no majority of others.

Example: ${commandName('reinit', 'replica1')}`,
  );

export async function run(): Promise<number> {
  const [given = ''] = command.args;
  const { inPlace = false } = command.opts<{ inPlace?: boolean }>();
  const { container } = await changeCluster(
    'reinit',
    commandName('reinit', inPlace ? `${given} --in-place` : given),
    async (live, { report }) => reinit(live, given, report, { inPlace }),
    { stoppable: false },
  );
  console.log(`${container} has a new copy of the primary's data.`);
  return 0;
}
