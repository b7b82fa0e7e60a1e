/** Makes a saved plan of one stack of the user's own app, and reviews it. */
import { providerVariables } from '../../base/provider-engine.mjs';
import { isLost, machinesOf } from '../../cluster/hosts.js';
import type { DeclaredCluster } from '../../cluster/inventory.js';
import { Engine } from '../access/engine.js';
import { enginesFor, openEngines, whyUnreachable } from '../access/engines.js';
import { localTransport } from '../access/transport.js';
import { cut } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { $ } from '../lib/shell.js';
import { findTerraform, refreshesWhatItForgets } from '../lib/terraform.js';
import { reviewsOf } from '../operations/checks/plan-review.js';
import { clusterResourcesIn, clustersIn, otherChangesIn, type ClusterResources } from '../plan/clusters.js';
import type { Review } from '../plan/review.js';
import { choose } from './choose.js';
import { namedPrefix } from './find-cluster.js';
import { planAndResume, type ResumedPlan, type Resumption } from './resume-stack.js';
import { synthesizeApp, type Stack } from './run-app.js';
import { initialize, withPlanFile, type Planning } from './saved-plan.js';

const engineLimit = 10_000;

/** Neither the app nor the state of its stack has the cluster that PGRAFT_PREFIX names. */
export class NotInAppError extends UserError {}

export interface AppPlanOptions {
  /** @default - each that has a cluster; a deploy asks which */
  readonly stack?: string | undefined;
  /**
   * `deploy` and `adopt` first take into the state what it lacks. `review` takes no lock on the state. `state-only` also
   * asks no engine.
   */
  readonly purpose: 'deploy' | 'adopt' | 'review' | 'state-only';
}

export interface App {
  readonly stacks: readonly [Stack, ...Stack[]];
  /** The Terraform program, and its variables. */
  readonly terraform: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export interface AppPlan extends Omit<App, 'stacks'>, Resumption {
  readonly stack: Stack;
  /** The saved plan. */
  readonly file: string;
  /** What `terraform show -json` prints of it. */
  readonly json: string;
  /** Terraform's own description of it. */
  readonly text: string;
  readonly reviews: readonly Review[];
  readonly secrets: readonly string[];
  /** The addresses of the changes that belong to no cluster. */
  readonly others: readonly string[];
  /** The resources that belong to a cluster. */
  readonly own: ClusterResources;
  /** Cause and fix if an engine does not answer. The plan then trusts the state, and must not be applied. */
  readonly unreachable: string | undefined;
}

/** Synthesizes it. @throws UserError when it fails, or has no stack */
export async function openApp(): Promise<App> {
  const terraform = await findTerraform($);
  const [first, ...others] = await synthesizeApp(terraform);
  if (first === undefined) throw new UserError('this app has no stack; declare one, with a PgraftCluster');
  // unlike the standalone stack, these have the user's TF_WORKSPACE and TF_CLI_ARGS
  const env = { ...process.env, TERRAFORM_BINARY_NAME: terraform, TF_IN_AUTOMATION: '1', CHECKPOINT_DISABLE: '1' };
  return { stacks: [first, ...others], terraform, env };
}

/** As withStackPlan(), for the one stack that the user means. */
export async function withAppPlan<T>(options: AppPlanOptions, work: (plan: AppPlan) => Promise<T> | T): Promise<T> {
  const app = await openApp();
  return withStackPlan(app, await chooseStack(app, options.stack), options, work);
}

/** The saved plan exists only while `work` runs. @throws UserError when no plan can be made */
export async function withStackPlan<T>(
  app: App,
  stack: Stack,
  options: AppPlanOptions,
  work: (plan: AppPlan) => Promise<T> | T,
): Promise<T> {
  const planning = await planningOf(app, stack, options);
  await initialize(planning);
  return withPlanFile(async (file) => {
    const plan = await planAndResume(planning, file, options.purpose === 'adopt' ? 'adopt' : 'deploy');
    return work(await reviewAppPlan(plan));
  });
}

/** Synthesizes the app, and says how the one stack that the user means is planned for a deploy. */
export async function prepareApp(stack: string | undefined): Promise<Planning> {
  const app = await openApp();
  return planningOf(app, await chooseStack(app, stack), { stack, purpose: 'deploy' });
}

async function planningOf({ terraform, env }: App, stack: Stack, options: AppPlanOptions): Promise<Planning> {
  const { purpose } = options;
  for (const warning of stack.warnings) console.error(`warning: ${warning}`);
  const unreachable = purpose === 'state-only' ? undefined : await firstUnreachable(stack.clusters);
  const expect = (json: string) => {
    expectCluster(json, stack);
  };
  return {
    terraform,
    stack,
    env,
    writes: purpose === 'deploy' || purpose === 'adopt',
    lacksDocker: purpose === 'state-only' || unreachable !== undefined,
    unreachable,
    isBlind: refreshesWhatItForgets(terraform) && stack.clusters.some(hasLostMachine),
    expectCluster: options.stack === undefined ? expect : undefined,
  };
}

/** Reviews each cluster of the plan. */
export async function reviewAppPlan(plan: ResumedPlan): Promise<AppPlan> {
  const { lacksDocker = false, isBlind = false, unreachable } = plan;
  const json = await plan.json();
  const stateOnly = lacksDocker && unreachable === undefined;
  const unrefreshed = unreachable ?? (isBlind ? 'OpenTofu would ask the lost machine' : undefined);
  const { reviews, secrets, hookVariables } = await reviewsOf(json, { stateOnly, unrefreshed });
  const env = { ...plan.env, ...hookVariables };
  return {
    ...plan,
    env,
    json,
    reviews,
    secrets,
    others: otherChangesIn(json),
    own: clusterResourcesIn(json),
    unreachable,
  };
}

/** @param wanted the value of --stack @throws UserError when there is none of that name */
export function findStack({ stacks }: App, wanted: string): Stack {
  const found = stacks.find(({ name }) => name === wanted);
  if (found !== undefined) return found;
  const names = stacks.map(({ name }) => name).join(', ');
  throw new UserError(`--stack ${JSON.stringify(cut(wanted))}: this app has no such stack; choose one of ${names}`);
}

/** Those whose code has the cluster of PGRAFT_PREFIX, or without that variable any cluster. */
export function declaringStacks({ stacks }: App): Stack[] {
  const prefix = namedPrefix();
  return stacks.filter(({ clusters }) => clusters.some((one) => (prefix ?? one.prefix) === one.prefix));
}

/** @param wanted the value of --stack @throws UserError unless that, PGRAFT_PREFIX, the app or the user leaves one stack */
async function chooseStack(app: App, wanted: string | undefined): Promise<Stack> {
  if (wanted !== undefined) return findStack(app, wanted);
  const [first, ...others] = declaringStacks(app);
  // the state may still have a cluster that the code has lost
  const among = first === undefined ? app.stacks : ([first, ...others] as const);
  return choose(among, { noun: 'stack', nameOf: ({ name }) => name, way: (name) => `--stack ${name}` });
}

function expectCluster(json: string, { name }: Stack): void {
  const named = namedPrefix();
  if (clustersIn(json).some(({ prefix }) => prefix === (named ?? prefix))) return;
  if (named === undefined) throw new UserError(`stack ${name} has no PgraftCluster; declare one`);
  throw new NotInAppError(
    `PGRAFT_PREFIX is ${cut(named)}, and this app has no such cluster; unset it, or choose a stack with --stack`,
  );
}

function hasLostMachine(cluster: DeclaredCluster): boolean {
  return machinesOf(cluster)?.some(isLost) === true;
}

/** Terraform cannot refresh without the engines, and would say so only in the provider's words. */
async function firstUnreachable(clusters: readonly DeclaredCluster[]): Promise<string | undefined> {
  const problems = clusters.map(async (cluster) => {
    const machines = machinesOf(cluster);
    if (machines?.every(isLost)) return undefined;
    const local = () =>
      new Engine('Docker', localTransport($, { ...process.env, ...providerVariables(cluster.engine) }));
    return whyUnreachable(machines ? enginesFor(cluster.prefix, machines) : openEngines(local()), engineLimit);
  });
  return (await Promise.all(problems)).find((problem) => problem !== undefined);
}
