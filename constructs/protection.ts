/** The hooks of `protectData`: `Protect` starts or removes the holders, and `Veto` stops a destroy while there are any. */
import type { TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { hostPorts } from '../cluster/topology.js';
import { actionOf, ancestors } from '../scripts/lib/processes.mjs';
import { declareHook, type HookContext } from './hook.js';
import { coreOf, warn } from './resource.js';

export interface ProtectionProps {
  readonly context: HookContext;
  /** Protect waits for it, so that a first deploy that has failed can be destroyed. */
  readonly join: TerraformResource;
  /** The hook that drops databases, which has to find the holders still there. @default - none is dropped */
  readonly dropping?: TerraformResource | undefined;
  /** The servers' containers. */
  readonly containers: readonly TerraformResource[];
  /** What a refused destroy must leave alone, besides Join and all that Join depends on. */
  readonly shielded: readonly TerraformResource[];
}

export class Protection extends Construct {
  constructor(scope: Construct, id: string, { context, join, dropping, containers, shielded }: ProtectionProps) {
    super(scope, id);
    const { cluster } = context;
    const { prefix, protectData } = cluster;
    const wanted = protectData ? 'yes' : 'no';
    const protect = declareHook(this, {
      context,
      input: { hook: 'protect', prefix, protected: wanted },
      triggers: {
        protected: wanted,
        ...(protectData && {
          // Join runs again after a shrink that released a volume and was then reverted
          join: join.getStringAttribute('id'),
          // a new container may have a new volume or image
          containers: containers.map((container) => container.getStringAttribute('id')).join(','),
          ports: coreOf(this).Lazy.stringValue({
            produce: () =>
              hostPorts(context.settled())
                .map(({ port }) => port)
                .join(','),
          }),
        }),
      },
      dependsOn: [join, ...(dropping === undefined ? [] : [dropping])],
    });
    // Terraform destroys it first. It is never replaced, so no failed deploy leaves it tainted or missing.
    declareHook(this, {
      context,
      input: { hook: 'veto', prefix },
      dependsOn: [protect, ...shielded],
    });
    // The error of prevent_destroy comes last in a long output, whose end the cdktf CLI can lose.
    if (protectData && ancestors().some((facts) => actionOf(facts) === 'destroy')) {
      const why = cluster.machines === undefined ? '' : ', as is the default with hosts';
      const warning =
        `cluster ${prefix} has protectData${why}, so a destroy of its stack is refused. To delete its data, set that to false, deploy, then destroy again. ` +
        'If its first deploy has never succeeded, leave the deploy out';
      warn(this, warning);
    }
  }
}
