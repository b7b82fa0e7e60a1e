/** Puts into the store what a recovery needs beside the archives: their sealed keys, and what the one in use continues. */
import { createHash } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import type { ServerRecords } from '../../access/server-records.js';
import { currentArchive, readArchives, writeArchives, type Archive } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { seal, sealedFileName, sealedPart } from '../../state/sealed-keys.js';
import { changeArchives, type Servers } from './archive-record.js';
import { areRecoveryFilesLeft, descriptionFiles, leaveRecoveryFiles, wasSealed } from './recovery-files.js';
import { putBeside } from './store-files.js';

/** Milliseconds. A deploy waits no longer for what can only be a warning. */
const warningLimit = 20_000;

/**
 * Call after changeArchives(), and before a server gets a new archive. It writes nothing while nothing has changed.
 * Earlier archives are sealed into the present store, because theirs may be out of reach.
 *
 * @param servers the first one writes the files
 * @param isOptional a failure is a warning, as it always is without recipients, and if only the settings beside a sealed key are new
 * @throws UserError when the keys cannot be sealed
 */
export async function sealArchives(
  servers: Required<Servers>,
  { report, isOptional = false }: { readonly report: Report; readonly isOptional?: boolean },
): Promise<void> {
  const { prefix, docker, containers } = servers;
  const [inUse, container] = [currentArchive(prefix), containers[0]];
  if (inUse === undefined || container === undefined) return;
  const { recipients } = inUse;
  const files = new Map<string, string>();
  const done = new Map<string, Partial<Archive>>();
  if (lacksLink(inUse)) {
    for (const [name, text] of descriptionFiles(inUse)) files.set(name, text);
    done.set(inUse.name, { linked: true });
  }
  for (const archive of readArchives(prefix)) {
    const sealed = digestOf(archive, inUse);
    if (recipients === undefined || archive.sealed === sealed) continue;
    files.set(sealedFileName(archive, recipients), await seal(archive, recipients));
    done.set(archive.name, { ...done.get(archive.name), sealed });
  }
  const sealed = recipients && digestOf(inUse, inUse);
  let isRenewal = false;
  try {
    if (files.size > 0) {
      isRenewal = await wasSealed(servers, inUse);
      const mayFail = isOptional || isRenewal || recipients === undefined;
      await putBeside(inUse, files, { container, docker }, mayFail ? warningLimit : undefined);
    }
    await leaveRecoveryFiles(servers, inUse, { sealed, written: files });
    if (files.size === 0) return;
    await changeArchives(servers, () => {
      writeArchives(
        prefix,
        readArchives(prefix).map((one) => ({ ...one, ...done.get(one.name) })),
      );
    });
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    if (recipients === undefined) {
      report.note(
        `warning: the backup store might lack the note that says which earlier archive ${inUse.name} continues: ${error.message}`,
      );
      return;
    }
    if (isRenewal) {
      report.note(
        `warning: the sealed keys in the backup store might still have the former settings, with which a recovery would begin; ${commandName('start')} renews them when the store is back: ${error.message}`,
      );
      return;
    }
    const problem = `the keys of the backups might not be sealed for backup.recipients, who could then not restore them: ${error.message}`;
    if (!isOptional) throw new UserError(`${problem}; fix that, then run this again`);
    report.note(`warning: ${problem}`);
    return;
  }
  if (recipients !== undefined) report.note('the keys of the backups are sealed in the store, for backup.recipients');
}

/** Whether sealArchives() would write nothing. It only reads backups.json. */
export function areArchivesSealed(prefix: string, records: ServerRecords): boolean {
  const inUse = currentArchive(prefix);
  if (inUse === undefined) return true;
  const { recipients } = inUse;
  const isSealed = (archive: Archive) => recipients === undefined || archive.sealed === digestOf(archive, inUse);
  return (
    !lacksLink(inUse) &&
    readArchives(prefix).every(isSealed) &&
    areRecoveryFilesLeft(records, inUse, recipients && digestOf(inUse, inUse))
  );
}

function lacksLink({ continues, linked }: Archive): boolean {
  return continues !== undefined && linked !== true;
}

/** Changes with what is sealed, for whom, and where. */
function digestOf(archive: Archive, { recipients, s3 }: Archive): string {
  const parts = [sealedPart(archive), recipients, s3?.endpoint, s3?.bucket, s3?.path];
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}
