/** npm run destroy: removes the cluster and all its resources, including the data. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { listed } from '../preflight/guards.js';
import { projectDirectory } from '../lib/paths.js';
import { openProgress } from '../lib/progress.js';
import { ask } from '../lib/question.js';
import { destroyCluster } from '../app/standalone/destroy.js';
import type { RemovedObject } from '../operations/shared/labelled-objects.js';

interface Options {
  readonly yes?: boolean;
  readonly autoApprove?: boolean;
}

export const command = openCommand('destroy')
  .description('Remove a standalone cluster: its containers, its network, and its volumes with all data.')
  .option('-y, --yes', 'do not ask for confirmation')
  .option('--auto-approve', 'the same as --yes')
  .addHelpText(
    'after',
    `
A standalone cluster is one that you run without a CDKTF app. This command never removes a cluster of your own stack.
Use cdktf destroy or terraform destroy for that.`,
  );

export async function run(): Promise<number> {
  const begin = performance.now();
  const settings = loadSettings(projectDirectory);
  const { prefix } = settings;
  const progress = openProgress(process.stdout, process.stderr);
  const removed = await destroyCluster(settings, {
    async confirmed(found) {
      const may = await confirmed(prefix, found);
      if (may) progress.working(`Removing cluster ${prefix}`);
      return may;
    },
    progress,
  }).finally(() => {
    progress.end();
  });
  if (removed === undefined) {
    console.log('nothing was removed');
    return 1;
  }
  console.log(removed.length === 0 ? 'there was nothing to remove' : `removed: ${listed(removed)}`);
  console.log(`Done in ${prettyMs(performance.now() - begin)}.`);
  return 0;
}

async function confirmed(prefix: string, found: readonly RemovedObject[]): Promise<boolean> {
  const { yes = false, autoApprove = false } = command.opts<Options>();
  if (yes || autoApprove) return true;
  if (!process.stdin.isTTY)
    throw new UserError(
      `this removes all data; without a terminal, confirm it with: ${commandName('destroy', '--yes')}`,
    );
  console.log(
    `This removes cluster ${prefix} with all its data: ${found.length === 0 ? 'nothing found' : listed(found)}`,
  );
  const question = `Type the name of the cluster (${prefix}) to go on: `;
  return (await ask(question, { output: process.stdout, interrupted: 'nothing was removed' })) === prefix;
}
