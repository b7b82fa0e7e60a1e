/** The rule that somebody closes the ports of a cluster on machines. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { activeEngines } from '../../access/engines.js';
import { readFirewall } from '../../access/firewall.js';
import { findOtherSources } from '../firewall/other-sources.js';
import { beginsEmpty, withWayToRecover } from './empty-data.js';
import type { PendingDeploy } from './pending-deploy.js';
import { allOf, type RuleFindings } from './walk-rules.js';

export function lacksOwnFirewall({ machines, firewall }: HookCluster): boolean {
  return machines !== undefined && firewall !== 'own';
}

/** For a cluster of which lacksOwnFirewall() holds. It refuses only an empty cluster, and rules that would part the machines. */
export async function checkFirewall(deploy: PendingDeploy): Promise<RuleFindings> {
  const { cluster, docker } = deploy;
  const isEmpty = await beginsEmpty(deploy);
  if (cluster.firewall === undefined) {
    const text = unsetText(cluster);
    return isEmpty ? { refusals: [withWayToRecover(text, cluster)] } : { remarks: [text] };
  }
  const active = activeEngines(docker);
  const states = await Promise.all(
    active.engines.map(async (engine) => ({ engine, state: await readFirewall(engine, cluster.prefix) })),
  );
  const found = states.map(({ engine, state }): RuleFindings => {
    if (state.kind === 'unknown')
      return isEmpty
        ? { unanswered: [state.problem] }
        : { unchecked: [`Whether ${engine.name} has the firewall: ${state.problem}.`], lacksRule: true };
    if (state.kind === 'installed' && state.isWatched) return {};
    const fault =
      state.kind === 'absent'
        ? 'is not installed, so it cannot close the ports'
        : 'is not running, so a reboot or another service could open the ports';
    const text = `firewall on ${engine.name} ${fault} of cluster ${cluster.prefix}; run ${commandName('provision')}`;
    return isEmpty ? { refusals: [`the ${text}, then deploy again`] } : { warnings: [`The ${text}.`] };
  });
  // rules that are already there make nothing worse, so a deploy that may be urgent is not asked this
  const getsRules = states.some(({ state }) => state.kind === 'installed' && state.admission === undefined);
  return allOf([...found, { refusals: getsRules ? await findOtherSources(active) : [] }]);
}

function unsetText({ prefix, ownStack }: HookCluster): string {
  const [networks, own] = ownStack
    ? ["firewall: ['10.0.1.0/24']", "firewall: 'own'"]
    : ['the line PGRAFT_FIREWALL=10.0.1.0/24 of .env', 'PGRAFT_FIREWALL=own'];
  return (
    `cluster ${prefix} has hosts, and its settings do not mention firewall, so it closes none of its ports; ` +
    `name the clients' networks, as in ${networks}, and run ${commandName('provision')}, or, if you have a firewall of your own, set ${own}`
  );
}
