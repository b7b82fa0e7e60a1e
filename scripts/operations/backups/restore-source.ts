/** Finds and checks the backup that a cluster without data is to begin with. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { versionOfImage } from '../../../cluster/image-tag.js';
import { packagesOf } from '../../../cluster/package-names.js';
import type { RestoreRequest } from '../../../cluster/settings/restore.js';
import { givePrivateKey, readPrivateKeys } from '../../state/age-keys.js';
import { expectPackageFiles } from '../../state/archive-packages.js';
import { archivesPath, readArchives } from '../../state/archives.js';
import { noCancellation } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import { parseRecoveryTarget, parseRestorePoint, recoveryTargetText, type RecoveryTarget } from './recovery-target.js';
import { nestedReport } from '../../lib/report.js';
import { momentText } from '../../status/backup-lines.js';
import type { Docker } from '../../access/docker.js';
import { listArchive } from './restore-data.js';
import { expectNoDrops } from './restore-drops.js';
import { expectRestorable } from './restore.js';
import { selectArchive, type SelectedArchive } from './select-archive.js';

export interface RestoreSource extends SelectedArchive {
  readonly moment: RecoveryTarget;
  readonly allowPartial: boolean;
}

/** @throws UserError when the archive cannot be read, or has no backup for the request */
export async function findSource(
  cluster: HookCluster,
  { to, archive: from, allowPartial, restorePoint }: RestoreRequest,
  docker: Docker,
): Promise<RestoreSource> {
  const { prefix, server } = cluster;
  const moment = restorePoint ? parseRestorePoint(to) : parseRecoveryTarget(to);
  expectRestorable(moment, Date.now());
  expectNoDrops(cluster);
  if (readArchives(prefix).length === 0 && readPrivateKeys().length === 0)
    throw new UserError(
      `the backups of cluster ${prefix} cannot be read without their key; ${givePrivateKey} (an age key whose public key is in backup.recipients), or put your copy of backups.json at ${archivesPath(prefix)}` +
        (cluster.restoreFrom === undefined
          ? `, or give the restore up with ${commandName('destroy')}`
          : ". To begin with an empty database, replace restoreFrom with beginEmpty: '<date and reason>', with a value that is new"),
    );
  const { end } = noCancellation;
  const option = cluster.ownStack ? 'restoreFrom.archive' : '--from';
  const { archive, lastSegment } = await selectArchive(cluster, {
    ...{ moment, from, option, isLost: true, docker },
    server: async () => Promise.resolve(server),
    report: nestedReport(() => undefined),
    end,
  });
  const declared = versionOfImage(server.image);
  const { made, version = declared } = await listArchive({ archive, prefix, server, end });
  if (version !== declared)
    throw new UserError(
      `archive ${archive.name} is of PostgreSQL ${version}, which ${declared} cannot read; set postgresVersion to ${version}`,
    );
  expectPackageFiles(archive, packagesOf(server));
  const [first] = made;
  if (first === undefined) {
    const others = readArchives(prefix)
      .map(({ name }) => name)
      .filter((name) => name !== archive.name);
    const fix = others.length === 0 ? '' : `, or choose another with ${option}: ${others.join(', ')}`;
    throw new UserError(
      `archive ${archive.name} has no backups; check that this is the store to which the backups were written${fix}`,
    );
  }
  // a backup's end is known to the second, and a restore needs one that ended in an earlier second
  const earliest = first.stop + 1_000;
  if (moment.kind === 'time' && moment.at < earliest)
    throw new UserError(
      `archive ${archive.name} does not reach back to ${momentText(moment.at)}; the earliest time is ${momentText(earliest)}`,
    );
  return { archive, lastSegment, moment, allowPartial };
}

/** A time or an archive that stayed in the code after an earlier restore leaves out all that was written since. */
export function staleWarning(
  { prefix, restoreFrom }: Pick<HookCluster, 'prefix' | 'restoreFrom'>,
  { archive }: Pick<RestoreSource, 'archive'>,
): string | undefined {
  const newest = readArchives(prefix).at(-1)?.name ?? archive.name;
  if (restoreFrom === undefined || newest === archive.name) return undefined;
  return (
    `restoreFrom selects archive ${archive.name}, and leaves out the later data in ${newest}; ` +
    "if it is left from an earlier restore, write restoreFrom: { to: 'latest' }"
  );
}

/** `archive pgraft-20261201-093000, up to its last commit`. */
export function sourceText({ archive, moment }: RestoreSource): string {
  const target = moment.kind === 'name' ? `the restore point "${moment.name}"` : recoveryTargetText(moment);
  return `archive ${archive.name}, up to ${moment.kind === 'latest' ? 'its last commit' : target}`;
}
