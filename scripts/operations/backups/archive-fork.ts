/** Names a fork of the archives before a restore has to refuse it. It needs no archive's key. Read-only. */
import { isRefusal } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { Archive } from '../../state/archives.js';
import { archivesBeside, endsOf, type LineArchive } from '../../state/lineage.js';
import { listBeside, type Asking, type StoreContent } from './store-files.js';

/** The beginning of the warning, and of the refusal. */
export function forkText(prefix: string): string {
  return `the archives of cluster ${prefix} fork, so it is not known which has the data to go on with`;
}

/** For a cluster that writes to `inUse`. A store that fails is a warning too. */
export async function warnOfForkBeside(prefix: string, inUse: Archive, asking: Asking, report: Report): Promise<void> {
  await warnOfFork(prefix, listBeside(inUse, prefix, asking), report, inUse.name);
}

/** @param inUse @default - no cluster is known to write to the store */
export async function warnOfFork(
  prefix: string,
  listing: Promise<StoreContent>,
  report: Report,
  inUse?: string,
): Promise<void> {
  try {
    const warning = forkWarning(prefix, (await listing).archives, inUse);
    if (warning !== undefined) report.note(`warning: ${warning}`);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    report.note(`warning: whether the archives of cluster ${prefix} fork is not known: ${error.message}`);
  }
}

/** One line, because npm start shows no more of a hook's warning. */
function forkWarning(prefix: string, stored: readonly LineArchive[], inUse: string | undefined): string | undefined {
  // a new one may have no file yet
  const archives =
    inUse === undefined || stored.some(({ name }) => name === inUse) ? stored : [...stored, { name: inUse }];
  // whatever seems to continue the one in use, its next WAL makes it an end
  const ends = [...new Set(endsOf(archives).concat(inUse ?? []))].toSorted();
  if (ends.length < 2) return undefined;
  const fork =
    `${forkText(prefix)}: ${ends.map((name) => (name === inUse ? `${name} (in use)` : name)).join(', ')}. ` +
    'After a loss, a restore to latest is refused until you give one of these as --from or restoreFrom.archive';
  if (inUse === undefined) return fork;
  const others = archivesBeside(archives, inUse).map((name) => `${name}*`);
  return `${fork}. If the one in use has that data and a backup, and no cluster writes to another, move ${others.join(', ')} out of the backup store`;
}
