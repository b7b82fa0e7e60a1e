/**
 * Reads the Docker objects in a Terraform state.
 *
 * Terraform writes its state in place, so a kill can leave it truncated. Hooks keep the backup up to date. A reader
 * that finds a truncated state and no running Terraform restores the backup.
 */
import { accessSync, constants, existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { markerAddress } from '../../cluster/marker.js';
import { lockInfoPath, statePath } from '../../cluster/state-path.js';
import { systemClock, type Clock } from '../lib/clock.js';
import { terraformWithin } from '../lib/operation.js';
import { orUndefined, unless, UserError } from '../lib/errors.js';
import { projectDirectory, writePrivateFile } from '../lib/paths.js';
import { found, notYet, waitUntil, type ProbeResult } from '../lib/wait.js';
import { hookAddress } from '../../cluster/hooks.js';

/** The form of a state that OpenTofu has encrypted because TF_ENCRYPTION is set. */
const encrypted = z.object({ encrypted_data: z.string() });
const schema = z.object({
  lineage: z.string().default(''),
  serial: z.int().default(0),
  resources: z
    .array(
      z.object({
        type: z.string(),
        name: z.string().optional(),
        instances: z.array(
          z.object({ attributes: z.looseObject({ id: z.string().nullish(), name: z.string().nullish() }).nullish() }),
        ),
      }),
    )
    .default([]),
});

/** Whether a Terraform may be running in this checkout. */
type IsWorking = () => boolean;

const isTerraformWorking: IsWorking = () => terraformWithin(projectDirectory) !== undefined;

interface State extends Readonly<z.infer<typeof schema>> {
  readonly text: string;
}

/** Milliseconds to wait for a running Terraform, such as a hook's parent, to finish writing the state. */
const deadline = 2_000;

/**
 * The Docker ids (for volumes, the names) in the state file `path`; empty if the file does not exist.
 *
 * @throws UserError when the state is damaged
 */
export async function deployedIds(path: string, clock?: Clock, isWorking?: IsWorking): Promise<Set<string>> {
  const objects = await deployedObjects(path, clock, isWorking);
  return new Set(objects.map(({ id }) => id).filter((id) => id !== ''));
}

export interface DeployedObject {
  /** Terraform's type, such as `docker_volume`. */
  readonly type: string;
  readonly id: string;
  readonly name: string;
}

/** The resources of all providers in the state, except hooks. @throws UserError when the state is damaged */
export async function deployedObjects(path: string, clock?: Clock, isWorking?: IsWorking): Promise<DeployedObject[]> {
  const { resources = [] } = (await readState(path, clock, isWorking)) ?? {};
  return resources
    .filter(({ type }) => type !== 'terraform_data')
    .flatMap(({ type, instances }) =>
      instances.map(({ attributes }) => ({ type, id: attributes?.id ?? '', name: attributes?.name ?? '' })),
    );
}

/** The attributes of every resource in the state. @throws UserError when it is damaged */
export async function deployedAttributes(path: string): Promise<unknown[]> {
  const { resources = [] } = (await readState(path)) ?? {};
  return resources.flatMap(({ instances }) => instances.map(({ attributes }) => attributes));
}

/** The addresses of the resources in the state. @throws UserError when it is damaged */
export async function deployedAddresses(path: string): Promise<string[]> {
  const { resources = [] } = (await readState(path)) ?? {};
  return resources.flatMap(({ type, name = '', instances }) => (instances.length > 0 ? `${type}.${name}` : []));
}

/** Undefined if the state is missing or has no resource. @throws UserError when it is damaged */
export async function stateRevision(path: string): Promise<{ lineage: string; serial: number } | undefined> {
  const state = await readState(path);
  return state?.resources.length ? { lineage: state.lineage, serial: state.serial } : undefined;
}

/** The id of the marker in the state file `path`, if it has one. @throws UserError when the state is damaged */
export async function deployedMarker(path: string): Promise<string | undefined> {
  const { resources = [] } = (await readState(path)) ?? {};
  const marker = resources.find(({ type, name = '' }) => `${type}.${name}` === markerAddress('marker'));
  return marker?.instances[0]?.attributes?.id ?? undefined;
}

/** Whether a destroy of cluster `prefix` runs the hook Teardown. @throws UserError when the state is damaged */
export async function hasTeardown(prefix: string): Promise<boolean> {
  return (await deployedAddresses(statePath(projectDirectory, prefix))).includes(hookAddress('teardown'));
}

/**
 * The objects that cannot belong to cluster `prefix`. They show that the state was copied from elsewhere.
 *
 * Images are ignored, because all clusters share their names.
 */
export function foreignObjects(objects: readonly DeployedObject[], prefix: string): string[] {
  const ours = ['docker_container', 'docker_volume', 'docker_network'];
  return objects
    .filter(({ type, name }) =>
      ours.includes(type) ? name !== '' && !name.startsWith(`${prefix}-`) : type !== 'docker_image',
    )
    .map(({ type, name, id }) => `${type} ${name === '' ? id : name}`);
}

/**
 * Refuse a foreign state: a deploy or destroy would remove the resources in it.
 *
 * @throws UserError when the state of cluster `prefix` is another's, or damaged
 */
export async function expectOwnStates(prefix: string): Promise<void> {
  const path = statePath(projectDirectory, prefix);
  const foreign = foreignObjects(await deployedObjects(path), prefix);
  if (foreign.length === 0) return;
  throw new UserError(
    `${path} is not the state of cluster ${prefix}: it has ${foreign.slice(0, 3).join(', ')}${foreign.length > 3 ? ', …' : ''}. ` +
      `A deploy or a destroy would remove that. Put the cluster's own state there (${path}.backup may be it), or move the file away if there is none`,
  );
}

/** Copy the current state to its backup. Hooks call this after a resource was created. */
export async function backUpState(prefix: string, root = projectDirectory): Promise<void> {
  const path = statePath(root, prefix);
  const state = await readState(path);
  if (state !== undefined) writePrivateFile(`${path}.backup`, state.text);
}

/** Terraform creates an empty file in order to lock it. Had it truncated a real state, there would be a backup. */
function isUnwritten(path: string): boolean {
  return statSync(path).size === 0 && !existsSync(`${path}.backup`);
}

/** @throws UserError when the state stays invalid, unless a killed Terraform left it and it can be restored */
async function readState(
  path: string,
  clock = systemClock,
  isWorking = isTerraformWorking,
): Promise<State | undefined> {
  if (!existsSync(path) || isUnwritten(path)) return undefined;
  // fail immediately on another user's file: waiting would not help
  accessSync(path, constants.R_OK);
  const fix = `${path} is damaged; put ${path}.backup in its place, the last complete state`;
  try {
    return await waitUntil('a complete Terraform state', async () => Promise.resolve(probeState(path)), {
      deadline,
      fix,
      clock,
    });
  } catch (error) {
    if (error instanceof EncryptedStateError) throw error;
    const restored = existsSync(lockInfoPath(path)) && !isWorking() ? restore(path) : undefined;
    if (restored === undefined) throw error;
    return restored;
  }
}

/** The state is intact but unreadable, so it is neither waited for nor replaced by its backup. */
class EncryptedStateError extends UserError {
  constructor(path: string) {
    super(
      `${path} is encrypted (TF_ENCRYPTION of OpenTofu), and has to be read to know which servers belong to the cluster; nothing was changed. ` +
        `Move the files terraform.*.tfstate away from ${dirname(path)} and run ${commandName('adopt')}, which makes a new state of what runs`,
    );
  }
}

/** @throws EncryptedStateError because an encrypted state would otherwise parse as an empty one */
function probeState(path: string): ProbeResult<State> {
  const text = readFileSync(path, 'utf8');
  const content = orUndefined((): unknown => JSON.parse(text));
  if (encrypted.safeParse(content).success) throw new EncryptedStateError(path);
  const state = schema.safeParse(content);
  return state.success ? found({ text, ...state.data }) : notYet('it is not a Terraform state');
}

/** Restore the backup. If there is none, Terraform was killed before the first deploy created anything. */
function restore(path: string): State | undefined {
  const backup = `${path}.backup`;
  if (!existsSync(backup)) {
    rmSync(path, { force: true });
    return { text: '', ...schema.parse({}) };
  }
  const result = probeState(backup);
  if (!result.done) return undefined;
  writePrivateFile(path, result.value.text);
  return result.value;
}

export interface DeployedCluster {
  readonly prefix: string;
  /** The names of its containers. */
  readonly servers: readonly string[];
  readonly volumes: readonly string[];
}

/** The other clusters that have containers or volumes in this checkout's states. Damaged states are skipped. */
export async function otherClusters(prefix: string, root = projectDirectory): Promise<DeployedCluster[]> {
  const directory = dirname(dirname(statePath(root, prefix)));
  const others = existsSync(directory) ? readdirSync(directory).filter((name) => name !== prefix) : [];
  const read = await Promise.all(others.map(async (other) => deployedCluster(root, other)));
  return read.filter(({ servers, volumes }) => servers.length + volumes.length > 0);
}

async function deployedCluster(root: string, prefix: string): Promise<DeployedCluster> {
  const objects = (await unless(UserError, deployedObjects(statePath(root, prefix)))) ?? [];
  const names = (type: string) => objects.filter((object) => object.type === type).map(({ name }) => name);
  return { prefix, servers: names('docker_container').sort(), volumes: names('docker_volume').sort() };
}
