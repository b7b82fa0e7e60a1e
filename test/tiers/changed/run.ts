/**
 * Says what a change can break, or what a job of the workflow runs, and writes it for .ci/run as lines `check <name>`
 * and `test <file>`.
 *
 * usage: run.ts <file to write> --changed <base> [--dry-run]
 *        run.ts <file to write> --job <name> [--changed <base>] [--dry-run]
 *        run.ts <file to write> --list-jobs [--changed <base>]
 */
import { writeFileSync } from 'node:fs';
import { Command, Option } from 'commander';
import { main } from '../../../scripts/lib/command.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';
import { explain } from './explain.js';
import { changeSince, filesIn } from './git.js';
import { jobs, jobsFor, shareOf, wholeGate, withinGate, type Job, type Work } from './jobs.js';

const [planFile = '', ...args] = process.argv.slice(2);
const options = new Command('.ci/run')
  .option('--changed <base>', 'run what the change from this branch or commit to the working tree can break')
  .addOption(new Option('--job <name>', 'run only the share of this job of the workflow').choices(jobs))
  .addOption(new Option('--list-jobs', 'only print the jobs that have something to run').conflicts('job'))
  .option('--dry-run', 'only print the selection')
  .showHelpAfterError()
  .parse(args, { from: 'user' })
  .opts<{ changed?: string; job?: Job; listJobs?: boolean; dryRun?: boolean }>();

await main(async () => {
  const { changed: base, job, listJobs = false } = options;
  if (listJobs) console.log(jobsFor(await workOfJobs(base)).join('\n'));
  else if (job !== undefined) planJob(job, await workOfJobs(base));
  else if (base !== undefined) await planChange(base);
  return 0;
});

async function planChange(base: string): Promise<void> {
  const { paths, since } = await readChange(base);
  if (paths.length === 0) {
    console.log(`No file has changed ${since}, so nothing was checked.`);
    return;
  }
  const selection = await select(paths);
  console.log(`Changed ${since}:\n\n${explain(selection)}`);
  writePlan(selection);
}

/** It is never empty, since some checks run for every change. The reasons go to stderr, as stdout may be the list of jobs. */
async function workOfJobs(base: string | undefined): Promise<Work> {
  if (base === undefined) return wholeGate();
  const { paths, since } = await readChange(base);
  const selection = withinGate(await select(paths));
  console.error(`Changed ${since}:\n\n${explain(selection)}\n`);
  return selection;
}

function planJob(job: Job, work: Work): void {
  if (!jobsFor(work).includes(job)) {
    console.log(`The job ${job} has nothing to run for this change, so nothing was checked.`);
    return;
  }
  const share = shareOf(job, work);
  const lines = [...share.checks, ...share.tests.map((file) => `test/${file}`)].map((line) => `  ${line}`);
  console.log([`The job ${job} runs:`, ...lines].join('\n'));
  writePlan(share);
}

async function readChange(base: string) {
  const { mergeBase, paths } = await changeSince(base, projectDirectory);
  return { paths, since: `since ${base} (merge base ${mergeBase.slice(0, 8)})` };
}

async function select(paths: readonly string[]) {
  // it loads the TypeScript compiler, which a job of the whole gate does not need
  const { Selector } = await import('./select.js');
  return new Selector(projectDirectory, await filesIn(projectDirectory)).select(paths);
}

function writePlan(work: Work): void {
  if (options.dryRun === true) return;
  const checks = [...work.checks, ...preparations(work)].map((name) => `check ${name}\n`);
  writeFileSync(planFile, [...checks, ...work.tests.map((file) => `test test/${file}\n`)].join(''));
}

function preparations({ tests }: Work): string[] {
  const needed = {
    // unit tests need neither Docker nor Terraform
    setup: tests.some((file) => !file.startsWith('unit/')),
    'programs of the test hosts': tests.some((file) => /^(hosts|faults|cluster)\//.test(file)),
    'Maven and a JDK': tests.some((file) => file.startsWith('faults/consumers/')),
  };
  return Object.entries(needed).flatMap(([name, isNeeded]) => (isNeeded ? name : []));
}
