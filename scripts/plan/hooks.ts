/** What the hooks in a plan do, as far as it decides how a deploy ends. Pure. */
import { field, type ResourceChange, type TerraformPlan } from './terraform-plan.js';

export interface PlannedHooks {
  /**
   * When the rules of refusals.ts are applied; undefined if no hook applies them.
   * - `first`: before any server is touched
   * - `last`: by Join, after the containers
   */
  readonly rules: 'first' | 'last' | undefined;
  /** Protect runs, which needs every server's container running. */
  readonly protects: boolean;
  /** The state has Veto. Without it, nothing keeps a destroy from removing the servers. */
  readonly vetoes: boolean;
}

export function hooksOf({ resources }: Pick<TerraformPlan, 'resources'>): PlannedHooks {
  const named = (name: string) =>
    [...resources.values()].filter(({ address }) => new RegExp(`^terraform_data\\.(${name})$`).test(address));
  const isCreated = ({ action }: ResourceChange) => action === 'create' || action === 'replace';
  const departs = ({ action, before }: ResourceChange) =>
    (action === 'delete' || action === 'replace') && field(before, 'present') === 'yes';
  const isFirst = named('guard|trial\\d').some(isCreated) || named('roll\\d|leave\\d').some(departs);
  return {
    rules: isFirst ? 'first' : named('join').some(isCreated) ? 'last' : undefined,
    protects: named('protect').some(isCreated),
    vetoes: named('veto').some(({ before }) => before !== undefined),
  };
}
