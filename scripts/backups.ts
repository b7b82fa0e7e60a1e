/** npm run backups: lists the backups and the time ranges that can be restored. */
import { relative } from 'node:path';
import { loadSettings } from '../cluster/load-settings.js';
import { archivesPath, readArchives } from './lib/archives.js';
import { openCommand } from './lib/command-line.js';
import { main } from './lib/command.js';
import { UserError } from './lib/errors.js';
import { projectDirectory } from './lib/paths.js';
import { backupServer, readBackupsOf } from './operations/make-backup.js';
import { backupLines, momentText } from './status/backup-lines.js';
import { readBackups, type Backup } from './status/backups.js';
import { sizeText } from './status/format.js';
import { withLive } from './status/open.js';
import { readExistingCluster } from './status/read.js';
import { primaryOf } from './status/view.js';

const command = openCommand('backups')
  .description('List the backups and the time ranges that can be restored.')
  .option('--json', 'print one JSON value')
  .parse();
const { json = false } = command.opts<{ json?: boolean }>();

const deadline = 10_000;

await main(async () => {
  const { prefix } = loadSettings(projectDirectory);
  return withLive({ prefix }, async (live) => {
    const view = await readExistingCluster(live, { askEntryPoint: false });
    const endpoint = primaryOf(view)?.endpoint;
    const { made, underWay } = await readBackupsOf(live, await backupServer(live));
    const known =
      endpoint === undefined || live.sql === undefined ? undefined : await readBackups(live.sql, endpoint, deadline);
    if (known === undefined)
      throw new UserError(
        `the primary of ${prefix} does not report the state of its archive; npm run status tells why`,
      );
    const backups = { ...known, made, underWay };
    if (json) {
      console.log(JSON.stringify(backups, undefined, 2));
      return 0;
    }
    const lines = made.map(backupLine);
    console.log([...lines, ...(lines.length === 0 ? [] : ['']), ...backupLines(view, backups)].join('\n'));
    const older = readArchives(prefix).filter(({ closed }) => closed === true);
    if (older.length > 0)
      console.log(`\nOlder archives, for npm run restore -- --from: ${older.map(({ name }) => name).join(', ')}`);
    console.log(`Their keys are in ${relative(process.cwd(), archivesPath(prefix))}: keep a copy of it elsewhere.`);
    return 0;
  });
});

function backupLine({ name, isFull, stop, size, stored, rehearsed }: Backup): string {
  const kind = isFull ? 'full' : 'what changed';
  const tried = rehearsed === undefined ? '' : ', restored in a rehearsal';
  return `${name.padEnd(33)}  ${momentText(stop)}  ${sizeText(size).padStart(10)}  ${kind}, ${sizeText(stored)} stored${tried}`;
}
