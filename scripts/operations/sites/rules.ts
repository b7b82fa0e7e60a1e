/** What a deploy may do to a cluster that follows another or is demoted, and when a cluster begins to follow. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { isPassive, readSiteIfKnown, type Site } from '../../access/site.js';
import { UserError } from '../../lib/errors.js';
import type { Archive } from '../../state/archives.js';
import { afterDemotion, afterFence, fenceMeaning } from '../../status/standby.js';
import { findData } from '../backups/find-data.js';
import { requestedRestore } from '../backups/pending-restore.js';

/** Why neither a deploy nor `start` may go on; undefined if they may. Pure. */
export function siteRefusal(
  { prefix, standbyOf, nodes }: Pick<HookCluster, 'prefix' | 'standbyOf' | 'nodes'>,
  { following, promotion, demotion, fenced }: Site,
): string | undefined {
  if (promotion?.stage === 'accepted')
    return `the promotion of cluster ${prefix} is not finished; run ${commandName('promote')}`;
  if (following !== undefined && standbyOf === undefined)
    return (
      `cluster ${prefix} is a standby of cluster ${following.source}, ` +
      `and a deploy never promotes a cluster; keep standbyOf until ${commandName('promote')} has run`
    );
  if (fenced !== undefined && (standbyOf === undefined || fenced.some((id) => !nodes.some((node) => node.id === id))))
    return `cluster ${prefix} is fenced (${fenceMeaning}), so a deploy must have standbyOf and must keep all its servers; ${afterFence}`;
  if (demotion === undefined) return undefined;
  // the only copy of the last commits may be on a server that would go
  const losesVoters = demotion.voters.some((id) => !nodes.some((node) => node.id === id));
  if (standbyOf !== undefined && (demotion.promotedAt !== undefined || !losesVoters)) return undefined;
  return `cluster ${prefix} is demoted in favour of cluster ${demotion.target}; ${afterDemotion}`;
}

/** For a hook that an ordinary cluster runs too. @returns undefined unless the cluster is passive, and declares `standbyOf` */
export async function passiveSite(cluster: HookCluster, docker: Docker): Promise<Site | undefined> {
  if (cluster.standbyOf === undefined) return undefined;
  const site = await readSiteIfKnown(cluster.prefix, docker);
  return isPassive(site) ? site : undefined;
}

/**
 * The archive that a deploy of `cluster` begins to follow. The image must be built.
 *
 * @returns undefined unless it declares `standbyOf`, and has neither data nor a source yet
 * @throws UserError when it cannot begin
 */
export async function pendingSource(cluster: HookCluster, site: Site, docker: Docker): Promise<Archive | undefined> {
  const { prefix, standbyOf } = cluster;
  if (standbyOf === undefined || isPassive(site) || (await findData(cluster, docker)) !== undefined) return undefined;
  if (requestedRestore(cluster) !== undefined)
    throw new UserError(
      `a restore of cluster ${prefix} is requested, but standbyOf is set too; remove either standbyOf or the request to restore`,
    );
  // imported lazily: it brings the libraries that read times
  const { expectNoLaterArchive, findSourceArchive } = await import('./source-archive.js');
  const { archive, demotedFor } = await findSourceArchive({ ...cluster, standbyOf });
  if (demotedFor === undefined) return archive;
  if (demotedFor !== prefix) throw movedError(standbyOf.cluster, demotedFor);
  await expectNoLaterArchive({ ...cluster, standbyOf }, archive);
  return archive;
}

export function movedError(source: string, target: string): UserError {
  return new UserError(
    `cluster ${source} is demoted in favour of cluster ${target}, so its archive lacks all later commits; follow the cluster that accepts writes, by naming it in standbyOf`,
  );
}
