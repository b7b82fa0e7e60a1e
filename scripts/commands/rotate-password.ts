/** npm run rotate-password: gives a role a new generated password. */
import { relative } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { openCommand } from '../lib/command-line.js';
import { secretsPath } from '../state/secrets.js';
import { rotatePassword, type Rotation } from '../operations/passwords/rotate.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { describeSessions } from '../catalog/open-sessions.js';
import { UserError } from '../lib/errors.js';
import { list } from '../plan/format.js';

export const command = openCommand('rotate-password')
  .description(
    "Give a database role a new, generated password. The password is also written to the role's credentials volumes, from which your containers read their login.",
  )
  .argument('<role>', 'app, postgres, or the name of a role that you have declared')
  .option('--end-sessions', "also end the role's open sessions, on every server and in the pools")
  .addHelpText(
    'after',
    `
The old password stops working at once. Open sessions stay open, unless you give --end-sessions.
A role with clientCertificate gets a new certificate, and its old certificate is no longer accepted.
If the command is interrupted, run it again.

Example: ${commandName('rotate-password', 'shop')}`,
  );

export async function run(): Promise<number> {
  const [role = ''] = command.args;
  const endsSessions = command.opts<{ endSessions?: true }>().endSessions === true;
  const rotate: Parameters<typeof changeCluster<number>>[2] = async (live, { report }) => {
    const { volumes, isCertificate, ...clients } = await rotatePassword(role, live, report, endsSessions);
    const where =
      role === 'postgres'
        ? `is superuser_password of ${relative(process.cwd(), secretsPath(live.prefix))}`
        : `${commandName('url', '--role')} ${isCertificate ? 'writes' : 'prints'}`;
    const written =
      volumes.length === 0 ? '' : ` It is in ${volumes.join(', ')}: restart the containers that read it only once.`;
    console.log(
      `Role ${shownName(role)} has a new ${isCertificate ? 'client certificate' : 'password'}, which ${where}.${fateOf(clients, endsSessions)}${written}`,
    );
    if (endsSessions && clients.problems.length > 0) {
      const again = `run ${commandName('rotate-password')} with --end-sessions again when that is fixed`;
      throw new UserError(`sessions of ${shownName(role)} may still be open: ${clients.problems.join('; ')}; ${again}`);
    }
    return 0;
  };
  return changeCluster('rotate-password', commandName('rotate-password'), rotate, { stoppable: false });
}

function fateOf({ ended, problems }: Omit<Rotation, 'volumes' | 'isCertificate'>, endsSessions: boolean): string {
  if (ended.length > 0) return ` Ended ${list(describeSessions(ended))}.`;
  if (problems.length === 0) return endsSessions ? ' It had no open session.' : ' Open sessions stay open.';
  if (endsSessions) return '';
  return ` Open sessions stay open, but connected clients of a pool may wait or fail until one logs in with the new password: ${problems.join('; ')}.`;
}
