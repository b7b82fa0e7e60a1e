/** What the status of a standby cluster can learn only from the records on its servers. */
import * as z from 'zod';
import { majority } from '../../cluster/quorum.js';
import { declarationRecord } from '../access/declaration-record.js';
import type { Docker } from '../access/docker.js';
import { withExpected } from '../access/read.js';
import { readServerRecords, RecordsUnansweredError } from '../access/server-records.js';
import { siteIn } from '../access/site.js';
import type { ClusterView } from '../access/view.js';
import { followFactsOf } from './standby.js';

/** The status must also read the declaration of a newer version. */
const declaredServers = {
  name: declarationRecord.name,
  schema: z.object({ cluster: z.object({ nodes: z.array(z.object({ id: z.int() })) }) }),
};

/**
 * It has no Raft members, so only its declaration tells of a server that is gone with its volume. The servers show a
 * promotion only once they end their recovery.
 */
export async function withStandbyRecords(docker: Docker, view: ClusterView): Promise<ClusterView> {
  const { prefix, nodes } = view;
  // reading a stopped server would start a container
  if (nodes.filter((node) => followFactsOf(node) !== undefined).length < majority(nodes.length)) return view;
  const records = await readServerRecords(prefix, docker).catch((error: unknown) => {
    if (error instanceof RecordsUnansweredError) return error;
    throw error;
  });
  if (records instanceof RecordsUnansweredError)
    return { ...view, unchecked: [{ detail: 'nodes', problem: records.message }] };
  const stage = siteIn(records).promotion?.stage;
  const declared = records.get(declaredServers)?.cluster.nodes.map(({ id }) => id) ?? [];
  return {
    ...withExpected(view, declared),
    ...((stage === 'asked' || stage === 'accepted') && { promotionStage: stage }),
  };
}
