/** npm run plan: reviews the next deploy. Exit status: 0 no change, 2 changes, 3 dangerous changes, 1 error. */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { loadSettings } from '../cluster/load-settings.js';
import { SettingsError } from '../cluster/settings.js';
import { readTextFile } from '../setup/text-file.mjs';
import { openCommand } from './lib/command-line.js';
import { main } from './lib/command.js';
import { UserError } from './lib/errors.js';
import { projectDirectory } from './lib/paths.js';
import { knownSecrets } from './lib/secrets.js';
import { planReview, reviewsOf } from './operations/plan-review.js';
import { errorMarkdown, reviewMarkdown, reviewText } from './plan/markdown.js';
import { withoutSecrets } from './plan/redact.js';
import { exitStatusOf } from './plan/review.js';

const command = openCommand('plan')
  .description("Show what cdktf deploy '*' would do to the cluster, and change nothing.")
  .option('--json', 'print one JSON value')
  .option('--from <file>', 'review the plan of a stack of your own: what terraform show -json has printed of it')
  .option('--markdown <file>', 'write a comment for a pull request to this file')
  .addHelpText(
    'after',
    '\nExit status: 0 no change, 2 changes, 3 dangerous changes, 1 error. It works while the cluster is stopped or out of reach,\n' +
      'and says what it then cannot know.',
  )
  .parse();
const { json = false, markdown, from } = command.opts<{ json?: boolean; markdown?: string; from?: string }>();

await main(async () => {
  // npm runs scripts in the project directory, but the path is relative to the user's directory
  const file = markdown === undefined ? undefined : resolve(process.env['INIT_CWD'] ?? '.', markdown);
  if (from !== undefined) return reviewFile(from, file);
  try {
    const settings = loadSettings(projectDirectory);
    const { review, raw } = await planReview(settings);
    const redact = redactorOf(settings.prefix);
    if (file !== undefined) writeFileSync(file, redact(reviewMarkdown(review, raw)));
    console.log(redact(json ? JSON.stringify(review, undefined, 2) : reviewText(review)));
    return exitStatusOf(review.level);
  } catch (error) {
    if (!(error instanceof UserError) && !(error instanceof SettingsError)) throw error;
    writeError(error);
    throw error;
  }

  /** Writes the error to the outputs too, so that the comment of an earlier plan does not stay. */
  function writeError(error: Error): void {
    const cluster = prefixInUse();
    const message = redactorOf(cluster)(error.message);
    if (file !== undefined) writeFileSync(file, errorMarkdown(cluster, message));
    if (json) console.log(JSON.stringify({ cluster, level: 'error', verdict: message }, undefined, 2));
  }
});

/** The worst verdict decides the exit status. */
async function reviewFile(path: string, comment: string | undefined): Promise<number> {
  const text = readTextFile(resolve(process.env['INIT_CWD'] ?? '.', path));
  if (text === undefined) throw new UserError(`there is no file ${path}; write terraform show -json tfplan > ${path}`);
  const reviews = await reviewsOf(text);
  const redact = redactorOf(...reviews.map(({ cluster }) => cluster));
  if (comment !== undefined)
    writeFileSync(comment, redact(reviews.map((review) => reviewMarkdown(review, '')).join('\n\n')));
  console.log(redact(json ? JSON.stringify(reviews, undefined, 2) : reviews.map(reviewText).join('\n\n')));
  return Math.max(...reviews.map(({ level }) => exitStatusOf(level)));
}

/** The cluster's prefix, even if the settings are invalid. */
function prefixInUse(): string {
  try {
    return loadSettings(projectDirectory).prefix;
  } catch {
    return process.env['PGRAFT_PREFIX'] ?? 'pgraft';
  }
}

/** @returns a function that redacts the secrets of these clusters */
function redactorOf(...prefixes: string[]): (text: string) => string {
  const secrets = prefixes.flatMap(knownSecrets);
  return (text) => withoutSecrets(text, secrets);
}
