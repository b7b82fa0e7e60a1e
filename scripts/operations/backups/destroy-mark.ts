/**
 * Marks the archive of a cluster that is being destroyed. The mark tells standby clusters that no more WAL comes, and it
 * lets a later deploy create the cluster again with an empty database. A restore ignores it.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { wayToBeginEmpty } from '../../../cluster/marker.js';
import { answeringObjects, type Docker } from '../../access/docker.js';
import { answeringEngines, onlyEngines } from '../../access/engines.js';
import { storeScripts } from '../../access/image/store-scripts.js';
import { noImage, preferredOrLatest } from '../../access/server-volumes.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { currentArchive, readArchives, withCurrentKeys, type Archive } from '../../state/archives.js';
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
export async function markDestroyed(cluster: HookCluster, tools: Tools): Promise<void> {
  const { prefix, backup, standbyOf } = cluster;
  const { docker, report } = tools;
  if (backup === undefined && readArchives(prefix).length === 0) return;
  await orWarning(cluster, report, async () => {
    const archive = await findArchiveOfServers({ prefix, docker });
    if (archive !== undefined) await writeMark(archive, cluster, docker);
    else if (backup !== undefined && standbyOf === undefined)
      report.note(
        `warning: no server with an archive is left, so no backups are marked as destroyed, and ${consequence(cluster)}`,
      );
  });
}

/**
 * For Teardown. Veto closes the archives in backups.json, so an open one belongs to a first deploy that failed before
 * it had created Veto. Terraform is removing the servers meanwhile, so neither they nor their network are used.
 */
export async function markWithoutVeto(cluster: HookCluster, { docker, report }: Tools): Promise<void> {
  const archive = currentArchive(cluster.prefix);
  if (archive === undefined) return;
  const objects = async () => Promise.resolve({ containers: [], volumes: [], networks: [] });
  await orWarning(cluster, report, async () => writeMark(archive, cluster, { ...docker, objects }));
}

async function orWarning(cluster: HookCluster, report: Report, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!isRefusal(error)) throw error;
    report.note(`warning: the backups could not be marked as destroyed (${error.message}), so ${consequence(cluster)}`);
  }
}

function consequence(cluster: HookCluster): string {
  return `a deploy that finds them may refuse to create cluster ${cluster.prefix} again. To begin with an empty database then, ${wayToBeginEmpty(cluster)}`;
}

/** A temporary container writes it, because the servers may be stopped. One machine that reaches the store is enough. */
async function writeMark(archive: Archive, { prefix, server, backup }: HookCluster, docker: Docker): Promise<void> {
  const images = [
    ...(await answeringObjects(prefix, docker)).containers.flatMap(({ image }) => image ?? []),
    server.image,
  ];
  const { engines } = await answeringEngines(docker);
  const command = storeScripts.markDestroyed(archive.name);
  const outcomes = await Promise.allSettled(
    engines.map(async (engine) => {
      const image = await preferredOrLatest(engine, images);
      if (image === undefined) throw new UserError(noImage);
      const there = onlyEngines(docker, (one) => one === engine);
      return runAtStore(withCurrentKeys(archive, backup?.s3), command, {
        prefix,
        image,
        docker: there,
        access: 'rw',
        deadline,
      });
    }),
  );
  const failures = outcomes.filter((outcome) => outcome.status === 'rejected');
  if (failures.length === engines.length) throw failures[0]?.reason;
}
