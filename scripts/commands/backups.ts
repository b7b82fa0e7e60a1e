/** npm run backups: lists the backups and the time ranges that can be restored. */
import { relative } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import { imageSettings } from '../../cluster/image-tag.js';
import { loadSettings } from '../../cluster/settings/load.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { withAppSettings } from '../app/find-cluster.js';
import { archivesPath, currentArchive, readArchives } from '../state/archives.js';
import { withCancellation } from '../lib/cancellation.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { warnOfFork, warnOfForkBeside } from '../operations/backups/archive-fork.js';
import { pullArchives } from '../operations/backups/archive-record.js';
import { locateArchive, storeText } from '../operations/backups/locate-archive.js';
import { readBackupsOf } from '../operations/backups/make-backup.js';
import { warnOfNewerArchive } from '../operations/backups/missing-key.js';
import { listArchive } from '../operations/backups/restore-data.js';
import { buildServer, chooseArchive } from '../operations/backups/restore.js';
import { openStores } from '../operations/backups/store-files.js';
import { unsealArchives } from '../operations/backups/unseal-archives.js';
import { findStandby, type RecordedStandby } from '../operations/sites/find-standby.js';
import { backupLines, momentText } from '../status/backup-lines.js';
import { readBackups } from '../status/backups.js';
import type { Backup, Backups } from '../access/view-details.js';
import { sizeText } from '../status/format.js';
import { withLive, type Live } from '../access/open.js';
import { readCluster } from '../access/read.js';
import { primaryOf } from '../access/view.js';
import { once } from '../lib/once.js';

const deadlines = { query: 10_000, store: 60_000 };

interface Options {
  readonly json?: boolean;
  readonly from?: string;
}

export const command = openCommand('backups')
  .description('List the backups, and the ranges of time to which you can restore.')
  .option('--json', 'print the list as one JSON value')
  .option('--from <archive>', 'list the backups in this older archive, instead of those in the present one');

export async function run(): Promise<number> {
  const { json = false, from } = command.opts<Options>();
  const settings = loadSettings(projectDirectory);
  const { prefix } = settings;
  return withLive({ prefix }, async (live) => {
    const fromPrimary = from === undefined ? await askPrimary(live) : undefined;
    const standby = from === undefined && fromPrimary === undefined ? await findStandby(live) : undefined;
    const { backups, summary } =
      fromPrimary ??
      (standby && (await askSource(live, standby))) ??
      (await askStore(live, await withAppSettings(settings, ['backup', 'imageRepository', ...imageSettings])));
    if (json) {
      console.log(JSON.stringify(backups, undefined, 2));
      return 0;
    }
    const lines = backups.made.map(backupLine);
    console.log([...lines, ...(lines.length === 0 ? [] : ['']), ...summary].join('\n'));
    if (standby !== undefined) {
      const { source, archive } = standby.site.following;
      console.log(`Cluster ${prefix} follows archive ${archive.name} of cluster ${source}.`);
    }
    const { unanswered } = await pullArchives(live);
    if (unanswered !== undefined) console.error(`warning: older archives may be missing: ${unanswered.message}`);
    const older = readArchives(prefix).filter(({ closed }) => closed === true);
    if (older.length > 0)
      console.log(
        `\nOlder archives, for ${commandName('restore', '--from')}: ${older.map(({ name }) => name).join(', ')}`,
      );
    if (readArchives(prefix).some(({ sealed }) => sealed === undefined))
      console.log(`Their keys are in ${relative(process.cwd(), archivesPath(prefix))}: keep a copy of it elsewhere.`);
    const inUse = currentArchive(prefix);
    if (fromPrimary !== undefined && inUse !== undefined) {
      const asking = { container: fromPrimary.container, docker: live.docker, deadline: deadlines.store };
      await warnOfForkBeside(prefix, inUse, asking, openReport(process.stderr));
    }
    return 0;
  });
}

/** @returns undefined if there is no primary, or backups are off */
async function askPrimary(live: Live) {
  const view = await readCluster(live, { askEntryPoint: false });
  if (view === undefined || live.sql === undefined) return undefined;
  const primary = primaryOf(view);
  if (primary?.endpoint === undefined) return undefined;
  const known = await readBackups(live.sql, primary.endpoint, deadlines.query);
  if (known === undefined) return undefined;
  const backups = { ...known, ...(await readBackupsOf(live, primary.container)) };
  return { backups, summary: backupLines(view, backups), container: primary.container };
}

/** @returns undefined if the standby cluster has archives of its own, because `restore` reads those */
async function askSource(live: Live, { cluster: { prefix, server }, site }: RecordedStandby) {
  await pullArchives(live);
  if (readArchives(prefix).length > 0) return undefined;
  const { source, archive } = site.following;
  const backups = await withCancellation(async ({ end }) => listArchive({ archive, prefix, server, end }));
  const found =
    backups.made.length > 0
      ? `These are the backups of cluster ${source}`
      : `Cluster ${source} has no backups in ${storeText(archive, source)}`;
  return { backups, summary: [`${found}; those of cluster ${prefix} begin with ${commandName('promote')}.`] };
}

async function askStore(live: Live, settings: ClusterSettings) {
  const { json = false, from } = command.opts<Options>();
  const { prefix } = settings;
  const report = openReport(process.stderr);
  const server = once(async () => buildServer(settings, report));
  return withCancellation(async ({ end }) => {
    const read = openStores(prefix, { server, end });
    await unsealArchives(settings, { read, report });
    const recorded = await chooseArchive(live, settings, { from, read });
    const listed: Backups[] = [];
    const archive = await locateArchive(recorded, settings, {
      server,
      report,
      end,
      onListed: (one) => listed.push(one),
    });
    const backups = listed[0] ?? (await listArchive({ archive, prefix, server: await server(), end }));
    if (!json && from === undefined) await warnOfFork(prefix, read(archive), report);
    if (from === undefined) await warnOfNewerArchive(prefix, read(archive), report);
    const store = storeText(archive, prefix);
    if (backups.made.length > 0)
      return {
        backups,
        summary: [`Archive ${archive.name} was read from the store; where its WAL ends is not known.`],
      };
    const hint =
      archive.s3 === undefined
        ? 'If they are in a folder, see whether docker volume inspect names it: docker volume create changes no volume that exists.'
        : 'If they were moved, write their new place in backup.s3.';
    return { backups, summary: [`Archive ${archive.name} has no backups in ${store}.`, hint] };
  });
}

function backupLine({ name, isFull, stop, size, stored, rehearsed }: Backup): string {
  const kind = isFull ? 'full' : 'what changed';
  const tried = rehearsed === undefined ? '' : ', restored in a rehearsal';
  return `${name.padEnd(33)}  ${momentText(stop)}  ${sizeText(size).padStart(10)}  ${kind}, ${sizeText(stored)} stored${tried}`;
}
