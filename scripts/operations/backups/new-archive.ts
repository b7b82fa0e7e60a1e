/** Begins a new archive on purpose. It has a name and a key of its own, so the old one is intact if it comes back. */
import { commandName } from '../../../base/commands.mjs';
import { rotateArchive } from '../../lib/archives.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { backupLines, noteNewKey, sendBackupLines } from './backup-settings.js';
import { backupServer } from './make-backup.js';
import { chooseArchive } from './restore.js';
import { readSentSettings } from '../settings/sent-settings.js';

/** @throws UserError when backups are off, a server is down, or the store cannot be used */
export async function beginNewArchive(live: Live, report: Report): Promise<void> {
  const { prefix, docker } = live;
  const { nodes } = await readExistingCluster(live, { askEntryPoint: false });
  const down = nodes.filter((node) => node.docker.status !== 'running').map(({ container }) => container);
  if (down.length > 0)
    throw new UserError(
      `${down.join(', ')} ${nodes.some(({ unreachable }) => unreachable) ? 'cannot be reached' : 'is not running'}, and would keep the old archive; ${commandName('status')} tells how to start it`,
    );
  const primary = await backupServer(live);
  // the command cannot read the props of a construct
  const sent = await readSentSettings(primary, docker);
  if (sent === undefined) throw new UserError(`${primary} did not tell its backup settings; run this again`);
  const { backup } = sent;
  if (backup === undefined) throw new UserError(`cluster ${prefix} has no backups; set backup, then deploy`);
  const old = await chooseArchive(live, { prefix, backup });
  const archive = rotateArchive(prefix, old);
  noteNewKey(prefix, report);
  const containers = nodes.map(({ container }) => container);
  await report.step(`${old.name} is closed, and backups go to ${archive.name}`, async () =>
    sendBackupLines(containers, backupLines(archive, backup), docker),
  );
}
