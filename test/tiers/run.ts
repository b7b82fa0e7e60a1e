/**
 * Runs the tests of one tier, or one row of suites/table.ts.
 *
 * usage: run.ts quick|gate|<row> [arguments of vitest]
 *        run.ts --list
 */
import { parseCLI } from 'vitest/node';
import { main } from '../../scripts/lib/command.js';
import { UserError } from '../../scripts/lib/errors.js';
import { depth } from '../support/depth.js';
import { seed } from '../support/seed.js';
import { runChild, variablesFor, vitestProgram } from './child.js';
import { matching } from './files.js';
import { nightly } from './suites/table.js';
import { gateFiles, quickFiles } from './tiers.js';

const [name = '', ...args] = process.argv.slice(2);

await main(async () => {
  const names = nightly.map((row) => row.name);
  if (name === '--list') {
    console.log(names.join('\n'));
    return 0;
  }
  if (name === 'quick') return vitest(quickFiles());
  if (name === 'gate') return vitest(gateFiles());
  const row = nightly.find((candidate) => candidate.name === name);
  if (row === undefined) throw new UserError(`there is no suite "${name}"; there are ${names.join(', ')}`);
  Object.assign(process.env, variablesFor(row.version, process.env));
  if ('tests' in row) return vitest(matching(row.tests));
  return (await runChild('npm', ['run', ...row.script[depth].split(' '), '--seed', String(seed)], process.env)).status;
});

/** Files or projects that the arguments name are run instead, whatever their tier. */
async function vitest(files: readonly string[]): Promise<number> {
  const { filter, options } = parseCLI(['vitest', 'run', ...args]);
  const named = filter.length > 0 || options.project !== undefined;
  const chosen = named ? [] : files.map((file) => `test/${file}`);
  return (await runChild(vitestProgram, ['run', ...chosen, ...args], process.env)).status;
}
