/** Tells an edit of a standalone cluster's settings from a plan that only repairs the cluster. Pure. */
import { declarationHash, type Declaration } from '../../cluster/declaration.js';
import { hookAddress } from '../../cluster/hooks.js';
import { field, type Attributes, type TerraformPlan } from './terraform-plan.js';

/**
 * False only if the last deploy has ended with this declaration, as the hook Version shows. A database to drop always
 * counts, because it may have come back.
 */
export function isDeclaredDifferently({ resources }: TerraformPlan, declaration: Declaration): boolean {
  if ((declaration.catalog?.drop.length ?? 0) > 0) return true;
  // the declaration lacks this one setting
  const kept = [...resources.values()].filter(({ before, after }) => before && after);
  if (kept.some(({ before, after }) => poolSizeOf(before) !== poolSizeOf(after))) return true;
  const { before, reason } = resources.get(hookAddress('version')) ?? {};
  if (reason === 'replace_because_tainted') return true;
  return field(before, 'declaration', 'triggers_replace') !== declarationHash(declaration);
}

function poolSizeOf(container: Attributes | undefined): unknown {
  return [container?.['env']].flat().find((variable) => String(variable).startsWith('PGRAFT_POOL_SIZE='));
}
