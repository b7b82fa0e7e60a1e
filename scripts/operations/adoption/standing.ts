/** Compares the folder of a standalone cluster with its servers. Read-only. */
import { existsSync } from 'node:fs';
import { otherClusterText } from '../../../cluster/marker.js';
import { lockInfoPath, statePath } from '../../../cluster/state-path.js';
import type { Docker } from '../../access/docker.js';
import { identityRecord } from '../../access/identity.js';
import type { Observation } from '../../access/observation.js';
import { ifMajority, readServerRecords, recordsIfKnown } from '../../access/server-records.js';
import { isDeployUnfinished, isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { listObjects } from '../../preflight/guards.js';
import { UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import { deployedIds, deployedMarker } from '../../state/terraform-state.js';
import { isDeployedHere, lastDeployRecord, type LastDeploy } from './last-deploy.js';
import { declarationRecord, type AppliedDeclaration } from '../../access/declaration-record.js';
import { droppedRecord } from '../shared/declaration.js';

export interface Standing {
  /**
   * - `last`: this folder has deployed last, so containers that its state lacks were made by that deploy
   * - `behind`: another folder has, and the state is missing or old
   * - `unknown`: nothing says so; there may be no cluster, or one of a user's stack
   */
  readonly kind: 'last' | 'behind' | 'unknown';
  readonly last?: LastDeploy | undefined;
  readonly applied?: AppliedDeclaration | undefined;
  /** The `dropDatabases` with which the hook Catalog has last succeeded. */
  readonly dropped?: readonly string[] | undefined;
  /** The marker's id. */
  readonly identity?: string | undefined;
}

/**
 * @param seen spares a request if a majority of the servers has answered it
 * @throws UserError when the state is damaged; UnreachableError
 */
export async function readStanding(prefix: string, docker: Docker, seen?: Observation<'records'>): Promise<Standing> {
  const records = (seen && recordsIfKnown(seen)) ?? (await ifMajority(readServerRecords(prefix, docker)));
  const [last, applied] = [records?.get(lastDeployRecord), records?.get(declarationRecord)];
  if (applied?.cluster.ownStack === true || records?.hasServers === false) return { kind: 'unknown', applied };
  const held = { last, applied, dropped: records?.get(droppedRecord), identity: records?.get(identityRecord)?.id };
  if (last !== undefined) return { kind: (await isDeployedHere(prefix, last)) ? 'last' : 'behind', ...held };
  return { kind: await standingByFolder(prefix, applied !== undefined, docker), ...held };
}

/**
 * Whether a folder that is behind has no state of these servers, not even an old one. A new checkout of their project
 * cannot be told from another project that has the same prefix.
 *
 * @throws UserError if it has the state of another cluster with this prefix, as on the wrong engine
 */
export async function isNewToFolder(prefix: string, { kind, identity }: Standing, docker: Docker): Promise<boolean> {
  if (kind !== 'behind') return false;
  const state = statePath(projectDirectory, prefix);
  const marker = await deployedMarker(state);
  if (marker !== undefined && marker === identity) return false;
  const deployed = await deployedIds(state);
  // a volume's id is its name
  if ((await listObjects(docker)).some((object) => object.kind !== 'volume' && deployed.has(object.id))) return false;
  if (marker === undefined || identity === undefined) return true;
  const reason = otherClusterText({ prefix, machines: docker.machines }, identity, marker);
  throw new UserError(`nothing was changed: ${reason}`);
}

/** For a cluster of a release, or one without a majority. */
async function standingByFolder(prefix: string, isStandalone: boolean, docker: Docker): Promise<Standing['kind']> {
  const state = statePath(projectDirectory, prefix);
  // a killed Terraform leaves its lock file behind
  if (isDeployUnfinished(prefix) || existsSync(lockInfoPath(state)))
    return isFirstDeployUnfinished(prefix) ? 'unknown' : 'last';
  const deployed = await deployedIds(state);
  const objects = (await listObjects(docker)).filter(({ cluster }) => cluster === prefix);
  const isOurs = isStandalone || objects.some(({ kind, id }) => kind === 'network' && deployed.has(id));
  return isOurs && objects.some(({ kind, id }) => kind === 'container' && !deployed.has(id)) ? 'behind' : 'unknown';
}
