/** npm run status: shows the servers, the leader and the lag. Exit status: 0 healthy, 1 unhealthy, 2 no cluster. */
import { loadSettings } from '../../cluster/settings/load.js';
import { openEngines } from '../access/engines.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';

interface Options {
  readonly json?: boolean;
  readonly watch?: boolean;
  readonly short?: boolean;
}

export const command = openCommand('status')
  .description('Show whether the cluster is healthy, what its problems are, and what each server is doing.')
  .option('--short', 'show only the verdict, the problems and a table with a row for each server')
  .option('--json', 'print the full status as one JSON value')
  .option('-w, --watch', 'refresh the status every second, until you press Ctrl-C')
  .addHelpText('after', '\nExit status: 0 healthy, 1 not healthy, 2 no cluster.');

export async function run(): Promise<number> {
  const { json = false, watch = false, short = false } = command.opts<Options>();
  if (json && watch) command.error('error: --json and --watch exclude each other; give one of them');
  if (json && short) command.error('error: --json and --short exclude each other; give one of them');
  const settings = loadSettings(projectDirectory);
  // The SSH logins go on while the rest of the program loads. The reading reports one that has failed.
  for (const engine of openEngines().engines) engine.open().catch(() => undefined);
  const { printStatus, watchStatus } = await import('../status/show-status.js');
  return watch ? watchStatus(settings, { short }) : printStatus(settings, { json, short });
}
