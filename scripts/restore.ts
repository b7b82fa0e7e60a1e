/** npm run restore: creates a new cluster from a backup, next to the source cluster. */
import prettyMs from 'pretty-ms';
import { loadSettings } from '../cluster/load-settings.js';
import { withCancellation } from './lib/cancellation.js';
import { openCommand } from './lib/command-line.js';
import { main } from './lib/command.js';
import { projectDirectory } from './lib/paths.js';
import { parseRecoveryTarget, parseRestorePoint, recoveryTargetText } from './lib/recovery-target.js';
import { openReport } from './lib/report.js';
import { bringUp } from './operations/bring-up.js';
import { finishedIn } from './operations/deploy-lines.js';
import { exportCommand, prepareRestore } from './operations/restore.js';
import { paintFor, sizeText } from './status/format.js';
import { withLive } from './status/open.js';
import { statusPage } from './status/status-page.js';

const command = openCommand('restore')
  .description('Make a new cluster from a backup. The source cluster is not changed.')
  .requiredOption(
    '--to <moment>',
    'latest, a time (2026-12-21 18:00:00, 10 minutes ago), the name of a backup, or that of a restore point',
  )
  .requiredOption('--as <prefix>', 'name of the new cluster')
  .option('--from <archive>', 'an older archive, as npm run backups names it')
  .option('--allow-partial', 'if WAL is missing or damaged, restore what precedes it instead of failing')
  .option('--restore-point', '--to names a restore point, even if it looks like a time')
  .addHelpText(
    'after',
    `
A time without a zone is local time. The new cluster gets passwords, ports and an archive of its own; its
subscriptions are disabled. Commands find it by the variable PGRAFT_PREFIX.

Example: npm run restore -- --to "2026-12-21 17:59:30" --as before-the-drop`,
  )
  .parse();
const { to, as, from, allowPartial, restorePoint } = command.opts<{
  to: string;
  as: string;
  from?: string;
  allowPartial?: boolean;
  restorePoint?: boolean;
}>();

await main(async () => {
  const begun = performance.now();
  const moment = restorePoint ? parseRestorePoint(to) : parseRecoveryTarget(to);
  const settings = loadSettings(projectDirectory);
  const report = openReport();
  report.note(`restores to ${recoveryTargetText(moment)}`);
  // validate the new prefix before contacting any server
  loadSettings(projectDirectory, { ...process.env, PGRAFT_PREFIX: as });
  const prepared = await withCancellation(async ({ end }) =>
    withLive(settings, async (live) => prepareRestore(live, settings, { moment, as, from, allowPartial, report, end })),
  );
  const { bytes, lastCommit } = prepared.restored;
  report.note(`${sizeText(bytes)} restored${lastCommit === '' ? '' : `; the last commit in it is of ${lastCommit}`}`);
  const output = (line: string) => {
    const finished = finishedIn(line, as);
    if (finished !== undefined) report.note(finished);
  };
  const view = await bringUp(prepared.settings, { report, output });
  console.log(`\n${statusPage(view, paintFor(process.stdout))}\n`);
  console.log(
    `Cluster ${as} is ready after ${prettyMs(performance.now() - begun)}. Commands find it after: ${exportCommand(prepared.variables)}\n` +
      'Connect with: psql "$(npm run -s url)". npm run destroy removes it.',
  );
  return 0;
});
