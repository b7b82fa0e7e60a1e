/** Compares the folder of a standalone cluster with its servers. Read-only. */
import { existsSync } from 'node:fs';
import { lockInfoPath, statePath } from '../../../cluster/state-path.js';
import type { Docker } from '../../access/docker.js';
import { readServerRecords, RecordsUnansweredError } from '../../access/server-records.js';
import { isDeployUnfinished, isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { listObjects } from '../../preflight/guards.js';
import { projectDirectory } from '../../lib/paths.js';
import { deployedIds } from '../../state/terraform-state.js';
import { isDeployedHere, lastDeployRecord, type LastDeploy } from '../deploy/last-deploy.js';
import { declarationRecord, type AppliedDeclaration } from '../reconcile/declaration.js';

export interface Standing {
  /**
   * - `last`: this folder has deployed last, so containers that its state lacks are leftovers of that deploy
   * - `behind`: another folder has, and the state is missing or old
   * - `unknown`: nothing says so; there may be no cluster, or one of a user's stack
   */
  readonly kind: 'last' | 'behind' | 'unknown';
  readonly last?: LastDeploy | undefined;
  readonly applied?: AppliedDeclaration | undefined;
}

/** @throws UserError when the state is damaged; UnreachableError */
export async function readStanding(prefix: string, docker: Docker): Promise<Standing> {
  const records = await readServerRecords(prefix, docker).catch((error: unknown) => {
    if (!(error instanceof RecordsUnansweredError)) throw error;
  });
  const [last, applied] = [records?.get(lastDeployRecord), records?.get(declarationRecord)];
  if (applied?.cluster.ownStack === true || records?.hasServers === false) return { kind: 'unknown', applied };
  if (last !== undefined) return { kind: (await isDeployedHere(prefix, last)) ? 'last' : 'behind', last, applied };
  return { kind: await standingByFolder(prefix, applied !== undefined, docker), applied };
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
