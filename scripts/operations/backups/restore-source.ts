/** Finds and checks the backup that a cluster without data is to begin with. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { RestoreRequest } from '../../../cluster/settings/restore.js';
import { archiveAt, archivesPath, readArchives, type Archive } from '../../lib/archives.js';
import { noCancellation } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import {
  parseRecoveryTarget,
  parseRestorePoint,
  recoveryTargetText,
  type RecoveryTarget,
} from '../../lib/recovery-target.js';
import { nestedReport } from '../../lib/report.js';
import { momentText } from '../../status/backup-lines.js';
import type { Docker } from '../../access/docker.js';
import { archiveLines, wayToStore } from './backup-settings.js';
import { locateArchive } from './locate-archive.js';
import { listArchive } from './restore-data.js';
import { expectNoDrops } from './restore-drops.js';
import { chooseArchive, expectRestorable } from './restore.js';

export interface RestoreSource {
  readonly archive: Archive;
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
  const archives = readArchives(prefix);
  if (archives.length === 0)
    throw new UserError(
      `the backups of cluster ${prefix} cannot be read without their key; put your copy of backups.json at ${archivesPath(prefix)}` +
        (cluster.restoreFrom === undefined
          ? `, or give the restore up with ${commandName('destroy')}`
          : ', or remove restoreFrom to begin without data'),
    );
  const { end } = noCancellation;
  const archive = await locateArchive(await chooseArchive({ docker }, cluster, { from, moment }), cluster, {
    server: async () => Promise.resolve(server),
    report: nestedReport(() => undefined),
    end,
  });
  const option = cluster.ownStack ? 'restoreFrom.archive' : '--from';
  const [first] = (await listArchive({ archive, prefix, server, end })).made;
  if (first === undefined) {
    const others = archives.map(({ name }) => name).filter((name) => name !== archive.name);
    const fix = others.length === 0 ? '' : `, or choose another with ${option}: ${others.join(', ')}`;
    throw new UserError(`archive ${archive.name} has no backups; see that the store is the one that had them${fix}`);
  }
  // a backup's end is known to the second, and a restore needs one that ended in an earlier second
  const earliest = first.stop + 1_000;
  if (moment.kind === 'time' && moment.at < earliest)
    throw new UserError(
      `archive ${archive.name} does not reach back to ${momentText(moment.at)}; the earliest time is ${momentText(earliest)}`,
    );
  const isGuessed = from === undefined && archive.name === archives.at(-1)?.name;
  const newer = isGuessed && (moment.kind === 'latest' || moment.kind === 'time') ? await newerThan(archive) : [];
  if (newer.length > 0)
    throw new UserError(
      `the store has a newer archive, ${newer.join(', ')}, whose key is not in ${archivesPath(prefix)}; put a newer copy ` +
        `of that file there, or accept the older data by giving ${archive.name} as ${option}`,
    );
  return { archive, moment, allowPartial };

  /** An outdated copy of backups.json would bring back outdated data. Names end with the time of their beginning. */
  async function newerThan(known: Archive): Promise<string[]> {
    const names = await askStore('list-store', known, cluster, docker);
    const later = names.filter((name) => new RegExp(`^${prefix}-\\d{8}-\\d{6}$`).test(name) && name > known.name);
    if (moment.kind !== 'time') return later;
    return later.filter((name) => archiveAt([{ ...known, name }], new Date(moment.at)) !== undefined);
  }
}

/** The lines that a command of pgraft-node prints about the store of `archive`. @throws UserError */
export async function askStore(
  command: 'list-store' | 'list-passwords',
  archive: Archive,
  { prefix, server }: Pick<HookCluster, 'prefix' | 'server'>,
  docker: Docker,
): Promise<string[]> {
  const lines: string[] = [];
  const { engine, ...store } = await wayToStore(archive, { prefix, docker, access: 'ro' });
  await engine.followContainer(
    { ...store, image: server.image, command: [command] },
    {
      input: archiveLines(archive).join('\n'),
      onLine: (line) => lines.push(line),
      end: noCancellation.end,
    },
  );
  return lines.filter((line) => line !== '');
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
    `if it is left from an earlier restore, write restoreFrom: { archive: '${newest}' }`
  );
}

/** `archive pgraft-20261201-093000, up to its last commit`. */
export function sourceText({ archive, moment }: RestoreSource): string {
  const target = moment.kind === 'name' ? `the restore point "${moment.name}"` : recoveryTargetText(moment);
  return `archive ${archive.name}, up to ${moment.kind === 'latest' ? 'its last commit' : target}`;
}
