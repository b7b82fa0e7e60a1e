/**
 * What Terraform's state says that it made in Docker.
 *
 * Terraform writes a state in place, so that half of one is left when it is killed meanwhile. Hooks keep the backup near to what there is;
 * who reads half a state next, and finds nobody writing it, puts the backup in its place.
 */
import { accessSync, constants, existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { lockInfoPath, statePath } from '../../cluster/state-path.js';
import { systemClock, type Clock } from './clock.js';
import { terraformWithin } from './operation.js';
import { UserError } from './errors.js';
import { projectDirectory, writePrivateFile } from './paths.js';
import { found, notYet, waitUntil, type ProbeResult } from './wait.js';

/** What OpenTofu writes in the place of a state when TF_ENCRYPTION tells it to. */
const encrypted = z.object({ encrypted_data: z.string() });
const schema = z.object({
  resources: z
    .array(
      z.object({
        type: z.string(),
        instances: z.array(
          z.object({ attributes: z.object({ id: z.string().nullish(), name: z.string().nullish() }).nullish() }),
        ),
      }),
    )
    .default([]),
});

/** Whether a Terraform works in this checkout, or may. */
type IsWorking = () => boolean;

const isTerraformWorking: IsWorking = () => terraformWithin(projectDirectory) !== undefined;

interface State {
  readonly text: string;
  readonly resources: z.infer<typeof schema>['resources'];
}

/** Milliseconds in which a Terraform that runs (a hook's own, say) has written a state to its end. */
const deadline = 2_000;

/**
 * Docker's ids (for volumes: names) of everything that the state in file `path` knows; none when there is no such file.
 *
 * @throws UserError when the file is not a state, and does not become one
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

/** As deployedIds, with types and names; of other providers, too, but for hooks. @throws UserError likewise */
export async function deployedObjects(
  path: string,
  clock: Clock = systemClock,
  isWorking: IsWorking = isTerraformWorking,
): Promise<DeployedObject[]> {
  if (!existsSync(path) || isUnwritten(path)) return [];
  const { resources } = await readWhole(path, clock, isWorking);
  return resources
    .filter(({ type }) => type !== 'terraform_data')
    .flatMap(({ type, instances }) =>
      instances.map(({ attributes }) => ({ type, id: attributes?.id ?? '', name: attributes?.name ?? '' })),
    );
}

/**
 * Pure: what the state of cluster `prefix` cannot have: it was put there from elsewhere, and a deploy would remove it.
 *
 * An image has the same name for all clusters.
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
 * With a state that is not its own, a deploy or a destroy would remove what somebody else has made.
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

/** Keep what there is now of cluster `prefix` as the backup of its state; for hooks, once something was made. */
export async function backUpState(prefix: string, root = projectDirectory): Promise<void> {
  const path = statePath(root, prefix);
  if (!existsSync(path) || isUnwritten(path)) return;
  const { text } = await readWhole(path, systemClock, isTerraformWorking);
  writePrivateFile(`${path}.backup`, text);
}

/** Version 0.1.0 built the image in a stack of its own, whose state had nothing but that. */
export function forgetFormerState(prefix: string, root = projectDirectory): void {
  const path = join(dirname(statePath(root, prefix)), 'terraform.image.tfstate');
  for (const name of [path, `${path}.backup`, lockInfoPath(path)]) rmSync(name, { force: true });
}

/** Terraform makes an empty file to lock it, and keeps a backup before it writes over a state that it found. */
function isUnwritten(path: string): boolean {
  return statSync(path).size === 0 && !existsSync(`${path}.backup`);
}

/** @throws UserError when the file is not a state, does not become one, and was not left so by a Terraform that was killed */
async function readWhole(path: string, clock: Clock, isWorking: IsWorking): Promise<State> {
  // another user's file is none that is being written
  accessSync(path, constants.R_OK);
  const fix = `${path} is damaged; put ${path}.backup in its place, the last state that was whole`;
  try {
    return await waitUntil('a whole Terraform state', async () => Promise.resolve(lookAt(path)), {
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

/** Whole, and of no use: it is neither waited for nor replaced by its backup. */
class EncryptedStateError extends UserError {
  constructor(path: string) {
    super(
      `${path} is encrypted (TF_ENCRYPTION of OpenTofu), and has to be read to know which servers belong to the cluster; nothing was changed. ` +
        `Move the files terraform.*.tfstate away from ${dirname(path)} and run npm run adopt, which makes a new state of what runs`,
    );
  }
}

/** @throws EncryptedStateError since that would pass for the state of a cluster that has nothing */
function lookAt(path: string): ProbeResult<State> {
  const text = readFileSync(path, 'utf8');
  const content = parsed(text);
  if (encrypted.safeParse(content).success) throw new EncryptedStateError(path);
  const state = schema.safeParse(content);
  return state.success ? found({ text, resources: state.data.resources }) : notYet('it is not a Terraform state');
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Put the backup in the place of the state. Without one, Terraform was killed before it had made anything of a first deploy. */
function restore(path: string): State | undefined {
  const backup = `${path}.backup`;
  if (!existsSync(backup)) {
    rmSync(path, { force: true });
    return { text: '', resources: [] };
  }
  const look = lookAt(backup);
  if (!look.done) return undefined;
  writePrivateFile(path, look.value.text);
  return look.value;
}

export interface DeployedCluster {
  readonly prefix: string;
  /** Names of its containers, and of its volumes. */
  readonly servers: readonly string[];
  readonly volumes: readonly string[];
}

/** Those beside cluster `prefix` of which Terraform still has something; one whose state is damaged is left out. */
export async function otherClusters(prefix: string, root = projectDirectory): Promise<DeployedCluster[]> {
  const directory = dirname(dirname(statePath(root, prefix)));
  const others = existsSync(directory) ? readdirSync(directory).filter((name) => name !== prefix) : [];
  const read = await Promise.all(others.map(async (other) => deployedCluster(root, other)));
  return read.filter(({ servers, volumes }) => servers.length + volumes.length > 0);
}

async function deployedCluster(root: string, prefix: string): Promise<DeployedCluster> {
  const objects = await deployedObjects(statePath(root, prefix)).catch((error: unknown) => {
    if (error instanceof UserError) return [];
    throw error;
  });
  const names = (type: string) => objects.filter((object) => object.type === type).map(({ name }) => name);
  return { prefix, servers: names('docker_container').sort(), volumes: names('docker_volume').sort() };
}
