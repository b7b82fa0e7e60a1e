/** Finds the networks that the machines admit although Terraform's state does not have them. Read-only. */
import { normalized } from '../../../cluster/address-ranges.js';
import { hookAddress } from '../../../cluster/hooks.js';
import type { Engines } from '../../access/engines.js';
import { readFirewall } from '../../access/firewall.js';
import type { ClusterChanges } from '../../plan/changes.js';
import { networksOf } from '../../plan/firewall.js';
import type { TerraformPlan } from '../../plan/terraform-plan.js';

/**
 * `provision` and a failed deploy leave such rules. Otherwise the next deploy of code without networks would be Safe, and
 * would open the ports.
 *
 * @param docker of a cluster with `hosts`; undefined if there are no machines to ask
 */
export async function withDeployedFirewall(
  changes: ClusterChanges,
  { prefix, plan, docker }: { prefix: string; plan: Pick<TerraformPlan, 'resources'>; docker: Engines | undefined },
): Promise<ClusterChanges> {
  const { before, after } = changes.firewall;
  // only that hook removes rules
  const removes = networksOf(after) === undefined && plan.resources.get(hookAddress('version'))?.action !== 'none';
  if (!removes || docker === undefined || networksOf(before) !== undefined) return changes;
  const states = await Promise.all(docker.engines.map(async (engine) => readFirewall(engine, prefix)));
  const networks = states.flatMap((state) => (state.kind === 'installed' ? (state.admission?.networks ?? []) : []));
  return networks.length === 0 ? changes : { ...changes, firewall: { before: normalized(networks), after } };
}
