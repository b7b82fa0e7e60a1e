/** The cluster-wide hooks: `Join` makes the declared servers members, and `Teardown` announces a full destroy. */
import type { Postcondition, TerraformResource, TerraformResourceLifecycle } from 'cdktf';
import { Construct } from 'constructs';
import { extensionVersion } from '../cluster/extension.js';
import { settingTriggers } from '../cluster/join-triggers.js';
import { declareHook, passingCatalog, type HookContext } from './hook.js';
import { hostsAdded } from './machines.js';
import type { NodeHooks } from './node-hooks.js';
import { terraformLiteral } from './resource.js';

export interface MembershipProps {
  readonly context: HookContext;
  readonly guard: TerraformResource;
  /** All nine slots. */
  readonly slots: readonly NodeHooks[];
  /** The servers' volumes. */
  readonly volumes: readonly TerraformResource[];
  /** The machines' networks. */
  readonly networks: readonly TerraformResource[];
}

export class Membership extends Construct {
  readonly join: TerraformResource;
  readonly teardown: TerraformResource;

  constructor(scope: Construct, id: string, { context, guard, slots, volumes, networks }: MembershipProps) {
    super(scope, id);
    const { prefix, nodes, machines, backup, restoreFrom, beginEmpty } = context.cluster;
    const settings = Object.entries(settingTriggers(context.cluster)).map(
      ([name, text]) => [name, text && terraformLiteral(text)] as const,
    );
    const checks = slots.flatMap((slot) => slot.check ?? []);
    const leaves = slots.map((slot) => slot.leave);

    this.join = declareHook(this, {
      context,
      input: { hook: 'join', prefix },
      // Join is destroyed before any server, so the primary still has its quorum and can archive
      skipsOnDestroy: backup === undefined,
      triggers: {
        nodes: nodes.map((node) => node.id).join(','),
        // if a shrink is interrupted after one removal and then reverted, Join must add that member again
        leaves: leaves.map((leave) => leave.getStringAttribute('id')).join(','),
        // Join updates the extension, after the last server has got the new library
        extension: extensionVersion,
        ...Object.fromEntries(settings),
        // a remote state outlives the machine, and says that Join has run. The id is unknown until a lost volume is recreated
        ...(restoreFrom !== undefined && {
          volumes: volumes.map((volume) => volume.getStringAttribute('id')).join(','),
        }),
        ...(beginEmpty !== undefined && { beginEmpty: terraformLiteral(beginEmpty) }),
      },
      dependsOn: [...checks, ...networks],
      environment: passingCatalog(context),
    });
    // It is in the state even if the deploy is killed early, but not if the guard found the cluster to be another's.
    this.teardown = declareHook(this, {
      context,
      input: { hook: 'teardown', prefix, ...(machines !== undefined && { hosts: 'yes' }) },
      dependsOn: [guard],
      lifecycle: keepingPrefix(prefix, machines === undefined ? [] : [keepingHosts(prefix)]),
    });
  }
}

/**
 * Fails the plan if the state has another cluster under this one's names: after a `moved` block, or in a copied state.
 * Terraform would replace its volumes, and no hook would form the new cluster.
 */
function keepingPrefix(prefix: string, further: readonly Postcondition[]): TerraformResourceLifecycle {
  const deployed = '${self.input.prefix}';
  const errorMessage =
    `The state has cluster ${deployed} where cluster ${prefix} is declared, and a deploy would delete its data. ` +
    `Set the prefix back to ${deployed} and deploy; change it in a later deploy. ` +
    'If this is the state of another cluster, put the right one in its place.';
  return {
    ignoreChanges: ['input'],
    postcondition: [{ condition: `\${self.input.prefix == "${prefix}"}`, errorMessage }, ...further],
  };
}

/** Terraform would look for the servers on the machines, find none, and begin an empty cluster there. */
function keepingHosts(prefix: string): Postcondition {
  return { condition: '${can(self.input.hosts)}', errorMessage: hostsAdded(prefix) };
}
