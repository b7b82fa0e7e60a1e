/** Waits for an archive's first backup. The primary needs some seconds to begin it, and each failover puts it off. */
import { commandName } from '../../../base/commands.mjs';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { primaryOf } from '../../access/view.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { underWayText } from '../../status/backup-lines.js';
import { readBackups } from '../../status/backups.js';
import { backupServer, readBackupsOf } from './make-backup.js';

/** The backup of a large database takes hours, and goes on without the deploy. */
const deadline = 60_000;
const listDeadline = 20_000;
const queryDeadline = 5_000;

/** Only warns if there is none in time: the cluster is as declared, and the status shows the rest. */
export async function awaitFirstBackup(live: Live, report: Report): Promise<void> {
  const fix = `${commandName('status')} shows when it is made`;
  const progress = (line: string) => {
    report.note(line);
  };
  try {
    // from the store: a server that has just been replaced has not read its list yet
    if ((await readBackupsOf(live, await backupServer(live), listDeadline)).made.length > 0) return;
  } catch (error) {
    report.note(`warning: whether the cluster has a backup is not known: ${messageOf(error)}`);
    return;
  }
  try {
    await waitUntil('the first backup', async () => hasBackup(live), {
      deadline,
      every: 1_000,
      fix,
      clock: live.clock,
      progress,
    });
  } catch (error) {
    report.note(`warning: no backup was found, and nothing can be restored without one: ${messageOf(error)}`);
  }
}

async function hasBackup(live: Live): Promise<ProbeResult<true>> {
  const endpoint = primaryOf(await readExistingCluster(live, { askEntryPoint: false }))?.endpoint;
  if (endpoint === undefined || live.sql === undefined) return notYet('no server accepts writes');
  const backups = await readBackups(live.sql, endpoint, queryDeadline);
  if (backups === undefined) return notYet('the primary does not list its backups yet');
  const { made, underWay, failure } = backups;
  if (made.length > 0) return found(true);
  if (failure !== undefined) throw new UserError(`the first one has failed: ${failure}`);
  return notYet(underWay === undefined ? 'not begun' : underWayText(underWay));
}
