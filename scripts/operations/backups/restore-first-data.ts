/**
 * Gives a cluster without data its backup as first data, with the passwords that its clients have. The hook Join does
 * this between the start of the servers and their bootstrap, so the next deploy repeats an interrupted restore.
 */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { containerName, volumeName } from '../../../cluster/topology.js';
import { currentArchive, keepArchive, readArchives } from '../../state/archives.js';
import { withCancellation } from '../../lib/cancellation.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Secrets } from '../../state/secrets.js';
import { firstServerId } from '../../access/engines.js';
import { changeArchives, pullArchives, closeRecordedArchives } from './archive-record.js';
import { askStore, restoreData, restoredText } from './restore-data.js';
import { sourceText, staleWarning, type RestoreSource } from './restore-source.js';
import { keepFormerPasswords, keepPasswords } from './stored-passwords.js';
import type { Tools } from '../shared/tools.js';

const ownStackFix =
  'Repair the store and try again, or set restoreFrom.allowPartial, which gives up the later commits.';

/** @returns `secrets` with the passwords of the restored data @throws UserError; InterruptedError */
export async function restoreFirstData(
  cluster: HookCluster,
  { source, secrets }: { readonly source: RestoreSource; readonly secrets: Secrets },
  { docker, report }: Tools,
): Promise<Secrets> {
  const { prefix, server } = cluster;
  report.note(`restores from ${sourceText(source)}`);
  const warning = staleWarning(cluster, source);
  if (warning !== undefined) report.note(`warning: ${warning}`);
  // a volume that never got data may have the lost cluster's record, and the restored one must not write to its archive
  await pullArchives({ prefix, docker });
  if (currentArchive(prefix) !== undefined) await closeRecordedArchives({ prefix, docker });
  const stored = await askStore('list-passwords', source.archive, cluster, docker);
  const volume = volumeName(prefix, firstServerId(docker));
  const shortfallFix = cluster.ownStack ? ownStackFix : undefined;
  const restored = await withCancellation(async ({ end }) =>
    restoreData({ ...source, prefix, server, volume, shortfallFix, report, end }),
  ).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
    // npm start takes only indented lines for the rest of a hook's error
    throw new UserError(error.message.replaceAll('\n', '\n       '));
  });
  report.note(restoredText(restored));
  // on the servers, because the deploy that begins the next archive may be a later one, from another checkout
  await changeArchives({ prefix, docker }, () => {
    const nextContinues = { archive: source.archive.name, after: source.lastSegment };
    keepArchive(prefix, { ...(readArchives(prefix).at(-1) ?? source.archive), nextContinues });
  });
  const kept = await keepPasswords(
    containerName(prefix, firstServerId(docker)),
    { secrets, stored },
    { docker, report },
  );
  await keepFormerPasswords(prefix, { secrets: kept, stored }, docker);
  return kept;
}
