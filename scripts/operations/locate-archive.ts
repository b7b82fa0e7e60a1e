/** Finds the store that has an archive. backups.json records where it was written, but it may have been moved since. */
import type { HookCluster } from '../../cluster/hook-input.js';
import type { ClusterSettings } from '../../cluster/settings.js';
import { backupsVolume } from '../../cluster/topology.js';
import { inDeclaredStore, type Archive } from '../lib/archives.js';
import { UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { expectBackupsVolume } from './backup-settings.js';
import { listArchive } from './restore-data.js';

export interface LocateOptions {
  /** Called only if a store has to be read, because building the image may take minutes. */
  readonly server: () => Promise<HookCluster['server']>;
  readonly report: Report;
  readonly end: AbortSignal;
}

const empty = 'it has no backups of that archive';

/**
 * The archive in its recorded store, or in the declared one if only that has its backups. The record stays as it is.
 *
 * @throws UserError when its volume is missing, or it cannot be read in either of two stores; InterruptedError
 */
export async function locateArchive(
  recorded: Archive,
  { prefix, backup }: Pick<ClusterSettings, 'prefix' | 'backup'>,
  { server, report, end }: LocateOptions,
): Promise<Archive> {
  const moved = backup === undefined ? undefined : inDeclaredStore(recorded, backup);
  if (moved === undefined) {
    if (recorded.s3 === undefined) await expectBackupsVolume(prefix);
    return recorded;
  }
  const image = await server();
  const problemOf = async (archive: () => Archive) => {
    try {
      const { made } = await listArchive({ archive: archive(), prefix, server: image, end });
      return made.length > 0 ? undefined : empty;
    } catch (error) {
      if (error instanceof UserError && !end.aborted) return error.message;
      throw error;
    }
  };
  const atRecorded = await problemOf(() => recorded);
  if (atRecorded === undefined) return recorded;
  const atDeclared = await problemOf(moved);
  const [before, now] = [storeText(recorded, prefix), storeText(backup ?? {}, prefix)];
  if (atDeclared !== undefined && atRecorded === empty) {
    report.note(`archive ${recorded.name} is not in ${now} either: ${atDeclared}`);
    return recorded;
  }
  if (atDeclared !== undefined)
    throw new UserError(
      `archive ${recorded.name} is in neither store.\nbackups.json names ${before}: ${atRecorded}\nThe setting backup names ${now}: ${atDeclared}`,
    );
  report.note(`archive ${recorded.name} is read from ${now}; backups.json names ${before}, where it cannot be read`);
  return moved();
}

/** The store in words. */
export function storeText(
  { s3 }: { readonly s3?: { bucket: string; endpoint: string; path: string } | undefined },
  prefix: string,
): string {
  if (s3 === undefined) return `volume ${backupsVolume(prefix)}`;
  return `bucket ${s3.bucket}${s3.path === '/' ? '' : s3.path} at ${s3.endpoint}`;
}
