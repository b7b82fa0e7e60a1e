/** Finds the cluster's CA when no server has it, and this folder may have one that was replaced since. */
import { newestOf } from '../../../cluster/certificates.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { isRefusal } from '../../lib/errors.js';
import { readArchives, type Archive } from '../../state/archives.js';
import type { Authority } from '../../state/tls-state.js';
import { authoritiesIn } from '../backups/stored-authority.js';

interface Places {
  readonly own: Authority | undefined;
  readonly archive: Archive | undefined;
}

/** @throws UserError when `archive` cannot be read */
export async function newestAuthority(
  cluster: HookCluster,
  { own, archive }: Places,
  docker: Docker,
): Promise<Authority | undefined> {
  if (archive === undefined) return own;
  let stored = await storedIn(archive, cluster, docker);
  // An archive has no CA if TLS was off for all its time. Without `own`, an earlier one may be of a destroyed cluster.
  for (const earlier of own === undefined ? [] : archivesBefore(archive, cluster.prefix)) {
    if (stored.length > 0) break;
    stored = await storedIn(earlier, cluster, docker).catch((error: unknown) => {
      // it may have been removed, or its store given up
      if (isRefusal(error)) return [];
      throw error;
    });
  }
  return newestOf([own ?? [], stored].flat(), ({ authority }) => authority);
}

/** The newest first. */
function archivesBefore({ name }: Archive, prefix: string): Archive[] {
  const archives = readArchives(prefix);
  const place = archives.findIndex((one) => one.name === name);
  return archives.slice(0, Math.max(place, 0)).reverse();
}

async function storedIn(archive: Archive, cluster: HookCluster, docker: Docker): Promise<Authority[]> {
  // imported lazily: it brings the libraries that read times
  const { askStore } = await import('../backups/restore-data.js');
  return authoritiesIn(await askStore('list-passwords', archive, cluster, docker));
}
