/**
 * Which folder has deployed a standalone cluster last. Each deploy leaves a random id there and on the servers. A folder
 * without the servers' id is behind: its Terraform state is not believed, and what that lacks is no leftover.
 */
import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { readRecord, recordPath } from '../../../cluster/cluster-record.js';
import { readRemembered, rememberedSettingsPath } from '../../../cluster/settings/load.js';
import { statePath } from '../../../cluster/state-path.js';
import type { Docker } from '../../access/docker.js';
import { RecordsUnansweredError, writeServerRecord, type RecordKind } from '../../access/server-records.js';
import { changeRecord, isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { projectDirectory } from '../../lib/paths.js';
import { stateRevision } from '../../state/terraform-state.js';

const schema = z.object({
  id: z.string(),
  /** That folder's settings.json. */
  remembered: z.record(z.string(), z.unknown()),
});

export type LastDeploy = Readonly<z.infer<typeof schema>>;

export const lastDeployRecord: RecordKind<LastDeploy> = { name: 'last-deploy', schema };

/** The servers keep an earlier id if a write fails. */
const idsKept = 8;

/**
 * Call it under the lock: before Terraform begins, and again once it has created the servers, which puts a copy of the
 * folder from in between behind. It does nothing without a majority, because the deploy may be what brings one back.
 */
export async function markDeploy(prefix: string, docker: Docker): Promise<void> {
  if (isFirstDeployUnfinished(prefix)) return;
  const id = randomUUID();
  if (!(await recordDeployHere(prefix, id))) return;
  const remembered = readRemembered(rememberedSettingsPath(projectDirectory, prefix));
  try {
    await writeServerRecord(prefix, docker, lastDeployRecord, { id, remembered });
  } catch (error) {
    if (!(error instanceof RecordsUnansweredError)) throw error;
  }
}

/** Notes that the present state is that of deploy `id`. @returns false if there is no state */
export async function recordDeployHere(prefix: string, id: string): Promise<boolean> {
  const revision = await stateRevision(statePath(projectDirectory, prefix));
  if (revision === undefined) return false;
  const { ids = [] } = readRecord(recordPath(projectDirectory, prefix)).lastDeploy ?? {};
  changeRecord(prefix, { lastDeploy: { ids: [...ids, id].slice(-idsKept), ...revision } });
  return true;
}

/** Also false if only the state was put back from an older copy. */
export async function isDeployedHere(prefix: string, { id }: LastDeploy): Promise<boolean> {
  const { lastDeploy: here } = readRecord(recordPath(projectDirectory, prefix));
  if (here?.ids.includes(id) !== true) return false;
  const revision = await stateRevision(statePath(projectDirectory, prefix));
  return revision?.lineage === here.lineage && revision.serial >= here.serial;
}
