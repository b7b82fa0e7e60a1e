/** Gives the servers the S3 keys of the environment. They are in no resource, so a deploy sees no change. */
import { commandName } from '../../../base/commands.mjs';
import { projectEnvironment } from '../../../cluster/settings/load.js';
import { currentArchive, keepArchive, withCurrentKeys } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import type { Report } from '../../lib/report.js';
import type { Live } from '../../access/open.js';
import { changeArchives } from './archive-record.js';
import { backupLines, tryNewS3Keys } from './backup-settings.js';
import { readBackupServers, sendArchive } from './new-archive.js';

/** Those of the environment. @throws UserError */
export function expectNewS3Keys(): { key: string; secret: string } {
  const environment = projectEnvironment(projectDirectory);
  const missing = ['PGRAFT_S3_KEY', 'PGRAFT_S3_SECRET'].filter((name) => !environment[name]);
  if (missing.length > 0)
    throw new UserError(
      `--new-s3-keys needs ${missing.join(' and ')}; set the new keys in the environment or in .env, then run this again`,
    );
  return { key: environment['PGRAFT_S3_KEY'] ?? '', secret: environment['PGRAFT_S3_SECRET'] ?? '' };
}

/** Can be repeated. @throws UserError when the keys are not set, a server is down, or the store refuses them */
export async function sendNewS3Keys(live: Live, report: Report): Promise<void> {
  const { prefix, docker } = live;
  expectNewS3Keys();
  const { containers, backup } = await readBackupServers(live, 'keys');
  if (backup.s3 === undefined)
    throw new UserError(
      `the backups of cluster ${prefix} go to a volume, which has no keys; --new-s3-keys is only for a cluster whose setting backup.s3 names a bucket`,
    );
  if (backup.s3.metadataService !== undefined)
    throw new UserError(
      `the servers of cluster ${prefix} use their machines' role in the cloud to reach the bucket, and have no S3 keys to replace. To use keys instead, take backup.s3.metadataService out, and deploy with the keys`,
    );
  const archive = await changeArchives({ prefix, docker, containers }, async () => {
    const inUse = currentArchive(prefix);
    const next = inUse && withCurrentKeys(inUse, backup.s3);
    if (next === undefined || next === inUse)
      throw new UserError(
        `the S3 keys were not replaced, because an earlier change of the backup store was interrupted; finish that change with ${commandName('start')}, then run this again`,
      );
    await tryNewS3Keys(inUse, next, containers, docker);
    keepArchive(prefix, next);
    return next;
  });
  const title = 'the servers get the S3 keys';
  await sendArchive({ prefix, docker, containers }, backupLines(archive, backup), { title, report });
}
