/** Reviews every stack of the user's own app that has a cluster, in its code or in its state. */
import { isRefusal, messageOf, orUndefined, UserError } from '../lib/errors.js';
import { prefixesWith, stateSchema } from '../operations/checks/stack-state.js';
import { besideOthers } from '../plan/limits.js';
import { withoutCredentials } from '../plan/redact.js';
import type { Review } from '../plan/review.js';
import { namedPrefix } from './find-cluster.js';
import {
  declaringStacks,
  findStack,
  NotInAppError,
  openApp,
  withStackPlan,
  type App,
  type AppPlanOptions,
} from './plan-app.js';
import type { Stack } from './run-app.js';
import { runTerraform } from './run-terraform.js';

/** Milliseconds for each command that reads the state of a stack which may have nothing to do with clusters. */
const lookLimit = 120_000;

export interface StackReview {
  readonly stack: Stack;
  readonly reviews: readonly Review[];
  readonly secrets: readonly string[];
  /** The plan changes resources that belong to no cluster. */
  readonly changesOthers: boolean;
}

export interface StackFailure {
  readonly stack: Stack;
  readonly error: unknown;
}

/** One stack's failure hides no other's review. @throws the error of the app, or of the only stack */
export async function reviewStacks(
  options: AppPlanOptions,
): Promise<{ reviewed: StackReview[]; failed: StackFailure[] }> {
  const app = await openApp();
  const { stacks, unread } =
    options.stack === undefined
      ? await stacksWithClusters(app)
      : { stacks: [findStack(app, options.stack)], unread: [] };
  const gaps = unread.map(
    ({ name }) => `Whether a cluster was deleted from the code of stack ${name}: its state cannot be read.`,
  );
  const result = { reviewed: [] as StackReview[], failed: [] as StackFailure[] };
  // one at a time, because a review sets variables of this process
  for (const stack of stacks) {
    try {
      await withStackPlan(app, stack, options, ({ reviews, secrets, others }) => {
        const whole = reviews.map((one) => besideOthers({ ...one, unknown: [...one.unknown, ...gaps] }, others));
        result.reviewed.push({ stack, reviews: whole, secrets, changesOthers: others.length > 0 });
      });
    } catch (error) {
      if (stacks.length === 1) throw error;
      result.failed.push({ stack, error });
    }
  }
  return result;
}

/**
 * The state of a stack that declares no cluster may have one, which its deploy would delete. But a pull request need
 * not have access to such a state, so an `unread` one fails the review only if no stack declares a cluster.
 */
async function stacksWithClusters(app: App): Promise<{ stacks: readonly Stack[]; unread: readonly Stack[] }> {
  const named = namedPrefix();
  const declaring = declaringStacks(app);
  if (app.stacks.length === 1) return { stacks: app.stacks, unread: [] };
  if (named !== undefined && declaring.length > 0) return { stacks: declaring, unread: [] };
  const found = { stacks: [] as Stack[], unread: [] as Stack[] };
  for (const stack of app.stacks) {
    try {
      const has =
        declaring.includes(stack) || (await prefixesInState(app, stack)).some((one) => one === (named ?? one));
      if (has) found.stacks.push(stack);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      if (declaring.length === 0) found.stacks.push(stack);
      else {
        console.error(`warning: ${withoutCredentials(messageOf(error))}`);
        found.unread.push(stack);
      }
    }
  }
  if (found.stacks.length > 0) return found;
  if (named === undefined) throw new UserError('no stack of this app has a PgraftCluster; declare one');
  throw new NotInAppError('no stack of this app has the cluster that PGRAFT_PREFIX names; unset it');
}

async function prefixesInState({ terraform, env }: App, stack: Stack): Promise<string[]> {
  const call = { terraform, stack, env, limit: lookLimit };
  await runTerraform(['init', '-input=false', '-no-color', '-lock=false'], call);
  // `state pull` takes none of the user's arguments
  const text = await runTerraform(['state', 'pull'], { ...call, env: { ...env, TF_CLI_ARGS: '' } });
  if (text.trim() === '') return [];
  const pulled = orUndefined(() => stateSchema.parse(JSON.parse(text)));
  if (pulled === undefined) throw new UserError(`${terraform} state pull of stack ${stack.name} has printed no state`);
  const resources = pulled.resources.flatMap(({ instances }) => instances.map(({ attributes }) => attributes));
  // the hooks by which clustersIn() knows a cluster
  return prefixesWith(['guard', 'teardown'], resources);
}
