/** Fails the plan if a deployed server is given another address or other ports. Its peers would not find it there. */
import type { ITerraformDependable, TerraformResource } from 'cdktf';
import type { Construct } from 'constructs';
import { onMachine } from '../cluster/hosts.js';
import type { NodeSpec } from '../cluster/topology.js';
import type { HookContext } from './hook.js';
import { declareResource } from './resource.js';

/**
 * The machine's resources must depend on it. Terraform would otherwise look for them at the new address, and take them
 * for deleted.
 *
 * @param checked it comes first, so that an address which the checks have refused can still be corrected
 */
export function declarePin(
  scope: Construct,
  { id, address = '', postgresPort, raftPort, healthPort }: NodeSpec,
  { named, cluster: { prefix } }: HookContext,
  checked: ITerraformDependable,
): TerraformResource {
  const ports = `postgresPort ${postgresPort}, raftPort ${raftPort} and healthPort ${String(healthPort)}`;
  return declareResource(scope, 'pin', {
    type: 'terraform_data',
    name: named(onMachine('machine', id)),
    attributes: { input: { address, ports } },
    dependsOn: [checked],
    lifecycle: {
      ignoreChanges: ['input'],
      postcondition: [
        {
          condition: `\${self.input.address == "${address}"}`,
          errorMessage:
            `Machine ${id} of cluster ${prefix} is deployed at \${self.input.address}, and is now declared at ${address}. ` +
            'Set the address back. To move a server, give the new machine a new id in hosts, and the old one the state leaving or lost.',
        },
        {
          condition: `\${self.input.ports == "${ports}"}`,
          errorMessage:
            `Cluster ${prefix} is deployed with \${self.input.ports}. All its machines have the same ports, so they ` +
            'cannot be changed while it runs. Set them back.',
        },
      ],
    },
  });
}
