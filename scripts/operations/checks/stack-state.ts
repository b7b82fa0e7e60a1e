/** Reads what a stack's state has of its clusters, on any backend: their Docker objects, hooks and markers. */
import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import * as z from 'zod';
import { hookDirectoryVariable, type HookCluster } from '../../../cluster/hook-input.js';
import type { HookName } from '../../../cluster/hooks.js';
import { markerInput, type Marker, type MarkerPart } from '../../../cluster/marker.js';
import { statePath } from '../../../cluster/state-path.js';
import { clusterLabel } from '../../../cluster/topology.js';
import { systemClock } from '../../lib/clock.js';
import { projectDirectory } from '../../lib/paths.js';
import { describeProcess } from '../../lib/processes.mjs';
import { $, outcomeOf } from '../../lib/shell.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { deployedAttributes } from '../../state/terraform-state.js';
import type { Managed } from './unmanaged.js';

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
async function pullResources(terraform: string, cwd: string, fix: string): Promise<unknown[]> {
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

const storedPart = z.object({ id: z.string(), input: z.object({ value: markerInput }) });

/**
 * For a hook. Terraform's graph cannot hand it the marker, which follows Join, so it reads the state.
 *
 * @returns undefined if the cluster has not formed, or a release has deployed it last
 */
export async function pullMarker(cluster: HookCluster): Promise<Marker | undefined> {
  return markerAmong(cluster, await pullForHook());
}

const storedObject = z.object({ id: z.string(), name: z.string() });

/** For a hook. @returns undefined if the saved state has nothing of the cluster yet, as early in its first deploy */
export async function pullManaged(cluster: HookCluster): Promise<Managed | undefined> {
  const { prefix } = cluster;
  // the Teardown of a standalone cluster is not given the stack's directory
  const resources =
    cluster.ownStack === true ? await pullForHook() : await deployedAttributes(statePath(projectDirectory, prefix));
  if (!prefixesWith(['guard'], resources).includes(prefix)) return undefined;
  // not by label, which a container that was taken in may lack until Terraform has read it
  const objects = resources.flatMap((one) => storedObject.safeParse(one).data ?? []);
  const hasNetwork = objects.some(({ name }) => name === cluster.network);
  return { ids: objects.map(({ id }) => id), marker: markerAmong(cluster, resources)?.id, hasNetwork };
}

async function pullForHook(): Promise<unknown[]> {
  const directory = process.env[hookDirectoryVariable];
  const fix =
    'the Terraform state is needed to tell whether the servers belong to this stack; run this again when it can be read';
  return directory === undefined ? [] : pullResources(callingTerraform(), resolve(directory), fix);
}

function markerAmong({ prefix, beginEmpty }: HookCluster, resources: readonly unknown[]): Marker | undefined {
  const parts = resources.flatMap((attributes) => storedPart.safeParse(attributes).data ?? []);
  const find = (part: MarkerPart) =>
    parts.find(({ input: { value } }) => value.prefix === prefix && value.part === part);
  const marker = find('marker');
  const isUsedUp = find('begin-empty')?.input.value.reason === beginEmpty;
  const objects = objectsAmong(resources).flatMap(({ cluster, id }) => (cluster === prefix ? id : []));
  return marker && { id: marker.id, mayBeginEmpty: beginEmpty !== undefined && !isUsedUp, objects };
}

/** Its command line may have a relative path. See run.mjs for the arguments. */
function callingTerraform(): string {
  const pid = Number(process.argv[3]);
  const link = `/proc/${pid}/exe`;
  return existsSync(link) ? realpathSync(link) : (describeProcess(pid)?.command[0] ?? 'terraform');
}
