/** npm run rotate-tls: replaces the cluster's certificate and its key while the servers run. */
import { relative } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { dayOf, firstIn, validityOf } from '../../cluster/certificates.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { authorityPath } from '../state/tls-state.js';
import { storePasswords } from '../operations/backups/stored-passwords.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { updateCredentialsAuthority } from '../operations/credentials/write-credentials.js';
import { isRenewalDue, rotateTls } from '../operations/tls/rotate.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { openDocker } from '../access/docker.js';
import { projectDirectory } from '../lib/paths.js';

export const command = openCommand('rotate-tls')
  .description(
    "Give the servers and the poolers a new private key and a new TLS certificate. The cluster's certificate authority (CA) signs the certificate, which is valid for two years.",
  )
  .option(
    '--new-ca',
    'also replace the CA; clients that verify the certificate cannot connect until they have the new ca.crt',
  )
  .option('--if-due', 'replace the certificate only if the cluster has issued it and it expires soon')
  .addHelpText(
    'after',
    `
Open sessions stay open. The command also works after the certificate has expired. If it is interrupted, run it again.

Example: ${commandName('rotate-tls')}`,
  );

export async function run(): Promise<number> {
  const { newCa: newAuthority = false, ifDue = false } = command.opts<{ newCa?: boolean; ifDue?: boolean }>();
  if (ifDue && !(await isRenewalDue(loadSettings(projectDirectory).prefix, openDocker()))) return 0;
  const rotate: Parameters<typeof changeCluster<number>>[2] = async ({ prefix, docker, clock }, { report }) => {
    const { state, image, missed } = await rotateTls(prefix, { newAuthority }, { docker, clock, report });
    if (missed.length > 0) {
      throw new UserError(
        `the new certificate has reached all servers and poolers except ${missed.join(', ')}, where the former certificate stays in use; ` +
          `once all machines answer, run ${commandName('start')}, which starts what is stopped and sends the new certificate there`,
      );
    }
    // also without --new-ca, which may have been interrupted
    await updateCredentialsAuthority({ prefix, image }, state, docker);
    await storePasswords(prefix, docker, report);
    const until = dayOf(validityOf(firstIn(state.certificate)).to);
    const clients = newAuthority
      ? `Give every client the new ${relative(process.cwd(), authorityPath(prefix))}`
      : 'The CA is the same, so clients need no change';
    console.log(`The certificate of cluster ${prefix} is valid until ${until}. ${clients}. Open sessions stay open.`);
    return 0;
  };
  return changeCluster('rotate-tls', commandName('rotate-tls'), rotate, { stoppable: false });
}
