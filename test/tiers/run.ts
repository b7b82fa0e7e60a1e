/**
 * Runs the tests of one tier, or of one nightly part.
 *
 * usage: run.ts quick|acceptance|<part> [arguments of vitest]
 *        run.ts --parts
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { parseCLI } from 'vitest/node';
import { main, waitForExit } from '../../scripts/lib/command.js';
import { UserError } from '../../scripts/lib/errors.js';
import { projectDirectory } from '../../scripts/lib/paths.js';
import { depth } from '../support/depth.js';
import { seed } from '../support/seed.js';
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
  if (part.version !== undefined) {
    process.env['PGRAFT_TEST_POSTGRES'] = String(part.version);
    process.env['PGRAFT_TEST_PACKAGES'] ??= 'forky';
  }
  if (!('script' in part)) return vitest(filesOf(part));
  return run('npm', ['run', ...part.script[depth].split(' '), '--seed', String(seed)]);
});

/** Files or projects that the arguments name are run instead, whatever their tier. */
async function vitest(files: readonly string[]): Promise<number> {
  const { filter, options } = parseCLI(['vitest', 'run', ...args]);
  const named = filter.length > 0 || options.project !== undefined;
  const chosen = named ? [] : files.map((file) => `test/${file}`);
  return run(join(projectDirectory, 'node_modules', '.bin', 'vitest'), ['run', ...chosen, ...args]);
}

async function run(program: string, args: readonly string[]): Promise<number> {
  const child = spawn(program, args, { cwd: projectDirectory, stdio: 'inherit' });
  // the child removes its clusters, so outlive it
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
  return waitForExit(child);
}
