/**
 * Which folder has deployed a standalone cluster last. Each deploy leaves a random id there and on the servers. A folder
 * without the servers' id is behind: its Terraform state is not believed, and is rebuilt.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { readRemembered, rememberedSettingsPath } from '../../../cluster/settings/load.js';
import { statePath } from '../../../cluster/state-path.js';
import type { Docker } from '../../access/docker.js';
import { ifMajority, updateServerRecord, type RecordKind } from '../../access/server-records.js';
import { changeRecord, isFirstDeployUnfinished, readLocalRecord } from '../../state/deploy-record.js';
import { projectDirectory } from '../../lib/paths.js';
import { stateRevision } from '../../state/terraform-state.js';

const schema = z.object({
  id: z.string(),
  /** That folder's settings.json. */
  remembered: z.record(z.string(), z.unknown()),
  /** The hash of the last declaration with which Join and Catalog have succeeded. They store it before they apply it. */
  finished: z.string().optional(),
});

export type LastDeploy = Readonly<z.infer<typeof schema>>;

export const lastDeployRecord: RecordKind<LastDeploy> = { name: 'last-deploy', schema };

/** The servers keep an earlier id if a write fails. */
const idsKept = 8;

/** Call it under the lock, after the folder has caught up and before Terraform begins. */
export async function markDeploy(prefix: string, docker: Docker): Promise<void> {
  await mark(prefix, docker, async (id, before) => {
    await recordDeployHere(prefix, id);
    return before?.finished;
  });
}

/** Whether `last` has this folder's settings.json as it is now. */
export function hasRemembered(prefix: string, last: LastDeploy | undefined): boolean {
  return isDeepStrictEqual(last?.remembered, readRemembered(rememberedSettingsPath(projectDirectory, prefix)));
}

/**
 * For Version, which follows Join and Catalog. The new id puts a copy of the folder from during the deploy behind.
 *
 * @param declaration its hash
 */
export async function markFinished(prefix: string, declaration: string, docker: Docker): Promise<void> {
  await mark(prefix, docker, async (id, before) => {
    // Plain cdktf holds no lock while it asks. If another folder has deployed meanwhile, both states are old.
    if (before === undefined || idsHere(prefix).includes(before.id)) await recordDeployHere(prefix, id);
    return declaration;
  });
}

/**
 * Does nothing without a majority, because the deploy may be what brings one back.
 *
 * @param note records the new id in the folder, and returns `finished`
 */
async function mark(
  prefix: string,
  docker: Docker,
  note: (id: string, before: LastDeploy | undefined) => Promise<string | undefined>,
): Promise<void> {
  if (isFirstDeployUnfinished(prefix)) return;
  if ((await stateRevision(statePath(projectDirectory, prefix))) === undefined) return;
  const id = randomUUID();
  const remembered = readRemembered(rememberedSettingsPath(projectDirectory, prefix));
  const update = async (before: LastDeploy | undefined) => ({ id, remembered, finished: await note(id, before) });
  await ifMajority(updateServerRecord(prefix, docker, lastDeployRecord, update));
}

/** Notes that the present state, if there is one, is that of deploy `id`. */
export async function recordDeployHere(prefix: string, id: string): Promise<void> {
  const revision = await stateRevision(statePath(projectDirectory, prefix));
  if (revision === undefined) return;
  changeRecord(prefix, { lastDeploy: { ids: [...idsHere(prefix), id].slice(-idsKept), ...revision } });
}

function idsHere(prefix: string): readonly string[] {
  return readLocalRecord(prefix).lastDeploy?.ids ?? [];
}

/** Also false if only the state was put back from an older copy. */
export async function isDeployedHere(prefix: string, { id }: LastDeploy): Promise<boolean> {
  const { lastDeploy: here } = readLocalRecord(prefix);
  if (here?.ids.includes(id) !== true) return false;
  const revision = await stateRevision(statePath(projectDirectory, prefix));
  return revision?.lineage === here.lineage && revision.serial >= here.serial;
}
