/**
 * A volume with the URL and password for application containers, which keeps both out of the Terraform state and of
 * container definitions.
 */
import type { TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { onMachine } from '../cluster/hosts.js';
import { credentialsVolume, placesOf } from '../cluster/topology.js';
import { declareHook, type HookContext } from './hook.js';
import { providerOf } from './machines.js';
import { declareResource } from './resource.js';

export interface CredentialsProps {
  readonly context: HookContext;
  /** Each run of this hook may change the servers, and so the URL. */
  readonly join: TerraformResource;
  /** Each run of this hook may change the poolers' URL. @default - there are no poolers */
  readonly poolers?: TerraformResource | undefined;
  /** After it, the preferred primary leads. @default - none is preferred */
  readonly leading?: TerraformResource | undefined;
}

export class Credentials extends Construct {
  readonly volume: string;
  readonly fqn: string;

  constructor(scope: Construct, id: string, { context, join, poolers, leading }: CredentialsProps) {
    super(scope, id);
    const { prefix } = context.cluster;
    this.volume = credentialsVolume(prefix);
    const volumes = placesOf(context.cluster).map((machine) =>
      declareResource(this, onMachine('volume', machine), {
        type: 'docker_volume',
        name: context.named(onMachine('credentials', machine)),
        attributes: { name: this.volume },
        // Terraform would adopt the volume of a cluster that the guard has found to be another's, and a destroy delete it
        dependsOn: [join],
        provider: providerOf(context.named, machine),
      }),
    );
    const hook = declareHook(this, {
      context,
      input: { hook: 'credentials', prefix },
      triggers: {
        join: join.getStringAttribute('id'),
        ...(poolers !== undefined && { poolers: poolers.getStringAttribute('id') }),
      },
      dependsOn: [join, ...[poolers, leading].flatMap((one) => one ?? []), ...volumes],
    });
    this.fqn = hook.fqn;
  }
}
