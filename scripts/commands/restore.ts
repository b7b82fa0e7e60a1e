/** npm run restore: brings back one database, or creates a cluster next to the source cluster or in place of a lost one. */
import { Option } from 'commander';
import prettyMs from 'pretty-ms';
import { commandName, commandOutput } from '../../base/commands.mjs';
import { shownName } from '../../cluster/catalog.js';
import { imageSettings } from '../../cluster/image-tag.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { restoreRequest } from '../../cluster/settings/restore.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { backupsVolume } from '../../cluster/topology.js';
import { clusterInApp, placeFromApp, withAppSettings } from '../app/find-cluster.js';
import { withCancellation } from '../lib/cancellation.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';
import { UserError } from '../lib/errors.js';
import { openProgress } from '../lib/progress.js';
import {
  parseRecoveryTarget,
  parseRestorePoint,
  restoreAnnouncement,
  type RecoveryTarget,
} from '../operations/backups/recovery-target.js';
import { openReport } from '../lib/report.js';
import { expectNames, type Names } from '../operations/backups/database/destination.js';
import { restoreDatabase } from '../operations/backups/database/restore-database.js';
import { changeCluster } from '../operations/entry/change-cluster.js';
import { recoverFromDisaster } from '../app/standalone/disaster-recovery.js';
import { startCluster } from '../app/standalone/start.js';
import { showLines } from '../operations/deploy/deploy-lines.js';
import { restoredText } from '../operations/backups/restore-data.js';
import { expectNoDrops } from '../operations/backups/restore-drops.js';
import { assignmentsOf, expectRestorable, exportCommand, prepareRestore } from '../operations/backups/restore.js';
import { takeFormerPasswords } from '../operations/backups/copy/former-passwords.js';
import { jobsLines } from '../operations/backups/copy/jobs-text.js';
import { paintFor } from '../status/format.js';
import { withLive } from '../access/open.js';
import { statusPage } from '../status/status-page.js';

interface Options {
  readonly to: string;
  readonly as?: string;
  readonly database?: string;
  readonly into?: string;
  readonly owner?: string;
  readonly keepPasswords?: boolean;
  readonly from?: string;
  readonly allowPartial?: boolean;
  readonly restorePoint?: boolean;
}

export const command = openCommand('restore')
  .description(
    'Restore one database into the running cluster, or restore a whole cluster from the backups. No data is overwritten.',
  )
  .requiredOption(
    '--to <moment>',
    'the moment to restore: latest, a time (2026-12-21 18:00:00, 10 minutes ago), or the name of a backup or a restore point',
  )
  .option('--database <name>', 'restore only this database, into the running cluster')
  .option('--into <name>', 'with --database: the name of the new database that gets the restored data')
  .option('--owner <role>', "with --database: the role that owns the new database, in place of the live one's owner")
  .addOption(
    new Option(
      '--as <prefix>',
      "restore a whole cluster under this name; give the cluster's own name if it has lost all its data",
    ).conflicts(['database', 'into', 'owner']),
  )
  .addOption(
    new Option(
      '--keep-passwords',
      "with --as: the copy keeps the original's passwords, for a move. Whoever controls it can log in to the original",
    ).conflicts(['database', 'into', 'owner']),
  )
  .option('--from <archive>', `restore from this older archive; ${commandName('backups')} lists the archives`)
  .option('--allow-partial', 'if WAL is missing or damaged, restore what precedes it instead of failing')
  .option('--restore-point', 'take the value of --to as the name of a restore point, even if it looks like a time')
  .addHelpText(
    'after',
    `
A time without a zone is local time.

A cluster with a new name is a copy. It gets its own passwords, ports and backups, and admits nobody whom the original
would refuse. Its subscriptions and the jobs of pg_cron, TimescaleDB and pg_partman are off. To run a command on it, set
the variable PGRAFT_PREFIX to its name. A lost cluster that you restore under its own name has its declared ports, its
passwords and its jobs again. See docs/guide/disaster-recovery.md.

Examples: ${commandName('restore', '--database')} shop --to "10 minutes ago" --into shop_before
          ${commandName('restore', '--to')} "2026-12-21 17:59:30" --as before-the-drop`,
  );

export async function run(): Promise<number> {
  const { to, from, allowPartial, restorePoint, keepPasswords } = command.opts<Options>();
  const begun = performance.now();
  const as = destination();
  const moment = restorePoint ? parseRestorePoint(to) : parseRecoveryTarget(to);
  const settings = await withAppSettings(loadSettings(projectDirectory), [
    'backup',
    'preloadLibraries',
    'imageRepository',
    ...imageSettings,
  ]);
  if (typeof as !== 'string') return restoreOneDatabase(settings, as, moment, begun);
  expectNoDrops(settings);
  const report = openReport();
  report.note(restoreAnnouncement(moment));
  if (as === settings.prefix) return restoreInPlace(settings, moment, begun);
  // validate the new prefix before contacting any server
  loadSettings(projectDirectory, { ...process.env, PGRAFT_PREFIX: as }, settings.hosts);
  const request = { moment, as, from, allowPartial, keepPasswords, ofApp: (await clusterInApp())?.settings, report };
  const prepared = await withCancellation(async ({ end }) =>
    withLive(settings, async (live) => prepareRestore(live, settings, { ...request, end })),
  );
  report.note(restoredText(prepared.restored));
  const output = showLines(as, report.note.bind(report));
  const { kept, jobs } = prepared;
  try {
    const view = await startCluster(prepared.settings, { report, output, isRestored: true });
    if (kept) await withLive(prepared.settings, async (live) => takeFormerPasswords(live, kept, report));
    console.log(`\n${statusPage(view, paintFor(process.stdout))}\n`);
  } finally {
    // also after a failure, because the start that resumes the deploy does not know which jobs were on
    for (const line of jobsLines(jobs, assignmentsOf({ PGRAFT_PREFIX: as, ...placeFromApp() }))) console.log(line);
  }
  console.log(
    `Cluster ${as} is ready after ${prettyMs(performance.now() - begun)}. Commands find it after: ${exportCommand({ ...prepared.variables, ...placeFromApp() })}\n` +
      `Connect with: psql "${commandOutput('url')}". ${commandName('destroy')} removes it${backupsLeft(prepared.settings)}.`,
  );
  return 0;
}

/** The prefix of a cluster, or the names of a database and its copy. @throws UserError */
function destination(): string | Names {
  const { as, database, into, owner } = command.opts<Options>();
  if (as !== undefined) return as;
  if (database === undefined || into === undefined)
    throw new UserError(
      `give --database <name> and --into <name> for one database, or --as <prefix> for a cluster; see ${commandName('restore', '--help')}`,
    );
  expectNames({ database, into, owner });
  return { database, into, owner };
}

async function restoreOneDatabase(
  settings: ClusterSettings,
  names: Names,
  moment: RecoveryTarget,
  begun: number,
): Promise<number> {
  const { from, allowPartial } = command.opts<Options>();
  expectRestorable(moment, Date.now());
  const { owner, tables, rows } = await changeCluster(
    'restore --database',
    commandName('restore', '--database'),
    async (live, { report, cancellation }) => {
      report.note(restoreAnnouncement(moment));
      return restoreDatabase(live, settings, { ...names, moment, from, allowPartial, report, end: cancellation.end });
    },
  );
  console.log(
    `Database ${shownName(names.into)} is ready after ${prettyMs(performance.now() - begun)} (tables: ${tables}, rows: ${rows}). ` +
      `Only ${shownName(owner)} and its members may connect. DROP DATABASE removes it.`,
  );
  return 0;
}

/** A destroy keeps backups, because the restored cluster may have become the one in use. */
function backupsLeft({ prefix, backup }: ClusterSettings): string {
  if (backup === undefined) return '';
  if (backup.s3 !== undefined) return `, but not its backups in bucket ${backup.s3.bucket}`;
  return `, and then docker volume rm ${backupsVolume(prefix)} its backups`;
}

async function restoreInPlace(settings: ClusterSettings, moment: RecoveryTarget, begun: number): Promise<number> {
  const { to, from, allowPartial, restorePoint } = command.opts<Options>();
  const as = settings.prefix;
  const progress = openProgress(process.stdout, process.stderr);
  const output = showLines(as, progress.print, progress.detail);
  const request = restoreRequest.parse({ to, archive: from, allowPartial, restorePoint });
  const view = await recoverFromDisaster(settings, { ...request, moment }, { progress, output }).finally(progress.end);
  console.log(`\n${statusPage(view, paintFor(process.stdout))}\n`);
  console.log(`Cluster ${as} is back after ${prettyMs(performance.now() - begun)}.`);
  return 0;
}
