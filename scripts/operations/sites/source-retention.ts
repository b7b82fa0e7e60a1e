/** For how long the source of a standby cluster keeps its WAL. Its store does not tell, and its stack may be another. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { defaultBackupSettings } from '../../../cluster/settings/backup.js';
import { isRefusal } from '../../lib/errors.js';
import type { Retention } from '../../plan/situation.js';
import { currentArchive } from '../../state/archives.js';

/** Sites usually share their `backup`, so that stands in if this checkout lacks the source's record. */
export function sourceRetention({ standbyOf, backup = defaultBackupSettings }: HookCluster): Retention | undefined {
  if (standbyOf === undefined) return undefined;
  const days = recordedDays(standbyOf.cluster);
  return { days: days ?? backup.days, isKnown: days !== undefined };
}

/** A damaged file of another cluster must not stop this one's review. */
function recordedDays(source: string): number | undefined {
  try {
    return currentArchive(source)?.source?.backup?.days;
  } catch (error) {
    if (isRefusal(error)) return undefined;
    throw error;
  }
}
