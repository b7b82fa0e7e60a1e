/** `start` for a cluster of a user's stack: repairs it from the declaration that its servers keep, without Terraform. */
import { commandName } from '../../../base/commands.mjs';
import { containersOf, needsStart, type ClusterObjects, type Docker } from '../../access/docker.js';
import { withLive } from '../../access/open.js';
import { readServerRecords } from '../../access/server-records.js';
import type { ClusterView } from '../../access/view.js';
import { UserError } from '../../lib/errors.js';
import { stackDeploy } from '../../lib/own-stack.js';
import type { Report } from '../../lib/report.js';
import { problemsOf } from '../../status/health.js';
import { readStatus } from '../../status/read-status.js';
import { changeCluster } from '../entry/change-cluster.js';
import { startStopped } from './start-stopped.js';
import { awaitAnswer } from '../shared/node-commands.js';
import { settleUpgrade } from '../upgrade/settle.js';
import { declarationRecord } from '../../access/declaration-record.js';
import { awaitServers } from '../reconcile/health.js';
import { needForDeploy } from './need-for-deploy.js';
import { reconcileAll, reconcileBeforeDeploy } from '../reconcile/reconcile.js';

/** @returns the status, which is healthy @throws UserError when a step fails, or the cluster needs a deploy */
export async function repairOwnStack(report: Report): Promise<ClusterView> {
  return changeCluster('start', commandName('start'), async ({ prefix, docker }) => repair(prefix, docker, report), {
    stoppable: false,
  });
}

async function repair(prefix: string, docker: Docker, report: Report): Promise<ClusterView> {
  const objects = await startContainers(prefix, docker, report);
  await settleUpgrade(prefix, objects, { docker, report });
  const applied = (await readServerRecords(prefix, docker)).get(declarationRecord);
  if (applied === undefined) return judgeUndeclared(prefix, objects, report);
  const { cluster, version: storedBy } = applied;
  const need = needForDeploy(cluster, objects);
  if (need === undefined) return reconcileAll(applied, { report, storedBy });
  const runs = (name: string) => objects.containers.some((one) => one.container === name && one.status === 'running');
  const nodes = cluster.nodes.filter(({ container }) => runs(container));
  if (nodes.length > 0) await reconcileBeforeDeploy({ cluster: { ...cluster, nodes } }, { report, storedBy });
  throw deployFirst(need);
}

/** Returns when the started servers can be asked what they lack. */
async function startContainers(prefix: string, docker: Docker, report: Report): Promise<ClusterObjects> {
  const before = await docker.objects(prefix);
  if (containersOf(before).every((one) => one.status === 'running' && !needsStart(one))) return before;
  const names = await startStopped(before, docker, report);
  const started = before.containers.filter(({ container }) => names.includes(container));
  await Promise.all(started.map(async ({ container }) => awaitAnswer(container, docker)));
  return docker.objects(prefix);
}

/** An older version has deployed the cluster, or its first deploy has failed. */
async function judgeUndeclared(prefix: string, { containers }: ClusterObjects, report: Report): Promise<ClusterView> {
  const lack = `the servers of cluster ${prefix} do not have the deployed settings on record yet, so only stopped containers were started`;
  if (containers.length === 0) throw deployFirst(`cluster ${prefix} has no server`);
  try {
    await awaitServers({ report, withLive: async (work) => withLive({ prefix }, work) });
  } catch (error) {
    throw error instanceof UserError ? deployFirst(`${error.message}\n${lack}`) : error;
  }
  const view = await withLive({ prefix }, readStatus);
  const problems = view === undefined ? ['no container is left'] : problemsOf(view);
  if (view === undefined || problems.length > 0) throw deployFirst(`${problems.join('; ')}\n${lack}`);
  report.note(`warning: ${lack}; ${stackDeploy} stores those settings`);
  return view;
}

function deployFirst(cause: string): UserError {
  return new UserError(`${cause}; in the cluster's app, run ${stackDeploy} && ${commandName('start')}`);
}
