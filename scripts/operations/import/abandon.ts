/** Takes back whatever an unfinished import has left. The caller holds the cluster's lock. */
import { shownName } from '../../../cluster/catalog.js';
import { UserError } from '../../lib/errors.js';
import { oldText } from './address.js';
import { claimImport } from './claim.js';
import { readOpenness, reopeningText } from './lock-out.js';
import { stagingName, targetId } from './names.js';
import type { OldRecord } from './old-changes.js';
import { withImport, type CommandTools } from './open-import.js';
import { primarySessions } from './primary.js';
import { readProgress } from './progress.js';
import { readStagings } from './staging.js';
import { endSubscription } from './subscription/end.js';
import { cleanOldServer, dropStagings, takeBack } from './take-back.js';
import type { Import, ImportRequest } from './types.js';
import { OldLoginError } from './workspace.js';

/** @returns what to tell the user @throws UserError */
export async function abandonImport(request: ImportRequest, tools: CommandTools): Promise<string> {
  const { live, end, confirm } = tools;
  const primary = primarySessions(live, end);
  const dropTrials = async () => dropStagings(live.prefix, { ...request, way: 'trial' }, primary);
  try {
    return await withImport(request, tools, async (run) => {
      await claimImport(run);
      const hadImport = await abandon(run, tools);
      const done = (await dropTrials()) > 0 || hadImport ? 'The import is taken back.' : 'No import was unfinished.';
      if ((await readOpenness(run.workspace.old)).limit !== 0) return `${done} The old database is open.`;
      return `${done} The old database stays closed, because its data may have been moved. If it is still the one in use, ${reopeningText(run.address.database)}`;
    });
  } catch (error) {
    if (!(error instanceof OldLoginError)) throw error;
    const stagings = await readStagings(await primary(), targetId(live.prefix, request));
    if (stagings.length + (await dropTrials()) === 0) throw error;
    tools.report.note(error.message);
    if (stagings.length > 0) await confirm('Remove the unfinished copy from the cluster all the same?');
    await dropStagings(live.prefix, request, primary);
    throw new UserError(
      'the unfinished copy is removed from the cluster, but the old database may still be closed, and its server may keep WAL; run this again if that server still exists',
    );
  }
}

/** @returns whether there was anything */
async function abandon(run: Import, tools: CommandTools): Promise<boolean> {
  const { record, stagings, commit: before } = await readProgress(run);
  const isForeign = record !== undefined && record.id !== run.id;
  if (isForeign) await abandonForeign(run, record, tools);
  if (stagings.some(({ id }) => id !== run.id))
    await tools.confirm(`The unfinished copy for ${shownName(run.database)} is not from this old database. Remove it?`);
  const hasSubscription = record?.way === 'subscription' || stagings.some(({ isSubscribed }) => isSubscribed);
  if ((before ?? (await takeBack({ ...run, way: hasSubscription ? 'subscription' : 'dump' }))) !== undefined)
    throw new UserError(
      `the import cannot be abandoned, because its copy is database ${shownName(run.database)} already, so the old database stays closed; run this without --abandon to finish the last steps`,
    );
  await dropStagings(run.live.prefix, run, run.primary);
  return record !== undefined || stagings.length > 0;
}

/** For an import whose cluster is gone. Only that cluster knows whether it was committed, so nothing is reopened. */
async function abandonForeign(run: Import, record: OldRecord, { confirm }: CommandTools): Promise<void> {
  const { id, into, cluster } = record;
  if (cluster === run.live.prefix && into !== run.database)
    throw new UserError(
      `the unfinished import of ${oldText(run.address)} goes into ${shownName(into)}; name that database with --database`,
    );
  run.report.note(
    `The unfinished import goes into ${shownName(into)} of another cluster, named ${shownName(cluster)}. If that cluster exists, abandon the import there.`,
  );
  await confirm('Remove what that import has left on the old server?');
  const foreign: Import = { ...run, id, staging: stagingName(id) };
  await claimImport(foreign);
  await endSubscription(foreign);
  await cleanOldServer(foreign);
}
