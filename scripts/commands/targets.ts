/** npm run targets: prints what Prometheus has to scrape. */
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { answeringObjects, openDocker } from '../access/docker.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { creatingCommand } from '../lib/own-stack.js';
import { projectDirectory } from '../lib/paths.js';
import { prometheusTargets } from '../status/prometheus-targets.js';

export const command = openCommand('targets')
  .description(
    "Print the addresses from which Prometheus collects this cluster's metrics, as a file for its file_sd_configs.",
  )
  .option(
    '--container',
    "print the addresses for a Prometheus that runs in a container on the cluster's Docker network",
  )
  .addHelpText(
    'after',
    `\nRun the command again after you add or remove a server. See docs/guide/monitoring.md.\n\nExample: ${commandName('targets')}`,
  );

export async function run(): Promise<number> {
  const { container = false } = command.opts<{ container?: boolean }>();
  const { prefix } = loadSettings(projectDirectory);
  const objects = await answeringObjects(prefix, openDocker());
  if (objects.containers.length === 0)
    throw new UserError(`there is no cluster ${prefix}; ${creatingCommand(prefix)} makes one`);
  const { groups, omissions } = prometheusTargets(prefix, objects, container);
  // every alert about availability needs them
  if (!groups.some(({ labels }) => labels['job'] === 'pgraft')) throw new UserError(omissions.join('; '));
  for (const omission of omissions) console.error(`warning: ${omission}`);
  console.log(JSON.stringify(groups, undefined, 2));
  return 0;
}
