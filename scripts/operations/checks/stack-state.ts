/** The clusters' Docker objects in the state of a user's stack, on any backend. */
import * as z from 'zod';
import type { HookName } from '../../../cluster/hooks.js';
import { clusterLabel } from '../../../cluster/topology.js';
import { systemClock } from '../../lib/clock.js';
import { $, outcomeOf } from '../../lib/shell.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';

export interface StateObject {
  /** The prefix in its label. */
  readonly cluster: string;
  /** Docker's id; a volume has only its name. */
  readonly id: string;
}

const deadlines = { command: 30_000, state: 60_000 };

/** The running Terraform truncates a local state for each write, so one empty reading proves nothing. */
const emptyReadings = 5;

const instance = z.object({ attributes: z.unknown().optional() });
export const stateSchema = z.object({ resources: z.array(z.object({ instances: z.array(instance) })) });
const labelled = z.object({ id: z.string(), labels: z.array(z.object({ label: z.string(), value: z.string() })) });
const storedHook = z.object({ input: z.object({ value: z.object({ hook: z.string(), prefix: z.string() }) }) });

/**
 * Asks Terraform, which knows the backend.
 *
 * @param cwd where Terraform runs
 * @throws UserError with `fix` when the state cannot be read
 */
export async function pullObjects(terraform: string, cwd: string, fix: string): Promise<StateObject[]> {
  return objectsAmong(await pullResources(terraform, cwd, fix));
}

/** The attributes of every resource. See pullObjects(). */
export async function pullResources(terraform: string, cwd: string, fix: string): Promise<unknown[]> {
  // the user's arguments are meant for the apply
  const limited = $({ cwd, env: { ...process.env, TF_CLI_ARGS: '' }, timeout: deadlines.command, input: '' });
  let empty = 0;
  const probe = async () => {
    const output = await limited`${terraform} state pull`;
    const { ok, stdout, problem } = outcomeOf(output, 'terraform state pull', deadlines.command);
    if (!ok) return notYet(problem);
    const resources = stdout.trim() === '' ? [] : stateSchema.parse(JSON.parse(stdout)).resources;
    return resources.length === 0 && ++empty < emptyReadings ? notYet('it is empty') : found(resources);
  };
  const resources = await waitUntil("Terraform's state", probe, { deadline: deadlines.state, fix, clock: systemClock });
  return resources.flatMap(({ instances }) => instances.map(({ attributes }) => attributes));
}

/** @param resources the attributes of each, from a state or a plan */
export function objectsAmong(resources: readonly unknown[]): StateObject[] {
  return resources
    .flatMap((attributes) => labelled.safeParse(attributes).data ?? [])
    .flatMap(({ id, labels }) =>
      labels.filter(({ label }) => label === clusterLabel).map(({ value: cluster }) => ({ cluster, id })),
    );
}

/** The prefixes of the clusters that have one of `hooks`. @param resources the attributes of each, from a state */
export function prefixesWith(hooks: readonly HookName[], resources: readonly unknown[]): string[] {
  return resources
    .flatMap((attributes) => storedHook.safeParse(attributes).data?.input.value ?? [])
    .flatMap(({ hook, prefix }) => (hooks.some((one) => one === hook) ? prefix : []));
}
