/** What only the records on its servers tell of a standby cluster. */
import * as z from 'zod';
import { majority } from '../../cluster/quorum.js';
import { declarationRecord } from '../access/declaration-record.js';
import type { Docker } from '../access/docker.js';
import { readExistingCluster, withExpected, type Sources } from '../access/read.js';
import { readServerRecords, RecordsUnansweredError } from '../access/server-records.js';
import { siteIn } from '../access/site.js';
import type { ClusterView } from '../access/view.js';
import { caught } from '../lib/errors.js';
import { followFactsOf, standbyOf } from './standby.js';

/** The status must also read the declaration of a newer version. */
const declaredServers = {
  name: declarationRecord.name,
  schema: z.object({ cluster: z.object({ nodes: z.array(z.object({ id: z.int() })) }) }),
};

/** readExistingCluster() for a command that judges the servers. Not for a deploy, which declares a server before it exists. */
export async function readWholeCluster(sources: Sources): Promise<ClusterView> {
  return withRecordsIfFollowing(sources.docker, await readExistingCluster(sources));
}

/** Reading a stopped server would start a container, and a cluster with so few followers is not healthy anyway. */
export async function withRecordsIfFollowing(docker: Docker, view: ClusterView): Promise<ClusterView> {
  const followers = view.nodes.filter((node) => followFactsOf(node) !== undefined);
  const follows = standbyOf(view) !== undefined && followers.length >= majority(view.nodes.length);
  return follows ? withStandbyRecords(docker, view) : view;
}

/**
 * It has no Raft members, so only its declaration tells of a server that is gone with its volume. The servers show a
 * promotion only once they end their recovery.
 */
export async function withStandbyRecords(docker: Docker, view: ClusterView): Promise<ClusterView> {
  const records = await readServerRecords(view.prefix, docker).catch(caught(RecordsUnansweredError));
  if (records instanceof RecordsUnansweredError)
    return { ...view, unchecked: [{ detail: 'nodes', problem: records.message }] };
  const stage = siteIn(records).promotion?.stage;
  const declared = records.get(declaredServers)?.cluster.nodes.map(({ id }) => id) ?? [];
  return {
    ...withExpected(view, declared),
    ...((stage === 'asked' || stage === 'accepted') && { promotionStage: stage }),
  };
}
