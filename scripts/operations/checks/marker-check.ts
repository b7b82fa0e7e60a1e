/**
 * Compares the marker of a Terraform state with the servers, for the hooks and the review. Terraform's plan has refused
 * missing volumes before; this finds those that are empty, or another cluster's.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { lossText, otherClusterText, unmarkedText, type Marker } from '../../../cluster/marker.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { identityRecord, readIdentity, writeIdentity } from '../../access/identity.js';
import type { Observation } from '../../access/observation.js';
import { ifMajority, recordsIn, RecordsUnansweredError } from '../../access/server-records.js';
import { UserError } from '../../lib/errors.js';
import type { MarkerVerdict } from '../../plan/marker.js';
import { EmptyMembersError, findData } from '../backups/find-data.js';
import { requestedRestore } from '../backups/pending-restore.js';
import type { PendingDeploy } from './pending-deploy.js';
import { pullMarker } from './stack-state.js';
import type { RuleFindings } from './walk-rules.js';

type Compared = Pick<PendingDeploy, 'cluster' | 'docker'> & { readonly seen: Observation<'records'> };

/** It asks the volumes for their data only if the servers have no id. Read-only. @throws UnreachableError */
export async function compareMarker(compared: Compared, marker: Marker): Promise<MarkerVerdict> {
  const { cluster, seen } = compared;
  let id: string | undefined;
  try {
    id = recordsIn(seen).get(identityRecord)?.id;
  } catch (error) {
    if (!(error instanceof RecordsUnansweredError)) throw error;
    return { kind: 'unknown', problem: error.message };
  }
  if (id === undefined) return withoutId(compared, marker);
  return id === marker.id ? { kind: 'same' } : { kind: 'refused', reason: otherClusterText(cluster, id, marker.id) };
}

async function withoutId({ cluster, docker, seen }: Compared, marker: Marker): Promise<MarkerVerdict> {
  let remnants: string | undefined;
  try {
    if ((await findData(cluster, docker)) !== undefined) return withData(cluster, marker, seen.objects);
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
function withData(cluster: HookCluster, marker: Marker, { containers }: ClusterObjects): MarkerVerdict {
  return containers.some(({ id }) => marker.objects.includes(id))
    ? { kind: 'unmarked' }
    : { kind: 'refused', reason: unmarkedText(cluster, marker.id) };
}

/** The rule. @throws UserError if the state cannot be read */
export async function checkMarker(deploy: PendingDeploy): Promise<RuleFindings> {
  const marker = await deploy.marker();
  if (marker === undefined) return {};
  const marked = await compareMarker(deploy, marker);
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
