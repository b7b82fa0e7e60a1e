/**
 * Says what a change can break, and writes it for .ci/run as lines `check <name>` and `test <file>`.
 *
 * usage: run.ts <file to write> --changed <base> [--dry-run]
 */
import { writeFileSync } from 'node:fs';
import { Command } from 'commander';
import { main } from '../../../scripts/lib/command.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';
import { explain } from './explain.js';
import { changeSince, filesIn } from './git.js';
import { Selector, type Selection } from './select.js';

const [planFile = '', ...args] = process.argv.slice(2);
const { changed: base, dryRun = false } = new Command('.ci/run')
  .requiredOption('--changed <base>', 'run what the change from this branch or commit to the working tree can break')
  .option('--dry-run', 'only print the selection')
  .showHelpAfterError()
  .parse(args, { from: 'user' })
  .opts<{ changed: string; dryRun?: boolean }>();

await main(async () => {
  const { mergeBase, paths } = await changeSince(base, projectDirectory);
  const since = `since ${base} (merge base ${mergeBase.slice(0, 8)})`;
  if (paths.length === 0) {
    console.log(`No file has changed ${since}, so nothing was checked.`);
    return 0;
  }
  const selection = new Selector(projectDirectory, await filesIn(projectDirectory)).select(paths);
  console.log(`Changed ${since}:\n\n${explain(selection)}`);
  if (dryRun) return 0;
  const checks = [...selection.checks, ...preparations(selection)].map((name) => `check ${name}\n`);
  writeFileSync(planFile, [...checks, ...selection.tests.map((file) => `test test/${file}\n`)].join(''));
  return 0;
});

function preparations({ tests }: Selection): string[] {
  const needed = {
    // unit tests need neither Docker nor Terraform
    setup: tests.some((file) => !file.startsWith('unit/')),
    'programs of the test hosts': tests.some((file) => /^(hosts|faults|cluster)\//.test(file)),
    'Maven and a JDK': tests.some((file) => file.startsWith('faults/consumers/')),
  };
  return Object.entries(needed).flatMap(([name, isNeeded]) => (isNeeded ? name : []));
}
