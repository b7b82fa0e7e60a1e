/** npm run reinit: replaces a server's data with a copy of the primary's. */
import { commandName } from '../../base/commands.mjs';
import { openCommand, serverArgument } from '../lib/command-line.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { reinit } from '../operations/members/reinit.js';

export const command = openCommand('reinit')
  .description("Replace a standby's data with a copy of the primary's, and wait until the standby is back in service.")
  .argument('<server>', "the standby's name (replica1), container or id", serverArgument)
  .option(
    '--in-place',
    'if the copy does not fit beside the old data, remove the old data first, even if only the primary then has some commits',
  )
  .addHelpText(
    'after',
    `
Rows that only this server has are lost. The command refuses if the server is the primary, or if the other servers
are not a majority. After Ctrl-C, the server goes on copying by itself.

If the copy does not fit beside the old data, the old data is removed first, provided that another standby has every
commit. Otherwise the server waits until you give --in-place, and the others then need not be a majority. With
--in-place, commits are lost if the primary's disk is lost during the copy.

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
