/** Begins a new archive on purpose. It has a name and a key of its own, so the old one is intact if it comes back. */
import { commandName } from '../../../base/commands.mjs';
import type { BackupSettings } from '../../../cluster/settings/backup.js';
import { currentArchive, rotateArchive } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { changeArchives, type Servers } from './archive-record.js';
import { backupLines, noteNewKey, sendBackupLines, tryNewS3Keys } from './backup-settings.js';
import { backupServer } from './make-backup.js';
import { chooseArchive } from './restore.js';
import { sealArchives } from './seal-archives.js';
import { storePasswords } from './stored-passwords.js';
import { readSentSettings } from '../settings/sent-settings.js';

/** @throws UserError when backups are off, a server is down, or the store cannot be used */
export async function beginNewArchive(live: Live, report: Report): Promise<void> {
  const { prefix, docker } = live;
  const { containers, backup } = await readBackupServers(live, 'archive');
  const old = await chooseArchive(live, { prefix, backup });
  const archive = await changeArchives({ prefix, docker, containers }, async () => {
    await tryNewS3Keys(currentArchive(prefix), old, containers, docker);
    return rotateArchive(prefix, old);
  });
  const title = `${old.name} is closed, and backups go to ${archive.name}`;
  await sendArchive({ prefix, docker, containers }, backupLines(archive, backup), { title, report });
  noteNewKey(prefix, report);
}

/** Has the servers write to the open archive of the record. That is a new one also after a command that was interrupted. */
export async function sendArchive(
  servers: Required<Servers>,
  lines: readonly string[],
  { title, report }: { readonly title: string; readonly report: Report },
): Promise<void> {
  const { prefix, docker, containers } = servers;
  await sealArchives(servers, { report });
  await report.step(title, async () => sendBackupLines(containers, lines, docker));
  await storePasswords(prefix, docker, report);
}

/**
 * The servers, which all have to run, and the backup settings that they were sent.
 *
 * @param replaced what a server that is down would keep
 * @throws UserError when backups are off, or a server is down
 */
export async function readBackupServers(
  live: Live,
  replaced: 'archive' | 'keys',
): Promise<{ containers: string[]; backup: BackupSettings }> {
  const { prefix, docker } = live;
  const containers = await expectAllRunning(live, replaced);
  const primary = await backupServer(live);
  // the command cannot read the props of a construct
  const sent = await readSentSettings(primary, docker);
  if (sent === undefined)
    throw new UserError(
      `the backup settings could not be read from ${primary}; check with ${commandName('status')} that the server is running, then run this again`,
    );
  const { backup } = sent;
  if (backup === undefined) throw new UserError(`cluster ${prefix} has no backups; set backup, then deploy`);
  return { containers, backup };
}

/** @param replaced what a server that is down would keep @returns the servers @throws UserError */
export async function expectAllRunning(live: Live, replaced: 'archive' | 'keys'): Promise<string[]> {
  const { nodes } = await readExistingCluster(live, { askEntryPoint: false });
  const down = nodes.filter((node) => node.docker.status !== 'running').map(({ container }) => container);
  if (down.length > 0)
    throw new UserError(
      `${down.join(', ')} ${nodes.some(({ unreachable }) => unreachable) ? 'cannot be reached' : 'is not running'}, and would keep the old ${replaced}; ${commandName('status')} tells how to start it`,
    );
  return nodes.map(({ container }) => container);
}
