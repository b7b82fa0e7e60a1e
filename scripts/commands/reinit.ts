/** npm run reinit: replaces a server's data with a copy of the primary's. */
import { commandName } from '../../base/commands.mjs';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { changeCluster } from '../operations/change-cluster.js';
import { reinit } from '../operations/members/reinit.js';

export const command = openCommand('reinit')
  .description("Replace a standby's data with a copy of the primary's, and wait until it streams and votes again.")
  .argument('<node>', 'name, container or id of the server', serverArgument)
  .addHelpText(
    'after',
    `
Rows that only this server has are lost. It refuses for the primary, without room for the copy, and unless the other
servers are a majority. After Ctrl-C the server goes on by itself.

Example: ${commandName('reinit', 'replica1')}`,
  );

export async function run(): Promise<number> {
  const [given = ''] = command.args;
  const { container } = await changeCluster(
    commandName('reinit', given),
    async (live, { report }) => reinit(live, given, report),
    { stoppable: false },
  );
  console.log(`${container} has a new copy of the primary's data.`);
  return 0;
}
