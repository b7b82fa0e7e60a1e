/** The program of .ci/suites. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Argument, Command } from 'commander';
import { main } from '../../../scripts/lib/command.js';
import { projectDirectory } from '../../../scripts/lib/paths.js';
import { Checkout } from './checkout.js';
import { Results } from './results.js';
import { resume } from './resume.js';
import { tableOf, tallyOf } from './summary.js';
import { suites } from './table.js';
import { testSuite } from './test-suite.js';

const names = suites.map(({ name }) => name);
const command = new Command('.ci/suites')
  .description('Runs the release suites that have not passed on this commit.')
  .addArgument(new Argument('[suite...]', 'all if none is named').choices(names))
  .option('--list', 'only print the names of the suites')
  .option('--dry-run', 'only print the results so far')
  .parse();
const { list = false, dryRun = false } = command.opts<{ list?: boolean; dryRun?: boolean }>();
const chosen = suites.filter(({ name }) => command.args.length === 0 || command.args.includes(name));

await main(async () => {
  if (list) {
    console.log(names.join('\n'));
    return 0;
  }
  const checkout = await Checkout.open(projectDirectory);
  const results = new Results(join(projectDirectory, '.pgraft', 'suites'));
  if (!dryRun) await resume(chosen, { checkout, results, test: testSuite, now: Date.now, print: console.log });
  console.log(`\n${tableOf(suites, checkout.commit, results.all())}`);
  if (dryRun) return 0;
  const { passed, failed } = tallyOf(chosen, checkout.commit, results.all());
  // for the last line, which .ci/checks.sh prints
  const tally = process.env['PGRAFT_TEST_TALLY'];
  if (tally) writeFileSync(tally, `${passed} ${failed}\n`);
  return failed === 0 ? 0 : 1;
});
