/** The prop `dependsOn` (decision 0030). */
import type { TerraformResource } from 'cdktf';
import { hasPassedGuard } from './local-state.js';
import { coreOf } from './resource.js';

/**
 * Keep the user's dependencies, with which `guard` was declared, from stalling a rolling update.
 *
 * The guard's dependencies are the servers', too. Terraform changes one only after it has removed every server that is
 * due for replacement, and creates no server before that. So the guard drops them as soon as the state shows that it
 * has run. `join`, on which no server depends, keeps them: a destroy archives the last WAL before they go.
 */
export function limitDependencies(prefix: string, guard: TerraformResource, join: TerraformResource): void {
  const { dependsOn: addresses = [] } = guard;
  if (addresses.length === 0) return;
  join.dependsOn = [...(join.dependsOn ?? []), ...addresses];
  guard.dependsOn = coreOf(guard).Lazy.listValue({ produce: () => (hasPassedGuard(guard, prefix) ? [] : addresses) });
}
