/** What to say of an archive that the store has, and whose key is not known here. Read-only. */
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { givePrivateKey } from '../../state/age-keys.js';
import { archivesPath, readArchives } from '../../state/archives.js';
import { storeText } from './locate-archive.js';
import type { ReadStore, StoreContent } from './store-files.js';
import { declaredStore, isOfStore } from './unseal-archives.js';

type Listed = Pick<StoreContent, 'archives' | 'sealed'>;

/** Where its key is not, and how to get it. It follows the words "whose key". */
export function keyAdvice(prefix: string, name: string, { sealed }: Pick<Listed, 'sealed'>): string {
  const file = archivesPath(prefix);
  if (sealed.some((one) => one.name === name)) return `is not in ${file}; ${givePrivateKey} of that archive`;
  return (
    `is missing: it is not in ${file}, and the store has no sealed key ${name}.*.age, so no private key helps; ` +
    'put a copy of backups.json that has the key there, or bring the sealed key back from an earlier version or a copy of the store'
  );
}

/** The newest archive of the store, if it is later than all whose keys are known. */
function newerWithoutKey(prefix: string, { archives }: Pick<Listed, 'archives'>): string | undefined {
  const names = archives.map(({ name }) => name).toSorted();
  return names.findLast((name) => readArchives(prefix).every((known) => known.name < name));
}

/**
 * Call it before you say that there is no archive, or none of that name.
 *
 * @param from the name that was asked for. @default - any
 * @throws UserError if the declared store has one, or is a bucket that cannot be read; InterruptedError
 */
export async function refuseWithoutKey(
  { prefix, backup }: Pick<ClusterSettings, 'prefix' | 'backup'>,
  read: ReadStore,
  from?: string,
): Promise<void> {
  if (backup === undefined) return;
  const where = storeText(backup, prefix);
  let content: Listed;
  try {
    content = await read(declaredStore(prefix, backup));
  } catch (error) {
    if (!isOfStore(error)) throw error;
    // a cluster that was never deployed has no volume
    if (backup.s3 === undefined || readArchives(prefix).length > 0) return;
    throw new UserError(
      `it is not known whether cluster ${prefix} has backups, because this directory has no key of an archive, and ${where} cannot be read: ${error.message}; make that store readable, then run this again`,
    );
  }
  const name = content.archives.find((one) => one.name === from)?.name ?? newerWithoutKey(prefix, content);
  if (name === undefined || (from !== undefined && name !== from && readArchives(prefix).length > 0)) return;
  throw new UserError(`${where} has archive ${name}, whose key ${keyAdvice(prefix, name, content)}`);
}

/** For a list of backups, which would otherwise pass for the newest. @throws InterruptedError */
export async function warnOfNewerArchive(prefix: string, listing: Promise<Listed>, report: Report): Promise<void> {
  try {
    const content = await listing;
    const name = newerWithoutKey(prefix, content);
    if (name !== undefined)
      report.note(`warning: the store has a newer archive, ${name}, whose key ${keyAdvice(prefix, name, content)}`);
  } catch (error) {
    if (!isOfStore(error)) throw error;
    report.note(`warning: later archives may be overlooked: ${error.message}`);
  }
}
