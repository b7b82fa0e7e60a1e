/** Makes a saved plan of one stack of the user's own app, and reviews it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { providerVariables } from '../../base/provider-engine.mjs';
import { isLost, machinesOf } from '../../cluster/hosts.js';
import type { DeclaredCluster } from '../../cluster/inventory.js';
import { Engine } from '../access/engine.js';
import { enginesFor, openEngines, whyUnreachable } from '../access/engines.js';
import { localTransport } from '../access/transport.js';
import { cut } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { $ } from '../lib/shell.js';
import { changesOnly, withDockerStandIn } from '../lib/terraform-plan.js';
import { findTerraform, refreshesWhatItForgets } from '../lib/terraform.js';
import { reviewsOf } from '../operations/checks/plan-review.js';
import { clusterResourcesIn, clustersIn, otherChangesIn, type ClusterResources } from '../plan/clusters.js';
import type { Review } from '../plan/review.js';
import { choose } from './choose.js';
import { namedPrefix } from './find-cluster.js';
import { resumeStack, type Resumption } from './resume-stack.js';
import { synthesizeApp, type Stack } from './run-app.js';
import { runTerraform } from './run-terraform.js';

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
  const stack = options.stack === undefined ? await chooseStack(app) : findStack(app, options.stack);
  return withStackPlan(app, stack, options, work);
}

/** The saved plan has the whole state, so it exists only while `work` runs. @throws UserError when no plan can be made */
export async function withStackPlan<T>(
  { terraform, env }: App,
  stack: Stack,
  options: AppPlanOptions,
  work: (plan: AppPlan) => Promise<T> | T,
): Promise<T> {
  const { purpose } = options;
  for (const warning of stack.warnings) console.error(`warning: ${warning}`);
  const stateOnly = purpose === 'state-only';
  const writes = purpose === 'deploy' || purpose === 'adopt';
  const unreachable = stateOnly ? undefined : await firstUnreachable(stack.clusters);
  const lacksDocker = stateOnly || unreachable !== undefined;
  const isBlind = refreshesWhatItForgets(terraform) && stack.clusters.some(hasLostMachine);
  const run = async (args: readonly string[], more = {}) =>
    runTerraform(args, {
      terraform,
      stack,
      env: { ...env, ...more },
      locks: writes && args[0] === 'plan',
    });
  const flags = ['-input=false', '-no-color', ...(writes ? [] : ['-lock=false'])];
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-plan-'));
  try {
    const file = join(directory, 'tfplan');
    const planning = ['plan', ...flags, `-out=${file}`, ...(lacksDocker || isBlind ? ['-refresh=false'] : [])];
    await run(['init', ...flags]);
    const makePlan = async () => ({
      text: await (lacksDocker ? withDockerStandIn(async (more) => run(planning, more)) : run(planning)),
      json: await run(['show', '-json', '-no-color', file]),
    });
    const first = await makePlan();
    if (options.stack === undefined) expectCluster(first.json, stack);
    const resumed =
      writes && !lacksDocker
        ? await resumeStack(first.json, purpose, { terraform, stack, env }, directory)
        : { isRepaired: false, unproven: [] };
    const { text, json } = resumed.isRepaired ? await makePlan() : first;
    const unrefreshed = unreachable ?? (isBlind ? 'OpenTofu would ask the lost machine' : undefined);
    const { reviews, secrets } = await reviewsOf(json, { stateOnly, unrefreshed });
    const others = otherChangesIn(json);
    const planned = {
      file,
      json,
      text: changesOnly(text),
      reviews,
      secrets,
      others,
      own: clusterResourcesIn(json),
      unreachable,
    };
    return await work({ stack, terraform, env, ...planned, ...resumed });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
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

/** @throws UserError unless PGRAFT_PREFIX, the app or the user leaves one stack */
async function chooseStack(app: App): Promise<Stack> {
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
