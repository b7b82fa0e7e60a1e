/** In a state of 0.1.2, which lacks the hook Admit, the poolers of `hosts` depend on the servers' trials. Pure. */
import { hookAddress } from '../../cluster/hooks.js';
import { nodeName } from '../../cluster/topology.js';
import type { TerraformPlan } from '../plan/terraform-plan.js';

/** Whether the poolers that are replaced on machine `id` return only once its server is replaced. */
export function poolersWaitForServer(resources: TerraformPlan['resources'], id: number): boolean {
  const hasAdmit = resources.get(hookAddress('admit', id))?.before !== undefined;
  return !hasAdmit && resources.get(`docker_container.${nodeName(id)}`)?.action === 'replace';
}
