/** Finds the store that has an archive. backups.json records where it was written, but it may have been moved since. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { backupsVolume } from '../../../cluster/topology.js';
import { inDeclaredStore, type Archive } from '../../state/archives.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { Backups } from '../../access/view-details.js';
import { expectBackupsVolume } from './backup-settings.js';
import { listArchive } from './restore-data.js';
import { openEngines } from '../../access/engines.js';
import { UnreachableError } from '../../access/docker-errors.js';

export interface LocateOptions {
  /** Called only if a store has to be read, because building the image may take minutes. */
  readonly server: () => Promise<HookCluster['server']>;
  readonly report: Report;
  readonly end: AbortSignal;
  /** Gets the backups of the result, if they had to be read. @default - nobody */
  readonly onListed?: (backups: Backups) => void;
}

interface Listing {
  readonly backups?: Backups;
  /** Why the store has no backups to restore. */
  readonly problem?: string;
}

/**
 * The archive in its recorded store, or in the declared one if only that has its backups. The record stays as it is.
 *
 * @throws UserError when its volume is missing, or it cannot be read in either of two stores; InterruptedError
 */
export async function locateArchive(
  recorded: Archive,
  { prefix, backup }: Pick<ClusterSettings, 'prefix' | 'backup'>,
  { server, report, end, onListed }: LocateOptions,
): Promise<Archive> {
  const moved = backup === undefined ? undefined : inDeclaredStore(recorded, backup);
  if (moved === undefined) {
    if (recorded.s3 === undefined) await expectBackupsVolume(prefix, openEngines());
    return recorded;
  }
  const image = await server();
  const read = async (archive: () => Archive): Promise<Listing> => {
    try {
      const backups = await listArchive({ archive: archive(), prefix, server: image, end });
      return backups.made.length > 0 ? { backups } : { backups, problem: 'it has no backups of that archive' };
    } catch (error) {
      // without the engine, nothing is known of the store
      if (error instanceof UserError && !(error instanceof UnreachableError) && !end.aborted)
        return { problem: error.message };
      throw error;
    }
  };
  // at once, because a store that is gone takes seconds to give up on
  const [atRecorded, atDeclared] = await Promise.all([read(() => recorded), read(moved)]);
  const [before, now] = [storeText(recorded, prefix), storeText(backup ?? {}, prefix)];
  const isMoved = atRecorded.problem !== undefined && atDeclared.problem === undefined;
  const { backups, problem } = isMoved ? atDeclared : atRecorded;
  if (backups === undefined)
    throw new UserError(
      `archive ${recorded.name} cannot be read from either of two backup stores; fix the problem of the store that should have it, then run this again.\nbackups.json names ${before}: ${problem}\nThe setting backup names ${now}: ${atDeclared.problem}`,
    );
  if (problem !== undefined) report.note(`archive ${recorded.name} is not in ${now} either: ${atDeclared.problem}`);
  if (isMoved)
    report.note(`archive ${recorded.name} is read from ${now}; backups.json names ${before}, where it cannot be read`);
  onListed?.(backups);
  return isMoved ? moved() : recorded;
}

/** The store in words. */
export function storeText(
  { s3 }: { readonly s3?: { bucket: string; endpoint: string; path: string } | undefined },
  prefix: string,
): string {
  if (s3 === undefined) return `volume ${backupsVolume(prefix)}`;
  return `bucket ${s3.bucket}${s3.path === '/' ? '' : s3.path} at ${s3.endpoint}`;
}
