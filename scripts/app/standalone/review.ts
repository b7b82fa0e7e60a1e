/** Reviews the next deploy of a standalone cluster, without locking its state or touching the directory of deploys. */
import { join } from 'node:path';
import { commandName } from '../../../base/commands.mjs';
import { withLockOrFail } from '../../../base/lock.mjs';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { UserError } from '../../lib/errors.js';
import { refuseDuringDeploy } from '../../lib/operation.js';
import { clusterDirectory, makePrivateDirectory } from '../../lib/paths.js';
import { beginReview } from '../../operations/checks/plan-review.js';
import { withoutCredentials } from '../../plan/redact.js';
import type { Review } from '../../plan/review.js';
import { expectOwnStates } from '../../state/terraform-state.js';
import { initialize, makePlan, withPlanFile } from '../saved-plan.js';
import { synthesizeStandalone } from './built-in-app.js';

/**
 * @param lags the state lacks containers, which a deploy would add to it
 * @returns the review, and Terraform's own description of the plan
 * @throws UserError when no plan can be made
 */
export async function planReview(settings: ClusterSettings, lags = false): Promise<{ review: Review; raw: string }> {
  const { prefix } = settings;
  await expectOwnStates(prefix);
  // the servers are asked while the stack is synthesized
  const pending = beginReview(settings, deployRemarks(prefix));
  const output = join(clusterDirectory(prefix), 'plan.out');
  const plan = async (file: string) => {
    const stack = await synthesizeStandalone(settings, { writes: false, output });
    await initialize(stack);
    const { text, json, isBlind } = await makePlan({ ...stack, lacksDocker: !(await pending.hasDocker()) }, file);
    return { text, json: await json(), isBlind };
  };
  const underWay = ({ pid }: { readonly pid: number }) =>
    new UserError(
      `another ${commandName('plan')} of cluster ${prefix} is under way (process ${pid}); run this again when that has ended`,
    );
  makePrivateDirectory(clusterDirectory(prefix));
  const planned = await withLockOrFail(`${output}.lock`, commandName('plan'), async () => withPlanFile(plan), underWay);
  return { review: await pending.review({ ...planned, lags }), raw: withoutCredentials(planned.text) };
}

/** Call it before this review's own Terraform runs, which would look like a deploy. */
function deployRemarks(prefix: string): string[] {
  try {
    refuseDuringDeploy(prefix);
    return [];
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return ['A deploy is under way: this is a moment in the middle of it. Plan again when it has ended.'];
  }
}
