/** Brings the servers that took no part in a promotion into its group. Each step can be interrupted and repeated. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import { readExistingCluster } from '../../access/read.js';
import { writeSite } from '../../access/site.js';
import { awaitPrimary } from '../../catalog/session.js';
import type { Report } from '../../lib/report.js';
import { addMember } from '../members/add-member.js';
import type { Run } from '../shared/step.js';
import { joinLater } from './form-group.js';

const answerDeadline = 60_000;

/** Such a server still follows the former source. */
export async function endFollowing(cluster: HookCluster, docker: Docker, report: Report): Promise<void> {
  for (const { container } of cluster.nodes) {
    const answer = await askState(docker, container, answerDeadline);
    if (!answer.asked || answer.state.follow === undefined) continue;
    await report.step(`${container} took no part in the promotion, and leaves the standby cluster`, async () =>
      joinLater(container, cluster, docker),
    );
  }
}

export async function admitLatecomers({ cluster, site = {}, docker, report, withLive }: Run): Promise<void> {
  await endFollowing(cluster, docker, report);
  const { promotion } = site;
  const nodes = cluster.nodes.filter(({ id }) => promotion?.latecomers?.includes(id));
  if (promotion === undefined || nodes.length === 0) return;
  await withLive(async (live) => {
    const { sql, clock } = live;
    if (sql === undefined) throw new Error('a promoted cluster has no secrets');
    const look = async () => readExistingCluster(live);
    await awaitPrimary(live);
    for (const node of nodes) await addMember(node, { docker, sql, clock, report, look });
  });
  await writeSite(cluster.prefix, docker, { ...site, promotion: { ...promotion, latecomers: [] } });
}
