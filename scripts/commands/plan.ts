/** npm run plan: reviews the next deploy. Exit status: 0 no change, 2 changes, 3 dangerous changes, 1 error. */
import { writeFileSync } from 'node:fs';
import { loadSettings } from '../../cluster/settings/load.js';
import { commandName } from '../../base/commands.mjs';
import { readTextFile } from '../../base/text-file.mjs';
import { isAboutApp } from '../app/find-cluster.js';
import { NotInAppError } from '../app/plan-app.js';
import { reviewStacks, type StackFailure } from '../app/review-stacks.js';
import { openCommand } from '../lib/command-line.js';
import { explain } from '../lib/command.js';
import { messageOf, UserError } from '../lib/errors.js';
import { onlyForOwnApp } from '../lib/own-stack.js';
import { projectDirectory, userPath } from '../lib/paths.js';
import { lineReport } from '../lib/report.js';
import { knownSecrets } from '../state/secrets.js';
import { planReview } from '../app/standalone/review.js';
import { reviewsOf } from '../operations/checks/plan-review.js';
import { catchUpForPlan } from '../app/standalone/catch-up.js';
import { openDocker } from '../access/docker.js';
import { errorMarkdown, reviewMarkdown, reviewsMarkdown, reviewText } from '../plan/markdown.js';
import { withoutCredentials, withoutSecrets } from '../plan/redact.js';
import { exitStatusOf, type Review } from '../plan/review.js';

interface Options {
  readonly json?: boolean;
  readonly markdown?: string;
  readonly from?: string;
  readonly stack?: string;
  readonly stateOnly?: boolean;
}

/** Characters of one stack's error in a comment, which must leave room for the reviews of the others. */
const longestError = 2_000;

export const command = openCommand('plan')
  .description(
    'Show what a deploy would do to the cluster: whether the data is kept, how long writes wait, and how many servers may fail. This review changes nothing.',
  )
  .option('--json', 'print the review as one JSON value')
  .option('--stack <name>', 'review only this stack of your CDKTF app, instead of all stacks that have a cluster')
  .option(
    '--state-only',
    'compare your CDKTF app only with the Terraform state, and contact no machine, as in a pull request; the verdict is then never Safe',
  )
  .option(
    '--from <file>',
    'review a Terraform plan that you have made; the file has the output of terraform show -json',
  )
  .option('--markdown <file>', 'also write the review to this file, as a comment for a pull request')
  .addHelpText(
    'after',
    `
If the cluster is stopped or out of reach, the review says what it could not check. See docs/reference/deploys.md#the-review.

Exit status: 0 no change, 2 changes, 3 Dangerous changes, 1 error.`,
  );

export async function run(): Promise<number> {
  const { from, stack } = command.opts<Options>();
  if (from !== undefined && stack !== undefined)
    command.error('error: --from and --stack exclude each other; give one of them');
  try {
    if (from !== undefined) return await reviewFile(from);
    return await (isAboutApp(stack) ? reviewApp().catch(reviewBesideApp) : reviewStandalone());
  } catch (error) {
    writeError(error);
    throw error;
  }
}

async function reviewStandalone(): Promise<number> {
  const { json = false, stack, stateOnly = false } = command.opts<Options>();
  if (stack !== undefined || stateOnly) throw onlyForOwnApp(stateOnly ? '--state-only' : '--stack');
  const settings = loadSettings(projectDirectory);
  const current = await catchUpForPlan(settings, { docker: openDocker(), report: lineReport(console.error) });
  const { review, raw } = await planReview(current.settings, current.lags);
  const secrets = knownSecrets(settings.prefix);
  writeComment(withoutSecrets(reviewMarkdown(review, raw), secrets));
  console.log(withoutSecrets(json ? JSON.stringify(review, undefined, 2) : reviewText(review), secrets));
  return exitStatusOf(review.level);
}

async function reviewApp(): Promise<number> {
  const { stack, stateOnly = false } = command.opts<Options>();
  const { reviewed, failed } = await reviewStacks({ stack, purpose: stateOnly ? 'state-only' : 'review' });
  const isOnly = reviewed.length + failed.length === 1;
  const reviews = reviewed.flatMap((one) =>
    one.reviews.map((review) => (isOnly ? review : { stack: one.stack.name, ...review })),
  );
  const status = printReviews(
    reviews,
    reviewed.flatMap(({ secrets }) => secrets),
    failed,
  );
  for (const { error } of failed) explain(error);
  // worse than Dangerous, which a pipeline may allow: nothing is known of that stack
  if (failed.length > 0) return 1;
  return reviewed.some(({ changesOthers }) => changesOthers) ? Math.max(status, exitStatusOf('careful')) : status;
}

/** `start` makes a standalone cluster of a name that the app does not have. */
async function reviewBesideApp(error: unknown): Promise<number> {
  if (!(error instanceof NotInAppError) || command.opts<Options>().stateOnly === true) throw error;
  const { prefix } = loadSettings(projectDirectory);
  console.error(
    `warning: this app has no cluster ${prefix}, so this reviews a standalone one, which ${commandName('start')} deploys`,
  );
  return reviewStandalone();
}

async function reviewFile(path: string): Promise<number> {
  const { stateOnly } = command.opts<Options>();
  const text = readTextFile(userPath(path));
  if (text === undefined)
    throw new UserError(
      `there is no file ${path}; write it from your saved plan with: terraform show -json tfplan > ${path}`,
    );
  const { reviews, secrets } = await reviewsOf(text, { stateOnly });
  return printReviews(reviews, secrets);
}

/** The worst verdict decides the exit status. */
function printReviews(
  reviews: readonly Review[],
  secrets: readonly string[],
  failed: readonly StackFailure[] = [],
): number {
  const { json = false, markdown } = command.opts<Options>();
  const errors = failed.flatMap((failure) => errorEntries(failure, secrets));
  const comments = errors.map(({ cluster, verdict }) =>
    errorMarkdown(cluster, verdict.slice(0, longestError)).trimEnd(),
  );
  if (markdown !== undefined) writeComment(withoutSecrets(reviewsMarkdown(reviews, comments), secrets));
  const output = json ? JSON.stringify([...reviews, ...errors], undefined, 2) : reviews.map(reviewText).join('\n\n');
  console.log(withoutSecrets(output, secrets));
  return Math.max(...reviews.map(({ level }) => exitStatusOf(level)));
}

/** One in place of each review that the stack would have had. */
function errorEntries({ stack, error }: StackFailure, secrets: readonly string[]) {
  const verdict = withoutCredentials(withoutSecrets(messageOf(error), secrets));
  const prefixes = stack.clusters.length === 0 ? [undefined] : stack.clusters.map(({ prefix }) => prefix);
  return prefixes.map((cluster) => ({ stack: stack.name, cluster, level: 'error', verdict }));
}

/** Writes the error to the outputs too, so that the comment of an earlier plan does not stay. */
function writeError(error: unknown): void {
  const { json = false, from } = command.opts<Options>();
  const cluster = from === undefined ? prefixInUse() : undefined;
  const secrets = cluster === undefined ? [] : knownSecrets(cluster);
  const message = withoutSecrets(messageOf(error), secrets);
  const lines = error instanceof UserError ? withoutSecrets(error.message, secrets) : message;
  // a mistake in the settings quotes their values
  writeComment(errorMarkdown(cluster, withoutCredentials(lines)));
  // with --from, programs get an array of reviews or nothing
  if (json && from === undefined)
    console.log(JSON.stringify({ cluster, level: 'error', verdict: message }, undefined, 2));
}

function writeComment(text: string): void {
  const { markdown } = command.opts<Options>();
  if (markdown !== undefined) writeFileSync(userPath(markdown), text);
}

/** The standalone cluster's prefix, even if the settings are invalid. */
function prefixInUse(): string | undefined {
  try {
    if (isAboutApp(command.opts<Options>().stack)) return undefined;
    return loadSettings(projectDirectory).prefix;
  } catch {
    return process.env['PGRAFT_PREFIX'] ?? 'pgraft';
  }
}
