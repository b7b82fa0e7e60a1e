/** npm run deploy: plans, reviews, and deploys unless that is Dangerous. Exit status: 0 deployed, 3 Dangerous, 1 error. */
import { isDeepStrictEqual } from 'node:util';
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import { openDocker } from '../access/docker.js';
import { applyPlan } from '../app/apply-plan.js';
import { logOnTerminal, type DeployLog } from '../app/deploy-log.js';
import { deploy } from '../app/deploy.js';
import { isAboutApp } from '../app/find-cluster.js';
import { prepareApp, reviewAppPlan, type AppPlan } from '../app/plan-app.js';
import { withoutClusterResources } from '../app/quiet-lines.js';
import { openCommand } from '../lib/command-line.js';
import { UserError } from '../lib/errors.js';
import { onlyForOwnApp } from '../lib/own-stack.js';
import { projectDirectory } from '../lib/paths.js';
import { openReport } from '../lib/report.js';
import { quote } from '../lib/shell.js';
import { terminalLines } from '../lib/terminal-text.js';
import { knownSecrets } from '../state/secrets.js';
import { startCluster, type PlannedChange } from '../app/standalone/start.js';
import { showLines } from '../operations/deploy/deploy-lines.js';
import { refuseOwnStack } from '../operations/checks/stack-kind.js';
import { whyStop } from '../plan/gate.js';
import { besideOthers } from '../plan/limits.js';
import { reviewText } from '../plan/markdown.js';
import { withoutCredentials, withoutSecrets } from '../plan/redact.js';
import type { Review } from '../plan/review.js';
import { paintFor } from '../status/format.js';
import { statusPage } from '../status/status-page.js';
import { removeGoneRules } from '../app/remove-gone-rules.js';
import { renewCertificates } from '../app/renew-certificates.js';
import { renewHeartbeats } from '../app/renew-heartbeats.js';

interface Options {
  readonly allowDangerous?: boolean;
  readonly stack?: string;
  readonly verbose?: boolean;
}

export const command = openCommand('deploy')
  .description(
    'Create or change the cluster so that it matches your code. The command prints a review of the change, and then ' +
      'deploys without asking, unless the review calls the change Dangerous.',
  )
  .option('--allow-dangerous', 'deploy even if the change is Dangerous, which means that it loses data or the majority')
  .option('--stack <name>', 'deploy this stack of your CDKTF app, if several stacks have a cluster')
  .option('--verbose', "show all of Terraform's output")
  .addHelpText(
    'after',
    `
On a terminal, Terraform's routine output goes to a log file in .pgraft/.

Exit status: 0 deployed, 3 not deployed because the change is Dangerous, 1 error.`,
  );

/** The review has ended the command. */
class StoppedError extends UserError {
  constructor(
    message: string,
    readonly status: number,
  ) {
    super(message);
  }
}

export async function run(): Promise<number> {
  const { stack } = command.opts<Options>();
  try {
    if (isAboutApp(stack)) await deployApp(stack);
    else if (stack === undefined) await deployStandalone();
    else throw onlyForOwnApp('--stack');
    return 0;
  } catch (error) {
    if (!(error instanceof StoppedError)) throw error;
    console.error(`error: ${terminalLines(error.message)}`);
    return error.status;
  }
}

async function deployApp(stack: string | undefined): Promise<void> {
  await deploy({
    prepare: async () => prepareApp(stack),
    approve: async (plan) => approveApp(await reviewAppPlan(plan)),
    apply: async ({ plan, log }) => applyPlan(plan, log),
    async finish({ plan }) {
      await renewCertificates(plan.stack.clusters);
      await renewHeartbeats(plan.json);
      await removeGoneRules(plan.stack.clusters);
    },
  });
}

/** @returns the plan, and the log that has its text @throws StoppedError */
function approveApp(plan: AppPlan): { plan: AppPlan; log: DeployLog | undefined } {
  const { stack, text, own, secrets, unreachable } = plan;
  const reviews = plan.reviews.map((review) => besideOthers(review, plan.others));
  const log = command.opts<Options>().verbose === true ? undefined : logOnTerminal(text, secrets, stack.clusters);
  try {
    showAndCheck(
      reviews,
      secrets,
      withoutCredentials(log ? withoutClusterResources(text, own) : text),
      adoptAdvice(plan),
    );
    if (unreachable !== undefined) throw new UserError(`nothing was deployed: ${unreachable}`);
  } catch (error) {
    if (log) console.log(log.whereabouts());
    throw error;
  }
  return { plan, log };
}

function adoptAdvice({ stack, unproven }: AppPlan): string {
  if (unproven.length === 0) return '';
  return (
    `\nOnly if no other stack has cluster ${unproven.join(', ')}, take it into the state of this one, and deploy again:\n` +
    `  ${commandName('adopt', '--stack', quote(stack.name))}`
  );
}

/** As start, with a review in place of its question. */
async function deployStandalone(): Promise<void> {
  const settings = loadSettings(projectDirectory);
  await refuseOwnStack(settings.prefix, 'deploy', openDocker());
  const report = openReport();
  const confirm = async (change: PlannedChange) => {
    showAndCheck([await change.review()], knownSecrets(settings.prefix));
    // main.ts has read them later than this process, so the plan may have an edit that the review does not know
    if (!isDeepStrictEqual(loadSettings(projectDirectory), change.settings))
      throw new UserError('nothing was deployed: the settings were edited during the review; run this again');
  };
  const note = report.note.bind(report);
  const output = command.opts<Options>().verbose === true ? console.log : showLines(settings.prefix, note);
  const view = await startCluster(settings, { report, confirm, isReviewed: true, output });
  console.log(`\n${statusPage(view, paintFor(process.stdout))}`);
}

/** @param raw Terraform's own plan, which may have hundreds of lines @throws StoppedError */
function showAndCheck(reviews: readonly Review[], secrets: readonly string[], raw?: string, advice = ''): void {
  for (const text of [...reviews.map(reviewText), raw ?? []].flat()) console.log(`${withoutSecrets(text, secrets)}\n`);
  const stop = whyStop(reviews, command.opts<Options>().allowDangerous === true);
  if (stop !== undefined) throw new StoppedError(`${stop.message}${advice}`, stop.status);
}
