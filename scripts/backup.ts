/** npm run backup: makes a backup now, or rehearses a restore. */
import prettyMs from 'pretty-ms';
import { loadSettings } from '../cluster/load-settings.js';
import { withCancellation } from './lib/cancellation.js';
import { openCommand } from './lib/command-line.js';
import { main } from './lib/command.js';
import { projectDirectory } from './lib/paths.js';
import { openReport } from './lib/report.js';
import { makeBackup } from './operations/make-backup.js';
import { rehearse } from './operations/rehearse.js';
import { sizeText } from './status/format.js';
import { withLive } from './status/open.js';

const command = openCommand('backup')
  .description('Make a backup now, in addition to the scheduled ones.')
  .option('--full', 'make a full backup instead of an incremental one')
  .option('--rehearse', 'only restore the newest backup into a temporary container and check it')
  .addHelpText('after', '\nThe primary makes it and keeps serving. Backups must be enabled: see docs/backups.md.')
  .parse();
const { full = false, rehearse: only = false } = command.opts<{ full?: boolean; rehearse?: boolean }>();

await main(async () => {
  const settings = loadSettings(projectDirectory);
  const report = openReport();
  return withCancellation(async ({ end }) =>
    withLive(settings, async (live) => {
      if (only) {
        const { backup, bytes, took, lastCommit } = await rehearse(live, settings, { report, end });
        const newest = lastCommit === '' ? '' : `, last commit ${lastCommit}`;
        console.log(`Backup ${backup} can be restored: ${sizeText(bytes)} in ${prettyMs(took)}${newest}.`);
        return 0;
      }
      const { name, size, stored, start, stop } = await makeBackup(live, { full, report, end });
      console.log(
        `Backup ${name} is made: ${sizeText(size)} in ${prettyMs(stop - start)}, of which ${sizeText(stored)} were stored.`,
      );
      return 0;
    }),
  );
});
