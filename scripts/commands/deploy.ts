/** npm run deploy: plans, reviews, and deploys unless that is Dangerous. Exit status: 0 deployed, 3 Dangerous, 1 error. */
import { isDeepStrictEqual } from 'node:util';
import { commandName } from '../../base/commands.mjs';
import { loadSettings } from '../../cluster/settings/load.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { openDocker } from '../access/docker.js';
import { isAboutApp } from '../app/find-cluster.js';
import { withAppPlan, type AppPlan } from '../app/plan-app.js';
import { openCommand } from '../lib/command-line.js';
import { InterruptedError, UserError } from '../lib/errors.js';
import { runToCompletion } from '../lib/interruption.js';
import { onlyForOwnApp } from '../lib/own-stack.js';
import { projectDirectory } from '../lib/paths.js';
import { hasColours } from '../lib/progress.js';
import { openReport } from '../lib/report.js';
import { quote } from '../lib/shell.js';
import { terminalLines } from '../lib/terminal-text.js';
import { knownSecrets } from '../state/secrets.js';
import { planReview } from '../operations/checks/plan-review.js';
import { startCluster } from '../operations/deploy/start.js';
import { handOverLogins } from '../operations/deploy/hand-over-logins.js';
import { showLines } from '../operations/deploy/deploy-lines.js';
import { refuseOwnStack } from '../operations/checks/stack-kind.js';
import { whyStop } from '../plan/gate.js';
import { besideOthers } from '../plan/limits.js';
import { reviewText } from '../plan/markdown.js';
import { withoutCredentials, withoutSecrets } from '../plan/redact.js';
import type { Review } from '../plan/review.js';
import { paintFor } from '../status/format.js';
import { statusPage } from '../status/status-page.js';
import { renewCertificates } from '../app/renew-certificates.js';
import { renewHeartbeats } from '../app/renew-heartbeats.js';

interface Options {
  readonly allowDangerous?: boolean;
  readonly stack?: string;
}

export const command = openCommand('deploy')
  .description('Plan, review, and deploy unless the review says Dangerous. It asks for no confirmation.')
  .option('--allow-dangerous', 'deploy a Dangerous plan too')
  .option('--stack <name>', 'the stack of your own app, if several have a cluster')
  .addHelpText('after', '\nExit status: 0 deployed, 3 stopped at Dangerous, 1 error.');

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
    if (isAboutApp(stack)) await withAppPlan({ stack, purpose: 'deploy' }, deployApp);
    else if (stack === undefined) await deployStandalone();
    else throw onlyForOwnApp('--stack');
    return 0;
  } catch (error) {
    if (!(error instanceof StoppedError)) throw error;
    console.error(`error: ${terminalLines(error.message)}`);
    return error.status;
  }
}

async function deployApp(plan: AppPlan): Promise<void> {
  const { stack, terraform, env, file, secrets, unreachable } = plan;
  const reviews = plan.reviews.map((review) => besideOthers(review, plan.others));
  showAndCheck(reviews, secrets, withoutCredentials(plan.text), adoptAdvice(plan));
  if (unreachable !== undefined) throw new UserError(`nothing was deployed: ${unreachable}`);
  // Terraform refuses the saved plan if the state has changed since
  const args = ['apply', '-input=false', ...(hasColours(process.stdout.isTTY, env) ? [] : ['-no-color']), file];
  const { status, interruptedBy } = await runToCompletion(
    { program: terraform, args, cwd: stack.directory, env, terraform },
    console.error,
  );
  if (status === 0) {
    await renewCertificates(stack.clusters);
    return renewHeartbeats(plan.json);
  }
  if (interruptedBy !== undefined)
    throw new InterruptedError(interruptedBy, 'interrupted: what was made so far stays; the next deploy resumes');
  throw new UserError(`${terraform} apply of stack ${stack.name} failed; see the error above`);
}

function adoptAdvice({ stack, unproven }: AppPlan): string {
  if (unproven.length === 0) return '';
  return (
    `\nOnly if no other stack has cluster ${unproven.join(', ')}, take it into the state of this one, and deploy again:\n` +
    `  ${commandName('adopt', '--stack', quote(stack.name))}`
  );
}

/**
 * As start, with a review in place of its question. Terraform plans again, from the same state, since the operation
 * lock is held from the review to the end, and from the same settings.
 */
async function deployStandalone(): Promise<void> {
  const settings = loadSettings(projectDirectory);
  await refuseOwnStack(settings.prefix, 'deploy', openDocker());
  const report = openReport();
  const confirm = async (current: ClusterSettings) => {
    const reviewed = loadSettings(projectDirectory);
    showAndCheck([(await planReview(current)).review], knownSecrets(settings.prefix));
    if (!isDeepStrictEqual(loadSettings(projectDirectory), reviewed))
      throw new UserError('nothing was deployed: the settings were edited during the review; run this again');
    handOverLogins(settings.prefix);
  };
  const output = showLines(settings.prefix, report.note.bind(report));
  const view = await startCluster(settings, { report, confirm, output });
  console.log(`\n${statusPage(view, paintFor(process.stdout))}`);
}

/** @param raw Terraform's own plan, which may have hundreds of lines @throws StoppedError */
function showAndCheck(reviews: readonly Review[], secrets: readonly string[], raw?: string, advice = ''): void {
  for (const text of [...reviews.map(reviewText), raw ?? []].flat()) console.log(`${withoutSecrets(text, secrets)}\n`);
  const stop = whyStop(reviews, command.opts<Options>().allowDangerous === true);
  if (stop !== undefined) throw new StoppedError(`${stop.message}${advice}`, stop.status);
}
