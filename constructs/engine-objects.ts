/** What each engine of a cluster has once: the network and the servers' image. `machine` is undefined without `hosts`. */
import type { TerraformResource } from 'cdktf';
import type { Construct } from 'constructs';
import { onMachine } from '../cluster/hosts.js';
import { clusterLabel } from '../cluster/topology.js';
import type { HookContext } from './hook.js';
import { providerOf } from './machines.js';
import { declareResource } from './resource.js';

/** @param checked the hook or pin after which the engine may be changed */
export function declareNetwork(
  scope: Construct,
  { cluster, named }: HookContext,
  checked: TerraformResource,
  machine?: number,
  name = named(onMachine('network', machine)),
): TerraformResource {
  return declareResource(scope, onMachine('network', machine), {
    type: 'docker_network',
    name,
    attributes: { name: cluster.network, driver: 'bridge', labels: [{ label: clusterLabel, value: cluster.prefix }] },
    dependsOn: [checked],
    provider: providerOf(named, machine),
    // the engine may add options such as IPv6, and replacing the network would require removing all containers
    lifecycle: { ignoreChanges: 'all' },
  });
}

/**
 * The image is declared last: if the servers depended on it, Terraform would remove them all before a rebuild. The
 * trials have built it. A `build` block would do so again, because the provider's builder has a cache of its own.
 */
export function declareImage(
  scope: Construct,
  { cluster, named }: HookContext,
  join: TerraformResource,
  machine?: number,
): TerraformResource {
  return declareResource(scope, onMachine('image', machine), {
    type: 'docker_image',
    name: named(onMachine('node', machine)),
    attributes: {
      name: cluster.server.image,
      // other clusters on this machine may use it, and a rollback needs no build
      keep_locally: true,
    },
    dependsOn: [join],
    provider: providerOf(named, machine),
  });
}
