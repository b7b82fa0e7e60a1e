/**
 * Runs the tests of one tier, or of one nightly part.
 *
 * usage: run.ts quick|acceptance|<part> [arguments of vitest]
 *        run.ts --parts
 */
import { parseCLI } from 'vitest/node';
import { main } from '../../scripts/lib/command.js';
import { UserError } from '../../scripts/lib/errors.js';
import { depth } from '../support/depth.js';
import { seed } from '../support/seed.js';
import { runChild, variablesFor, vitestProgram } from './child.js';
import { acceptanceFiles, filesOf, nightly, quickFiles } from './tiers.js';

const [name = '', ...args] = process.argv.slice(2);

await main(async () => {
  if (name === '--parts') {
    console.log(Object.keys(nightly).join('\n'));
    return 0;
  }
  if (name === 'quick') return vitest(quickFiles());
  if (name === 'acceptance') return vitest(acceptanceFiles());
  const part = Object.hasOwn(nightly, name) ? nightly[name] : undefined;
  if (part === undefined) {
    throw new UserError(`there is no part "${name}"; there are ${Object.keys(nightly).join(', ')}`);
  }
  Object.assign(process.env, variablesFor(part.version, process.env));
  if (!('script' in part)) return vitest(filesOf(part));
  return (await runChild('npm', ['run', ...part.script[depth].split(' '), '--seed', String(seed)], process.env)).status;
});

/** Files or projects that the arguments name are run instead, whatever their tier. */
async function vitest(files: readonly string[]): Promise<number> {
  const { filter, options } = parseCLI(['vitest', 'run', ...args]);
  const named = filter.length > 0 || options.project !== undefined;
  const chosen = named ? [] : files.map((file) => `test/${file}`);
  return (await runChild(vitestProgram, ['run', ...chosen, ...args], process.env)).status;
}
