/** npm run adopt: adopts a running cluster whose Terraform state is lost or belongs to another checkout. */
import { commandName, projectNoun } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { openCommand } from '../lib/command-line.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { enter } from '../operations/entry/enter.js';
import { adopt } from '../operations/adoption/adopt.js';
import { reviewText } from '../plan/markdown.js';
import { openDocker } from '../access/docker.js';

export const command = openCommand('adopt').description(
  `Adopt a running cluster into this ${projectNoun} when its Terraform state was lost, is old or is in another ${projectNoun}. Nothing in Docker is changed.`,
);

export async function run(): Promise<number> {
  const settings = loadSettings(projectDirectory);
  const { prefix } = settings;
  const what = commandName('adopt');
  // a state that is made during another operator's deploy would have half of that
  const review = await enter('adopt', { prefix, what }, async () => adopt(settings, openDocker(), openReport()));
  console.log(`\n${reviewText(review)}\n`);
  console.log(`Cluster ${prefix} can be operated from this ${projectNoun} now.`);
  return 0;
}
