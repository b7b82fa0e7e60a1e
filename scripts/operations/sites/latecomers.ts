/** Brings the servers that took no part in a promotion into its group. Each step can be interrupted and repeated. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import { readExistingCluster } from '../../access/read.js';
import { writeSite } from '../../access/site.js';
import { awaitPrimary } from '../../catalog/session.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { addMember } from '../members/add-member.js';
import type { Run } from '../shared/step.js';
import { joinLater } from './form-group.js';

const answerDeadline = 60_000;

/** Such a server still follows the former source. @returns the ids of the servers that did not answer */
export async function endFollowing(cluster: HookCluster, docker: Docker, report: Report): Promise<number[]> {
  const silent: number[] = [];
  for (const { id, container } of cluster.nodes) {
    const answer = await askState(docker, container, answerDeadline);
    if (!answer.asked) silent.push(id);
    if (!answer.asked || answer.state.follow === undefined) continue;
    await report.step(`${container} took no part in the promotion, and leaves the standby cluster`, async () =>
      joinLater(container, cluster, docker),
    );
  }
  return silent;
}

export async function admitLatecomers({ cluster, site = {}, docker, report, withLive }: Run): Promise<void> {
  const silent = await endFollowing(cluster, docker, report);
  const { promotion } = site;
  const nodes = cluster.nodes.filter(({ id }) => promotion?.latecomers?.includes(id));
  if (promotion === undefined || nodes.length === 0) return;
  // it may still follow, and so would never get its copy
  const absent = nodes.filter(({ id }) => silent.includes(id)).map(({ container }) => container);
  if (absent.length > 0)
    throw new UserError(
      `${absent.join(', ')} took no part in the promotion, and does not answer; bring that server back, then run ${commandName('start')} to add it to the cluster`,
    );
  await withLive(async (live) => {
    const { sql, clock } = live;
    if (sql === undefined) throw new Error('a promoted cluster has no secrets');
    const look = async () => readExistingCluster(live);
    await awaitPrimary(live);
    for (const node of nodes) await addMember(node, { docker, sql, clock, report, look });
  });
  await writeSite(cluster.prefix, docker, { ...site, promotion: { ...promotion, latecomers: [] } });
}
