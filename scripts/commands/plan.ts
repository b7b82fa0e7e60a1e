/** npm run plan: reviews the next deploy. Exit status: 0 no change, 2 changes, 3 dangerous changes, 1 error. */
import { existsSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { isOwnApp, loadSettings } from '../../cluster/settings/load.js';
import { statePath } from '../../cluster/state-path.js';
import { readTextFile } from '../../base/text-file.mjs';
import { openCommand } from '../lib/command-line.js';
import { messageOf, UserError } from '../lib/errors.js';
import { projectDirectory } from '../lib/paths.js';
import { lineReport } from '../lib/report.js';
import { knownSecrets } from '../lib/secrets.js';
import { planReview, reviewsOf } from '../operations/checks/plan-review.js';
import { catchUpForPlan } from '../operations/recovery/catch-up.js';
import { openDocker } from '../access/docker.js';
import { errorMarkdown, reviewMarkdown, reviewsMarkdown, reviewText } from '../plan/markdown.js';
import { withoutCredentials, withoutSecrets } from '../plan/redact.js';
import { exitStatusOf } from '../plan/review.js';

interface Options {
  readonly json?: boolean;
  readonly markdown?: string;
  readonly from?: string;
}

export const command = openCommand('plan')
  .description("Show what cdktf deploy '*' would do to the cluster, and change nothing.")
  .option('--json', 'print one JSON value')
  .option('--from <file>', 'review the plan of a stack of your own: what terraform show -json has printed of it')
  .option('--markdown <file>', 'write a comment for a pull request to this file')
  .addHelpText(
    'after',
    '\nExit status: 0 no change, 2 changes, 3 dangerous changes, 1 error. It works while the cluster is stopped or out of reach,\n' +
      'and says what it then cannot know.',
  );

export async function run(): Promise<number> {
  const { from } = command.opts<Options>();
  try {
    return from === undefined ? await reviewStandalone() : await reviewFile(from);
  } catch (error) {
    writeError(error);
    throw error;
  }
}

async function reviewStandalone(): Promise<number> {
  const { json = false } = command.opts<Options>();
  const settings = loadSettings(projectDirectory);
  // such a project may also have a standalone cluster, which its state shows
  if (isOwnApp(projectDirectory) && !existsSync(statePath(projectDirectory, settings.prefix))) {
    throw new UserError(
      'this project has a CDKTF app of its own, whose plan only Terraform can make. Run npx cdktf synth; in cdktf.out/stacks/<stack> ' +
        'run terraform init && terraform plan -out=tfplan && terraform show -json tfplan > plan.json; then, here, ' +
        'npx pgraft-cluster plan --from cdktf.out/stacks/<stack>/plan.json',
    );
  }
  const current = await catchUpForPlan(settings, { docker: openDocker(), report: lineReport(console.error) });
  const { review, raw } = await planReview(current);
  const secrets = knownSecrets(settings.prefix);
  writeComment(withoutSecrets(reviewMarkdown(review, raw), secrets));
  console.log(withoutSecrets(json ? JSON.stringify(review, undefined, 2) : reviewText(review), secrets));
  return exitStatusOf(review.level);
}

/** The worst verdict decides the exit status. */
async function reviewFile(path: string): Promise<number> {
  const { json = false, markdown } = command.opts<Options>();
  const text = readTextFile(userPath(path));
  if (text === undefined) throw new UserError(`there is no file ${path}; write terraform show -json tfplan > ${path}`);
  const { reviews, secrets } = await reviewsOf(text);
  if (markdown !== undefined) writeComment(withoutSecrets(reviewsMarkdown(reviews), secrets));
  const output = json ? JSON.stringify(reviews, undefined, 2) : reviews.map(reviewText).join('\n\n');
  console.log(withoutSecrets(output, secrets));
  return Math.max(...reviews.map(({ level }) => exitStatusOf(level)));
}

/** Writes the error to the outputs too, so that the comment of an earlier plan does not stay. */
function writeError(error: unknown): void {
  const { json = false, from } = command.opts<Options>();
  const cluster = from === undefined ? prefixInUse() : undefined;
  const message = withoutSecrets(messageOf(error), cluster === undefined ? [] : knownSecrets(cluster));
  // a mistake in the settings quotes their values
  writeComment(errorMarkdown(cluster, withoutCredentials(message)));
  // with --from, programs get an array of reviews or nothing
  if (json && from === undefined)
    console.log(JSON.stringify({ cluster, level: 'error', verdict: message }, undefined, 2));
}

function writeComment(text: string): void {
  const { markdown } = command.opts<Options>();
  if (markdown !== undefined) writeFileSync(userPath(markdown), text);
}

/** npm runs scripts in the project directory, but a path is relative to the user's directory. */
function userPath(path: string): string {
  return resolve(process.env['INIT_CWD'] ?? '.', path);
}

/** The cluster's prefix, even if the settings are invalid. */
function prefixInUse(): string {
  try {
    return loadSettings(projectDirectory).prefix;
  } catch {
    return process.env['PGRAFT_PREFIX'] ?? 'pgraft';
  }
}
