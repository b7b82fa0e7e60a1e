/** What the hooks in a plan do, as far as it decides how a deploy ends. Pure. */
import { hookAddress, hookAt, hookTable, type Hook } from '../../cluster/hooks.js';
import { field, type ResourceChange, type TerraformPlan } from './terraform-plan.js';

export interface PlannedHooks {
  /**
   * When the rules of checks/rules.ts are applied; undefined if no hook applies them.
   * - `first`: before any server is touched
   * - `last`: by Join, after the containers
   */
  readonly rules: 'first' | 'last' | undefined;
  /** Protect runs, which needs every server's container running. */
  readonly protects: boolean;
  /** Version runs, which hands leadership to a preferred primary. */
  readonly prefers: boolean;
  /** The state has Veto. Without it, nothing keeps a destroy from removing the servers. */
  readonly vetoes: boolean;
}

export function hooksOf({ resources }: Pick<TerraformPlan, 'resources'>): PlannedHooks {
  const running = [...resources.values()].flatMap((change) => {
    const hook = hookAt(change.address);
    return hook !== undefined && runs(hookTable[hook], change) ? [hook] : [];
  });
  return {
    rules: (['first', 'last'] as const).find((rules) => running.some((hook) => hookTable[hook].rules === rules)),
    protects: running.includes('protect'),
    prefers: running.includes('version'),
    vetoes: resources.get(hookAddress('veto'))?.before !== undefined,
  };
}

/** The destroy hook of an empty slot is skipped. */
function runs({ when }: Hook, { action, before }: ResourceChange): boolean {
  if (when === 'create') return action === 'create' || action === 'replace';
  return (action === 'delete' || action === 'replace') && field(before, 'present') !== 'no';
}
