/** The input lines of `pgraft-node backup-settings`, which describe the backup repository. Pure. */
import type { BackupSettings } from '../../cluster/backup-settings.js';
import { backupsDirectory } from '../../cluster/topology.js';
import type { Archive } from '../lib/archives.js';

/** The options that pgBackRest needs to find and read an archive. */
export function archiveLines({ name, encryption, s3 }: Archive): string[] {
  const encrypted = ['repo1-cipher-type=aes-256-cbc', `repo1-cipher-pass=${encryption}`];
  if (s3 === undefined) return [`repo1-path=${backupsDirectory}/${name}`, ...encrypted];
  const [host = '', port] = s3.endpoint.split(':');
  // Amazon expects the bucket in the host name; other providers rarely have a certificate for such names
  const style = host.endsWith('.amazonaws.com') ? 'host' : 'path';
  return [
    'repo1-type=s3',
    `repo1-path=${s3.path === '/' ? '' : s3.path}/${name}`,
    ...encrypted,
    `repo1-s3-bucket=${s3.bucket}`,
    `repo1-s3-endpoint=${host}`,
    `repo1-s3-region=${s3.region}`,
    `repo1-s3-uri-style=${style}`,
    `repo1-s3-key=${s3.key}`,
    `repo1-s3-key-secret=${s3.secret}`,
    ...(port === undefined ? [] : [`repo1-storage-port=${port}`]),
    ...(s3.certificate === undefined ? [] : [`certificate=${s3.certificate}`]),
  ];
}

/** The options of a server that also writes to the archive. */
export function backupLines(archive: Archive, { schedule, days, waiting }: BackupSettings): string[] {
  return [
    ...archiveLines(archive),
    'repo1-retention-full-type=time',
    `repo1-retention-full=${days}`,
    `schedule=${schedule}`,
    `waiting=${waiting}`,
  ];
}
