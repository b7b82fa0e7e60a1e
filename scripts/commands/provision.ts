/** npm run provision: prepares the machines of `hosts` for a deploy. */
import { commandName } from '../../base/commands.mjs';
import { machinesOf } from '../../cluster/hosts.js';
import { loadSettings } from '../../cluster/settings/load.js';
import { clusterInApp, findCluster, isAboutApp } from '../app/find-cluster.js';
import { openCommand } from '../lib/command-line.js';
import { outliveOutput } from '../lib/command.js';
import { UserError } from '../lib/errors.js';
import { onlyForOwnApp } from '../lib/own-stack.js';
import { projectDirectory } from '../lib/paths.js';
import { ask } from '../lib/question.js';
import { chosenDisks } from '../operations/provision/disk-choice.js';
import { provision } from '../operations/provision/provision.js';

interface Options {
  readonly disk?: readonly string[];
  readonly stack?: string;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
}

export const command = openCommand('provision')
  .description(
    'Prepare the machines of the setting hosts: install Docker and the firewall, and give the SSH user access to Docker.',
  )
  .option(
    '--disk <device>',
    "format this empty disk on each machine, and keep Docker's data on it; <id>=<device> is for one machine, and can be repeated",
    (value: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), value],
  )
  .option('--stack <name>', 'take the cluster of this stack of your CDKTF app, if several stacks have a cluster')
  .option('--yes', 'do not ask')
  .option('--dry-run', 'only show what would be done')
  .addHelpText(
    'after',
    `
The machines need Debian or Ubuntu with systemd, and the SSH user must be root or have sudo without a password.
The command shows what it will do on each machine, and asks first. If it is interrupted, run it again.
Where Docker has to stop under a running server, the machines take turns, as with maintain.

Example: ${commandName('provision', '--disk', '/dev/sdb')}`,
  );

export async function run(): Promise<number> {
  const { disk = [], stack, yes = false, dryRun = false } = command.opts<Options>();
  if (stack !== undefined && !isAboutApp(stack)) throw onlyForOwnApp('--stack');
  await findCluster(stack);
  const loaded = loadSettings(projectDirectory);
  // the machines are those that all other commands reach
  const settings = { ...((await clusterInApp())?.settings ?? loaded), hosts: loaded.hosts };
  const machines = machinesOf(settings);
  if (machines === undefined) {
    throw new UserError(
      `nothing was changed: cluster ${settings.prefix} has no hosts, so there is no machine to prepare; see docs/guide/production.md for a cluster on machines`,
    );
  }
  const confirm = async (unchanged: string) => {
    if (yes) return;
    if (!process.stdin.isTTY)
      throw new UserError(`${unchanged}: there is no terminal to ask you; add --yes to agree to these steps`);
    const answer = await ask('Take these steps? [y/N] ', { output: process.stderr, interrupted: unchanged });
    if (!/^y(es)?$/i.test(answer)) throw new UserError(unchanged);
  };
  outliveOutput();
  await provision({ settings, machines, disks: chosenDisks(disk, machines), isDryRun: dryRun, confirm });
  return 0;
}
