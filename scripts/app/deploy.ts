/** The course of every deploy, be it of a user's own app or of the built-in one, which has a standalone cluster. */
import { planAndResume, type ResumedPlan } from './resume-stack.js';
import { initialize, withPlanFile, type Planning } from './saved-plan.js';

/** What the two kinds of app do differently. */
export interface Deployment<Approved, Result> {
  /** Synthesizes the stack, and does what has to precede its plan. */
  readonly prepare: () => Promise<Planning>;
  /** Reviews the plan, or asks the user. It throws to stop the deploy. */
  readonly approve: (plan: ResumedPlan) => Promise<Approved>;
  /** Has Terraform apply the plan, and shows its progress. */
  readonly apply: (approved: Approved) => Promise<void>;
  /** Does the work that is in no plan, and for which no hook may have run. */
  readonly finish: (approved: Approved) => Promise<Result>;
}

/**
 * Applies the very plan that was approved. The stack is planned a second time only if its state had to be repaired, as
 * after a killed deploy.
 *
 * @throws UserError when a step fails or refuses; InterruptedError
 */
export async function deploy<Approved, Result>(app: Deployment<Approved, Result>): Promise<Result> {
  const stack = await app.prepare();
  await initialize(stack);
  const applied = await withPlanFile(async (file) => {
    const plan = await planAndResume(stack, file, 'deploy');
    const approved = await app.approve(plan);
    await app.apply(approved);
    return approved;
  });
  return app.finish(applied);
}
