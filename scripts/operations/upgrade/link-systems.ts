/** An upgrade gives the data a new system identifier. The store records both, for standby clusters (safety.md R45). */
import type { Live } from '../../access/open.js';
import { awaitPrimary } from '../../catalog/session.js';
import { currentArchive } from '../../state/archives.js';
import { backupServer } from '../backups/make-backup.js';
import { putBeside, upgradeFile } from '../backups/store-files.js';

export async function askSystemIdentifier(live: Live): Promise<string> {
  const query = await awaitPrimary(live);
  // SQL shows it with a sign, pg_controldata and pgBackRest without
  const [row] = await query<{ signed: string }>('select system_identifier::text as signed from pg_control_system()');
  if (row === undefined) throw new Error('pg_control_system() has no row');
  return String(BigInt.asUintN(64, BigInt(row.signed)));
}

/** Call it once the upgraded data has its archive. @throws UserError */
export async function linkSystems(from: string, live: Live): Promise<void> {
  const archive = currentArchive(live.prefix);
  if (archive === undefined) throw new Error('the upgraded data has no archive');
  const file = upgradeFile(archive, { from, to: await askSystemIdentifier(live) });
  await putBeside(archive, file, { container: await backupServer(live), docker: live.docker });
}
