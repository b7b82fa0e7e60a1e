/** Every server mounts the backup volume, so Docker starts none while the folder behind it is missing. Pure. */
import { singleQuoted } from '../lib/single-quoted.js';

const missingFolder = /failed to mount local volume: mount (\/.*?):\/\S*-backups\/_data\b.*no such file or directory/;

/** The cause and the fix, if Docker's error is about that folder. The servers never begin an archive again in it. */
export function backupFolderFix(error: string): string | undefined {
  const folder = missingFolder.exec(error)?.[1];
  if (folder === undefined) return undefined;
  const quoted = /^[\w./-]+$/.test(folder) ? folder : singleQuoted(folder);
  return `the backup folder ${folder} is missing: mount its disk, or, to go on without backups, create an empty folder with sudo install -d -o 999 ${quoted}`;
}
