/**
 * Marks the archive of a cluster that is being destroyed. The mark tells standby clusters that no more WAL comes, and it
 * lets a later deploy create the cluster again with an empty database. A restore ignores it.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { wayToBeginEmpty } from '../../../cluster/marker.js';
import type { Docker } from '../../access/docker.js';
import { answeringEngines, onlyEngines } from '../../access/engines.js';
import { storeScripts } from '../../access/image/store-scripts.js';
import { listServerVolumes, noImage, preferredOrLatest } from '../../access/server-volumes.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import { readArchives, withCurrentKeys, type Archive } from '../../state/archives.js';
import type { Tools } from '../shared/tools.js';
import { findArchiveOfServers } from './archive-record.js';
import { runAtStore } from './store-files.js';

/** Milliseconds. */
const deadline = 15_000;

/**
 * Call it after saveArchives().
 *
 * Only the archive that the servers themselves name is marked. The checkout of a rehearsal knows production's archives,
 * and a destroy that clears away a lost cluster gives up no data, so neither may mark one.
 *
 * It only warns on failure, because a broken cluster or store must not block a destroy. If the destroy fails, the
 * cluster's later signs of life void the mark.
 */
export async function markDestroyed(cluster: HookCluster, { docker, report }: Tools): Promise<void> {
  const { prefix, backup, standbyOf } = cluster;
  if (backup === undefined && readArchives(prefix).length === 0) return;
  const way = `To begin with an empty database then, ${wayToBeginEmpty(cluster)}`;
  const consequence = `a deploy that finds them may refuse to create cluster ${prefix} again. ${way}`;
  try {
    const archive = await findArchiveOfServers({ prefix, docker });
    if (archive !== undefined) await writeMark(withCurrentKeys(archive, backup?.s3), cluster, docker);
    else if (backup !== undefined && standbyOf === undefined)
      report.note(
        `warning: no server with an archive is left, so no backups are marked as destroyed, and ${consequence}`,
      );
  } catch (error) {
    if (!isRefusal(error)) throw error;
    report.note(`warning: the backups could not be marked as destroyed (${error.message}), so ${consequence}`);
  }
}

/** A temporary container writes it, because the servers may be stopped. One machine that reaches the store is enough. */
async function writeMark(archive: Archive, { prefix, server }: HookCluster, docker: Docker): Promise<void> {
  const images = (await listServerVolumes(prefix, docker, server.image)).flatMap((one) => one.images);
  const { engines } = await answeringEngines(docker);
  const command = storeScripts.markDestroyed(archive.name);
  const outcomes = await Promise.allSettled(
    engines.map(async (engine) => {
      const image = await preferredOrLatest(engine, images);
      if (image === undefined) throw new UserError(noImage);
      const there = onlyEngines(docker, (one) => one === engine);
      return runAtStore(archive, command, { prefix, image, docker: there, access: 'rw', deadline });
    }),
  );
  const failures = outcomes.filter((outcome) => outcome.status === 'rejected');
  if (failures.length === engines.length) throw failures[0]?.reason;
}
