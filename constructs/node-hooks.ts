/**
 * The hooks of one slot, 1 to 9. `Leave` and `Roll` are declared even for an empty slot, because Terraform does not run
 * the destroy hook of a resource that has left the configuration.
 */
import type { TerraformResource } from 'cdktf';
import { Construct } from 'constructs';
import { declareHook, type HookContext } from './hook.js';
import type { Node } from './node.js';
import { containerName } from '../cluster/topology.js';

export interface NodeHooksProps {
  readonly context: HookContext;
  /** The slot, 1 to 9. */
  readonly slot: number;
  /** The slot's node. @default - the slot is empty */
  readonly node?: Node | undefined;
}

export class NodeHooks extends Construct {
  /** Before the container is removed for good: removes the member from the Raft group. */
  readonly leave: TerraformResource;
  /** Before the container is replaced: takes the rolling-update lock and transfers leadership. */
  readonly roll: TerraformResource;
  /** After the container is created: waits until it is healthy and releases the lock. Undefined for an empty slot. */
  readonly check: TerraformResource | undefined;

  constructor(scope: Construct, id: string, { context, slot, node }: NodeHooksProps) {
    super(scope, id);
    const { prefix } = context.cluster;
    const about = { prefix, node: slot, container: containerName(prefix, slot) };
    const present = node === undefined ? 'no' : 'yes';
    const containers = node === undefined ? [] : [node.container];
    const containerId = node?.container.getStringAttribute('id') ?? '';

    this.roll = declareHook(this, {
      context,
      input: { hook: 'roll', ...about, present, containerId, raftAddress: node?.spec.raftAddress ?? '' },
      triggers: { container: containerId },
      dependsOn: containers,
    });
    // dependents are destroyed first: leave, then roll, then the container
    this.leave = declareHook(this, {
      context,
      input: { hook: 'leave', ...about, present },
      triggers: { present },
      dependsOn: [...containers, this.roll],
    });
    if (node !== undefined) {
      this.check = declareHook(this, {
        context,
        input: { hook: 'check', ...about, containerId },
        triggers: { container: containerId },
        dependsOn: containers,
      });
    }
  }
}
