/**
 * The end of a deploy: every server runs with the declared settings, or the deploy fails. Terraform then keeps the hook
 * Join as tainted, so the next plan shows work and the next deploy tries again.
 */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { rollOrder } from '../../../cluster/roll-order.js';
import { UserError } from '../../lib/errors.js';
import { readServerFacts } from '../../access/server-facts.js';
import {
  declaredSettings,
  fileProblem,
  limitChangesOf,
  overrideProblem,
  pendingSettings,
  preparedProblem,
  type Declared,
} from '../settings/declared-settings.js';
import { seeLogs } from '../shared/node-commands.js';
import { restartServer, type RestartTools } from './restart-server.js';

type Cluster = Declared & Pick<HookCluster, 'nodes'>;

/**
 * Restarts the servers that need it, one at a time. Call it when the cluster is healthy and has been sent its settings.
 *
 * @returns whether a server was restarted
 * @throws UserError naming the server, the setting and the fix
 */
export async function enforceSettings(cluster: Cluster, tools: RestartTools): Promise<boolean> {
  const { live } = tools;
  const servers = await Promise.all(cluster.nodes.map(async (node) => inspect(node, cluster, tools)));
  const waiting = servers.filter(({ settings }) => settings.length > 0);
  const primary = servers.find(({ standby }) => !standby);
  const order = rollOrder(waiting, () => true, { primary: primary?.id, primaryFirst: primary?.lowers === true });
  for (const server of order.flat()) {
    await restartServer(server, tools);
    const { settings } = await inspect(server, cluster, tools);
    if (settings.length > 0)
      throw notInForce(
        `${server.container} was restarted, and still has the old ${settings.join(', ')}; ${seeLogs(server.container, live.docker)}`,
      );
  }
  return waiting.length > 0;
}

/** @throws UserError when it does not answer, or a restart would not give it the declared settings */
async function inspect(
  { id, container }: { readonly id: number; readonly container: string },
  cluster: Cluster,
  { live }: RestartTools,
) {
  const reload = Object.keys(declaredSettings(cluster)).length > 0;
  const answer = await readServerFacts(live.docker, container, { reload });
  if (!answer.ok)
    throw new UserError(
      `whether ${container} runs with the declared settings is not known: ${answer.problem}; see ${commandName('status')}, then deploy again`,
    );
  const facts = answer.value;
  const problem = overrideProblem(facts, cluster) ?? preparedProblem(facts, cluster) ?? fileProblem(facts, cluster);
  if (problem !== undefined) throw notInForce(`${container} ${problem}`);
  const lowers = limitChangesOf(facts, cluster).lowered.length > 0;
  return { id, container, standby: facts.standby, settings: pendingSettings(facts, cluster), lowers };
}

function notInForce(cause: string): UserError {
  return new UserError(`the declared settings are not in force: ${cause}; then deploy again`);
}
