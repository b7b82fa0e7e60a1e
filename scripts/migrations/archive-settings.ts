/** Settings that an archive has on record, and that its restore must not inherit. Pure. */
import type { Recorded } from '../state/archive-source.js';

/** The archives of 0.4.0 and earlier record this limit of the WAL queue although their users did not set it. */
export function withoutFormerLimit(source: Recorded): Recorded {
  if (source.backup === undefined) return source;
  const { waiting, ...backup } = source.backup;
  return waiting === 3072 ? { ...source, backup } : source;
}
