/** npm run rotate-password: gives a role a new generated password. */
import { relative } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { openCommand } from '../lib/command-line.js';
import { secretsPath } from '../state/secrets.js';
import { rotatePassword } from '../operations/passwords/rotate.js';
import { changeCluster } from '../operations/change-cluster.js';

export const command = openCommand('rotate-password')
  .description("Give a role a new generated password, and put it into that role's credentials volumes.")
  .argument('<role>', 'app, postgres, or the name of a declared role')
  .addHelpText(
    'after',
    '\nThe former password stops working at once; open sessions stay open. After an interruption, run it again.\n' +
      `\nExample: ${commandName('rotate-password', 'shop')}`,
  );

export async function run(): Promise<number> {
  const [role = ''] = command.args;
  const rotate: Parameters<typeof changeCluster<number>>[1] = async (live, { report }) => {
    const volumes = await rotatePassword(role, live, report);
    const where =
      role === 'postgres'
        ? `is superuser_password of ${relative(process.cwd(), secretsPath(live.prefix))}`
        : `${commandName('url', '--role')} prints`;
    const written =
      volumes.length === 0 ? '' : ` It is in ${volumes.join(', ')}: restart the containers that read it only once.`;
    console.log(`Role ${shownName(role)} has a new password, which ${where}. Open sessions stay open.${written}`);
    return 0;
  };
  return changeCluster(commandName('rotate-password'), rotate, { stoppable: false });
}
