/** Has Terraform plan a synthesized stack, and save the plan in a file. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isRefusal } from '../lib/errors.js';
import { once } from '../lib/once.js';
import { isInitialized, noteInitialized } from '../lib/terraform-init.js';
import { changesOnly, withDockerStandIn } from '../lib/terraform-plan.js';
import { runTerraform, type TerraformCall } from './run-terraform.js';

/** A synthesized stack, and how it is to be planned. */
export interface Planning extends Pick<TerraformCall, 'terraform' | 'stack' | 'env'> {
  /** The state may be changed afterwards, so Terraform locks it. */
  readonly writes: boolean;
  /** No engine is to be asked, so Terraform trusts the state. @default false */
  readonly lacksDocker?: boolean;
  /** Cause and fix, if that is because an engine does not answer. */
  readonly unreachable?: string | undefined;
  /** Terraform trusts the state, because it would ask a lost machine. @default false */
  readonly isBlind?: boolean;
  /** The address of a resource that is to be replaced in any case. @default - none */
  readonly replace?: string | undefined;
  /** The state is known to need no repair. @default false */
  readonly isWhole?: boolean;
  /** Throws if the plan, given as JSON, is not of the cluster that the user means. @default - every plan is */
  readonly expectCluster?: ((json: string) => void) | undefined;
  /** Tells the user of a repair of the state. @default - it is printed */
  readonly note?: (line: string) => void;
}

export interface SavedPlan extends Planning {
  readonly file: string;
  /** Terraform's own description of the plan. */
  readonly text: string;
  /** What `terraform show -json` prints of the plan. Terraform is asked at the first call. */
  readonly json: () => Promise<string>;
  /** An apply would change no resource, no address and no output. */
  readonly isEmpty: boolean;
}

/** Milliseconds for each command. The built-in app has no other resources, which could be slow. */
const standaloneLimit = 300_000;

/** Not `-detailed-exitcode`: the wrapper of GitHub's setup-terraform turns the status for "changes" into that for "none". */
const noChanges = /^No changes\. Your infrastructure matches the configuration\.$/m;

/** A saved plan has the whole state, so its directory is private, and exists only while `work` runs. */
export async function withPlanFile<T>(work: (file: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-plan-'));
  try {
    return await work(join(directory, 'tfplan'));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Runs `terraform init`. For a user's stack it always does, since the backend may depend on variables and other files. */
export async function initialize(planning: Planning): Promise<void> {
  const { terraform, stack } = planning;
  const init = async () => run(planning, ['init', ...flagsOf(planning)]);
  if (stack.standalone === undefined) {
    await init();
    return;
  }
  if (isInitialized(stack.directory, terraform)) return;
  await init().catch(async (error: unknown) => {
    if (!isRefusal(error)) throw error;
    // the lock file may pin another version or build of the provider
    rmSync(join(stack.directory, '.terraform.lock.hcl'), { force: true });
    await init();
  });
  noteInitialized(stack.directory, terraform);
}

/** Call initialize() first. @throws UserError when no plan can be made; InterruptedError */
export async function makePlan(planning: Planning, file: string): Promise<SavedPlan> {
  const { env, lacksDocker = false, isBlind = false, replace } = planning;
  const args = [
    'plan',
    ...flagsOf(planning),
    `-out=${file}`,
    ...(lacksDocker || isBlind ? ['-refresh=false'] : []),
    ...(replace === undefined ? [] : [`-replace=${replace}`]),
  ];
  const plan = async (variables = {}) => run({ ...planning, env: { ...env, ...variables } }, args);
  const text = changesOnly(await (lacksDocker ? withDockerStandIn(plan) : plan()));
  const json = once(async () => run(planning, ['show', '-json', '-no-color', file]));
  planning.expectCluster?.(await json());
  return { ...planning, file, text, json, isEmpty: noChanges.test(text) };
}

function flagsOf({ writes }: Planning): string[] {
  return ['-input=false', '-no-color', ...(writes ? [] : ['-lock=false'])];
}

async function run({ terraform, stack, env, writes }: Planning, args: readonly string[]): Promise<string> {
  const limited = stack.standalone === undefined ? {} : { limit: standaloneLimit };
  return runTerraform(args, { terraform, stack, env, stopsGracefully: writes, ...limited });
}
