/** What each engine of a cluster has once: the network and the servers' image. `machine` is undefined without `hosts`. */
import type { Postcondition, TerraformResource } from 'cdktf';
import type { Construct } from 'constructs';
import { onMachine } from '../cluster/hosts.js';
import { clusterLabel } from '../cluster/topology.js';
import type { HookContext } from './hook.js';
import { providerOf } from './machines.js';
import { declareResource } from './resource.js';

export interface NetworkProps {
  /** The hook or pin after which the engine may be changed. */
  readonly checked: TerraformResource;
  /** @default - Docker chooses it */
  readonly subnet: string | undefined;
  readonly machine?: number;
  /** In Terraform. */
  readonly name?: string | undefined;
}

export function declareNetwork(
  scope: Construct,
  { cluster, named }: HookContext,
  props: NetworkProps,
): TerraformResource {
  const { checked, subnet, machine, name = named(onMachine('network', machine)) } = props;
  return declareResource(scope, onMachine('network', machine), {
    type: 'docker_network',
    name,
    attributes: {
      name: cluster.network,
      driver: 'bridge',
      labels: [{ label: clusterLabel, value: cluster.prefix }],
      ipam_config: subnet && [{ subnet }],
    },
    dependsOn: [checked],
    provider: providerOf(named, machine),
    // the engine may add options such as IPv6, and replacing the network would require removing all containers
    lifecycle: { ignoreChanges: 'all', ...(subnet && { postcondition: [havingSubnet(cluster, subnet, machine)] }) },
  });
}

/** Docker cannot change the subnet of a network, and the deploy must not succeed without it. */
function havingSubnet(
  { prefix, network, machines }: HookContext['cluster'],
  subnet: string,
  id?: number,
): Postcondition {
  const machine = machines?.find((one) => one.id === id);
  const docker = machine ? `docker -H ssh://${machine.ssh}` : 'docker';
  const subnets = '[for range in self.ipam_config : range.subnet]';
  const cost = machine ? 'cuts off the clients of its poolers' : `stops cluster ${prefix}, and keeps its data,`;
  return {
    condition: `\${contains(${subnets}, "${subnet}")}`,
    errorMessage:
      `Network ${network} has \${join(", ", ${subnets})}, and subnet is ${subnet}. Set it back, or disconnect your own ` +
      `containers and remove the network with the cluster's, which ${cost} until the next deploy: ` +
      `for name in $(${docker} ps -aq -f network=${network} -f label=${clusterLabel}=${prefix}); ` +
      `do ${docker} stop $name; ${docker} rm $name; done; ${docker} network rm ${network}`,
  };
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
