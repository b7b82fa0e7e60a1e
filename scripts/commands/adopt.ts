/** npm run adopt: adopts a running cluster whose Terraform state is lost or belongs to another checkout. */
import { commandName, projectNoun } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { isAboutApp, namedPrefix } from '../app/find-cluster.js';
import { NotInAppError, withAppPlan, type AppPlan } from '../app/plan-app.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { onlyForOwnApp } from '../lib/own-stack.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { enter } from '../operations/entry/enter.js';
import { adopt } from '../app/standalone/adopt.js';
import { adoptFirstDeploy } from '../operations/deploy/adopt-first-deploy.js';
import { hasStandaloneServers } from '../operations/checks/stack-kind.js';
import { reviewText } from '../plan/markdown.js';
import { withoutSecrets } from '../plan/redact.js';
import { openDocker } from '../access/docker.js';

export const command = openCommand('adopt')
  .description(
    `Rebuild the Terraform state from a running cluster. Use this if the state is lost, is outdated, or is in another ${projectNoun}. No container and no data is changed.`,
  )
  .option('--stack <name>', 'add the cluster to this stack of your CDKTF app, if several stacks have a cluster')
  .addHelpText(
    'after',
    '\nIn your own app, first make sure that no other stack has the cluster. See docs/reference/commands.md.',
  );

export async function run(): Promise<number> {
  const { stack } = command.opts<{ readonly stack?: string }>();
  if (stack !== undefined && !isAboutApp(stack)) throw onlyForOwnApp('--stack');
  const named = stack === undefined ? namedPrefix() : undefined;
  if (!isAboutApp(stack) || (named !== undefined && (await hasStandaloneServers(named)))) return adoptStandalone();
  try {
    return await withAppPlan({ stack, purpose: 'adopt' }, showAdopted);
  } catch (error) {
    if (error instanceof NotInAppError) return adoptStandalone();
    throw error;
  }
}

function showAdopted({ stack, unreachable, isRepaired, reviews, secrets }: AppPlan): number {
  if (unreachable !== undefined) throw new UserError(`nothing was changed: ${unreachable}`);
  for (const review of reviews) console.log(`${withoutSecrets(reviewText(review), secrets)}\n`);
  if (!isRepaired)
    throw new UserError(
      `nothing was changed: there is nothing to take into the state of stack ${stack.name}; the review above says what ${commandName('deploy')} would do`,
    );
  console.log(`${commandName('deploy')} does what the review above says, and completes the state.`);
  return 0;
}

async function adoptStandalone(): Promise<number> {
  const settings = loadSettings(projectDirectory);
  const { prefix } = settings;
  const what = commandName('adopt');
  if (await adoptFirstDeploy(settings, what, openDocker())) {
    console.log(
      `The first deploy of cluster ${prefix} has not ended. ${commandName('start')} resumes it from here now.`,
    );
    return 0;
  }
  // a state that is made during another operator's deploy would have half of that
  const review = await enter('adopt', { prefix, what }, async () => adopt(settings, openDocker(), openReport()));
  console.log(`\n${reviewText(review)}\n`);
  console.log(`Cluster ${prefix} can be operated from this ${projectNoun} now.`);
  return 0;
}
