/**
 * Compares the marker of a Terraform state with the servers, for the hooks and the review. Terraform's plan has refused
 * missing volumes before; this finds those that are empty, or another cluster's.
 */
import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import * as z from 'zod';
import { hookDirectoryVariable, type HookCluster } from '../../../cluster/hook-input.js';
import {
  lossText,
  markerInput,
  otherClusterText,
  unmarkedText,
  type Marker,
  type MarkerPart,
} from '../../../cluster/marker.js';
import type { Docker } from '../../access/docker.js';
import { readIdentity, writeIdentity } from '../../access/identity.js';
import { ifMajority, RecordsUnansweredError } from '../../access/server-records.js';
import { UserError } from '../../lib/errors.js';
import { describeProcess } from '../../lib/processes.mjs';
import type { MarkerVerdict } from '../../plan/marker.js';
import { EmptyMembersError, findData } from '../backups/find-data.js';
import { requestedRestore } from '../backups/pending-restore.js';
import type { PendingDeploy } from './pending-deploy.js';
import { objectsAmong, prefixesWith, pullResources } from './stack-state.js';
import type { Managed } from './unmanaged.js';
import type { RuleFindings } from './walk-rules.js';

/** Read-only. @throws UnreachableError */
export async function compareMarker(cluster: HookCluster, marker: Marker, docker: Docker): Promise<MarkerVerdict> {
  let id: string | undefined;
  try {
    id = await readIdentity(cluster.prefix, docker);
  } catch (error) {
    if (!(error instanceof RecordsUnansweredError)) throw error;
    return { kind: 'unknown', problem: error.message };
  }
  if (id === undefined) return withoutId(cluster, marker, docker);
  return id === marker.id ? { kind: 'same' } : { kind: 'refused', reason: otherClusterText(cluster, id, marker.id) };
}

async function withoutId(cluster: HookCluster, marker: Marker, docker: Docker): Promise<MarkerVerdict> {
  let remnants: string | undefined;
  try {
    if ((await findData(cluster, docker)) !== undefined) return await withData(cluster, marker, docker);
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    if (!(error instanceof EmptyMembersError)) return { kind: 'unknown', problem: error.message };
    remnants = error.message;
  }
  if (requestedRestore(cluster) !== undefined) return { kind: 'restores' };
  if (!marker.mayBeginEmpty) return { kind: 'refused', reason: lossText(cluster) };
  return remnants === undefined ? { kind: 'empty' } : { kind: 'refused', reason: remnants };
}

/** A volume's name proves nothing: a cluster that a release has made on another engine has the same. A container's id does. */
async function withData(cluster: HookCluster, marker: Marker, docker: Docker): Promise<MarkerVerdict> {
  const { containers } = await docker.objects(cluster.prefix);
  return containers.some(({ id }) => marker.objects.includes(id))
    ? { kind: 'unmarked' }
    : { kind: 'refused', reason: unmarkedText(cluster, marker.id) };
}

/** The rule. @throws UserError if the state cannot be read */
export async function checkMarker(deploy: PendingDeploy): Promise<RuleFindings> {
  const marker = await deploy.marker();
  if (marker === undefined) return {};
  const marked = await compareMarker(deploy.cluster, marker, deploy.docker);
  if (marked.kind === 'refused') return { marked, refusals: [marked.reason] };
  // a deploy may be what repairs them, and Join creates no data beside a server that does not answer
  if (marked.kind === 'unknown')
    return { marked, unchecked: [`Whether the servers are this state's: ${marked.problem}.`] };
  return { marked };
}

/** For Join, once it has restored the cluster or begun it empty. Identity runs again only if a volume is new. */
export async function carryMarkerOn(cluster: HookCluster, docker: Docker): Promise<void> {
  const marker = await pullMarker(cluster);
  if (marker !== undefined) await writeIdentity(cluster.prefix, marker.id, docker);
}

/**
 * For Veto. Terraform knows a volume by its name, and would delete those of another cluster. Servers that do not tell
 * their id block no destroy.
 *
 * @throws UserError
 */
export async function refuseOtherCluster(cluster: HookCluster, docker: Docker): Promise<void> {
  const found = await ifMajority(readIdentity(cluster.prefix, docker));
  if (found === undefined) return;
  const marker = await pullMarker(cluster);
  if (marker !== undefined && marker.id !== found)
    throw new UserError(`no server was removed: ${otherClusterText(cluster, found, marker.id)}`);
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
  const resources = await pullForHook();
  if (!prefixesWith(['guard'], resources).includes(prefix)) return undefined;
  // not by label, which a container that was taken in may lack until Terraform has read it
  const objects = resources.flatMap((one) => storedObject.safeParse(one).data ?? []);
  const hasNetwork = objects.some(({ name }) => name === cluster.network);
  return { ids: objects.map(({ id }) => id), marker: markerAmong(cluster, resources)?.id, hasNetwork };
}

async function pullForHook(): Promise<unknown[]> {
  const directory = process.env[hookDirectoryVariable];
  const fix = 'only the state tells whether the servers are its own; run this again when it can be read';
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
