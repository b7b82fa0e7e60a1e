/** npm run status: shows the servers, the leader and the lag. Exit status: 0 healthy, 1 unhealthy, 2 no cluster. */
import { loadSettings } from '../../cluster/settings/load.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';
import { printStatus, watchStatus } from '../status/show-status.js';

export const command = openCommand('status')
  .description('Show containers, PostgreSQL, Raft, replication and health.')
  .option('--json', 'print one JSON value')
  .option('-w, --watch', 'keep showing it until Ctrl-C')
  .addHelpText('after', '\nExit status: 0 healthy, 1 not healthy, 2 no cluster.');

export async function run(): Promise<number> {
  const { json = false, watch = false } = command.opts<{ json?: boolean; watch?: boolean }>();
  if (json && watch) command.error('error: --json and --watch exclude each other; give one of them');
  const settings = loadSettings(projectDirectory);
  return watch ? watchStatus(settings) : printStatus(settings, { json });
}
