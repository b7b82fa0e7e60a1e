/** Finds the cluster's CA when no server has it, and this folder may have one that was replaced since. */
import { commandName } from '../../../base/commands.mjs';
import { firstIn, newestOf, validityOf } from '../../../cluster/certificates.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { isRefusal } from '../../lib/errors.js';
import { existedAt, type Archive } from '../../state/archives.js';
import type { Authority } from '../../state/tls-state.js';
import { authoritiesIn } from '../backups/stored-authority.js';
import type { Tools } from '../shared/tools.js';

export interface Archives {
  /** @default - there is none */
  readonly archive?: Archive | undefined;
  /** Oldest first. One that began without TLS has the CA of whichever folder began it, or none. @default - none is read */
  readonly earlier?: readonly Archive[];
}

/** @param own that of this folder @throws UserError when `archive` cannot be read */
export async function newestAuthority(
  cluster: HookCluster,
  own: Authority | undefined,
  { archive, earlier = [] }: Archives,
  { docker, report }: Tools,
): Promise<Authority | undefined> {
  if (archive === undefined) return own;
  // imported lazily: it brings the libraries that read times
  const { askStore } = await import('../backups/restore-data.js');
  const newestWith = async (known: Authority | undefined, one: Archive) => {
    const stored = authoritiesIn(await askStore('list-passwords', one, cluster, docker));
    return newestOf([known ?? [], stored].flat(), ({ authority }) => authority);
  };
  let [newest, last] = [await newestWith(own, archive), archive];
  for (const one of earlier.toReversed()) {
    // Without any CA, an earlier one may be of a destroyed cluster. What ended before a CA was made has no newer one.
    if (newest === undefined || existedAt(last.name, new Date(validityOf(firstIn(newest.authority)).from))) break;
    last = one;
    try {
      newest = await newestWith(newest, one);
    } catch (error) {
      // it may have been removed, or its store given up
      if (!isRefusal(error)) throw error;
      report.note(
        `warning: archive ${one.name} may have a newer CA, and cannot be read: ${error.message}. ` +
          `If you replaced the CA while it was in use, run ${commandName('rotate-tls', '--new-ca')}`,
      );
    }
  }
  return newest;
}
