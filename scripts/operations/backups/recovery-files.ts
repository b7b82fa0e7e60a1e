/**
 * Leaves with the servers the texts of the files beside the archive in use, so that any primary can write them again
 * (images/server/node/backups/recovery-files.sh). They have a record of their own.
 */
import * as z from 'zod';
import { ofNode, runIn } from '../../access/image/client.js';
import { readServerRecords, writeServerRecord, type ServerRecords } from '../../access/server-records.js';
import type { Archive } from '../../state/archives.js';
import { seal, sealedFileName } from '../../state/sealed-keys.js';
import type { Servers } from './archive-record.js';

const record = {
  name: 'recovery',
  schema: z.object({
    archive: z.string(),
    /** That of the archive when its key was sealed into `files`. @default - it has no recipients */
    sealed: z.string().optional(),
    /** The texts, by name. */
    files: z.record(z.string(), z.string()),
  }),
};

const deadline = 30_000;

/** `<archive>.json`, if there is something to say of the archive. */
export function descriptionFiles({ name, continues }: Archive): Map<string, string> {
  return new Map(continues === undefined ? [] : [[`${name}.json`, `${JSON.stringify({ continues })}\n`]]);
}

/** Whether the key of `archive` was once put into the store for its present recipients. @throws RecordsUnansweredError */
export async function wasSealed({ prefix, docker }: Servers, archive: Archive): Promise<boolean> {
  const { files = {} } = (await readServerRecords(prefix, docker)).get(record) ?? {};
  return archive.recipients !== undefined && sealedFileName(archive, archive.recipients) in files;
}

/**
 * Changes nothing if the servers have the texts.
 *
 * @param sealed the digest of what is sealed now
 * @param written the files that the caller has just put into the store
 * @throws RecordsUnansweredError
 */
export async function leaveRecoveryFiles(
  { prefix, docker, containers }: Required<Servers>,
  inUse: Archive,
  { sealed, written }: { readonly sealed: string | undefined; readonly written: ReadonlyMap<string, string> },
): Promise<void> {
  const { name: archive, recipients } = inUse;
  const files = descriptionFiles(inUse);
  if (!hasRecoveryFiles(inUse)) return;
  const before = (await readServerRecords(prefix, docker)).get(record);
  if (hasTexts(before, inUse, sealed)) return;
  if (recipients !== undefined) {
    const name = sealedFileName(inUse, recipients);
    files.set(name, written.get(name) ?? (await seal(inUse, recipients)));
  }
  await writeServerRecord(prefix, docker, record, { archive, sealed, files: Object.fromEntries(files) });
  const isNew = inUse.sealed === undefined && inUse.linked === undefined;
  if (isNew || before?.archive === archive) return;
  // The store may have lost a file while no server had its text. Only the primary acts, and the status shows its failure.
  await Promise.all(containers.map(async (one) => runIn(docker, one, ofNode('keep-recovery-files'), { deadline })));
}

/** Whether leaveRecoveryFiles() would change nothing. Pure. */
export function areRecoveryFilesLeft(records: ServerRecords, inUse: Archive, sealed: string | undefined): boolean {
  return !hasRecoveryFiles(inUse) || hasTexts(records.get(record), inUse, sealed);
}

function hasRecoveryFiles(inUse: Archive): boolean {
  return descriptionFiles(inUse).size > 0 || inUse.recipients !== undefined;
}

function hasTexts(
  left: z.infer<typeof record.schema> | undefined,
  inUse: Archive,
  sealed: string | undefined,
): boolean {
  if (left?.archive !== inUse.name || left.sealed !== sealed) return false;
  return [...descriptionFiles(inUse)].every(([name, text]) => left.files[name] === text);
}
