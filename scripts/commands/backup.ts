/** npm run backup: makes a backup now, rehearses a restore, verifies the archive, begins a new one, or changes its S3 keys. */
import { Option } from 'commander';
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { withAppSettings } from '../app/find-cluster.js';
import { withCancellation } from '../lib/cancellation.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { findRefusal } from '../operations/entry/enter.js';
import { pullArchives } from '../operations/backups/archive-record.js';
import { makeBackup, verifyArchive } from '../operations/backups/make-backup.js';
import { beginNewArchive } from '../operations/backups/new-archive.js';
import { sendNewS3Keys } from '../operations/backups/new-s3-keys.js';
import { rehearse } from '../operations/backups/rehearse.js';
import { storePasswords } from '../operations/backups/stored-passwords.js';
import { findStandby } from '../operations/sites/find-standby.js';
import { sendFollowersS3Keys } from '../operations/sites/new-s3-keys.js';
import { sizeText } from '../status/format.js';
import { withLive, type Live } from '../access/open.js';

export const command = openCommand('backup')
  .description('Make a backup now, in addition to the scheduled ones.')
  .option('--full', 'make a full backup instead of an incremental one')
  .option('--rehearse', 'make no backup, but restore the newest one into a temporary container and check it')
  .addOption(
    new Option(
      '--verify',
      'make no backup, but read all backups and WAL, and report what is missing or damaged',
    ).conflicts(['full', 'rehearse']),
  )
  .addOption(
    new Option(
      '--new-archive',
      'begin a new archive in the same backup store, for example because the present archive is lost',
    ).conflicts(['rehearse', 'verify']),
  )
  .addOption(
    new Option(
      '--new-s3-keys',
      'make no backup, but check the keys in PGRAFT_S3_KEY and PGRAFT_S3_SECRET, and give them to the servers',
    ).conflicts(['full', 'rehearse', 'verify', 'newArchive']),
  )
  .addHelpText(
    'after',
    `
The primary makes the backup, and keeps serving meanwhile. If another backup is running, this one waits for its end.
The cluster needs the setting "backup". Its backups and its WAL form an archive. See docs/guide/backups.md.`,
  );

export async function run(): Promise<number> {
  const {
    full = false,
    rehearse: only = false,
    verify = false,
    newArchive = false,
    newS3Keys = false,
  } = command.opts<{
    full?: boolean;
    rehearse?: boolean;
    verify?: boolean;
    newArchive?: boolean;
    newS3Keys?: boolean;
  }>();
  const settings = loadSettings(projectDirectory);
  const report = openReport();
  if (newS3Keys) {
    const send = async (live: Live) => {
      const standby = await findStandby(live);
      await (standby === undefined ? sendNewS3Keys(live, report) : sendFollowersS3Keys(standby, live, report));
    };
    await changeCluster('backup --new-s3-keys', commandName('backup', '--new-s3-keys'), send, { stoppable: false });
    console.log('The servers use these S3 keys. You can revoke the former ones, unless another site still uses them.');
    return 0;
  }
  if (newArchive) {
    await changeCluster(
      'backup',
      commandName('backup', '--new-archive'),
      async (live) => beginNewArchive(live, report),
      {
        stoppable: false,
      },
    );
  }
  return withCancellation(async ({ end }) =>
    withLive(settings, async (live) => {
      const refusal = await findRefusal('backup', live.prefix, live.docker);
      if (refusal !== undefined) throw new UserError(refusal);
      if (verify) {
        await verifyArchive(live, { report, end });
        console.log('The archive is whole: every backup has its files, and the WAL has no hole.');
        return 0;
      }
      if (only) {
        // the archive records neither the paths of the files nor these two, and the cluster's own image is wanted
        const { packages, imageRepository, patchDate } = await withAppSettings(settings, [
          'packages',
          'imageRepository',
          'patchDate',
        ]);
        const declared = { ...settings, imageRepository, patchDate };
        const { backup, bytes, took, lastCommit } = await rehearse(live, declared, { report, end, packages });
        const newest = lastCommit === '' ? '' : `, last commit ${lastCommit}`;
        console.log(`Backup ${backup} can be restored: ${sizeText(bytes)} in ${prettyMs(took)}${newest}.`);
        return 0;
      }
      const made = await makeBackup(live, { full, report, end });
      await pullArchives(live);
      await storePasswords(live.prefix, live.docker, report);
      const { name, size, stored, start, stop } = made;
      console.log(
        `Backup ${name} is made: ${sizeText(size)} in ${prettyMs(stop - start)}, of which ${sizeText(stored)} were stored.`,
      );
      return 0;
    }),
  );
}
