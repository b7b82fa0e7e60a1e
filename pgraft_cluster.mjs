#!/usr/bin/env node
/**
 * The command line: `npx pgraft-cluster <command>` (`npm run <command>` in a checkout), and `npx pgraft_cluster` with
 * the flags of the documented cluster script.
 *
 * It has no dependencies, because it runs before `npm ci`. It checks the arguments, sets up what is missing, and then
 * runs a file in scripts/. Setup prints to standard error, so that standard output matches the documented page.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readClusterFlags, usage } from './setup/cluster-flags.mjs';
import { commands } from './base/commands.mjs';
import { isInstalled, programDirectory, projectDirectory } from './base/directories.mjs';
import { fileProblem } from './base/file-problem.mjs';
import { withLock } from './base/lock.mjs';
import { ensurePackages } from './setup/packages.mjs';
import { SetupError } from './base/setup-error.mjs';
import { runSetup } from './base/subprocess.mjs';

const [first = ''] = process.argv.slice(2);
const setupLock = join(projectDirectory, '.pgraft', 'setup.lock');
const note = (/** @type {string} */ line) => console.error(line);

try {
  if (first === '' || first.startsWith('-')) await documented();
  else await command(first);
} catch (error) {
  const message = error instanceof SetupError ? error.message : fileProblem(error);
  if (message === undefined) throw error;
  console.error(`error: ${message}`);
  process.exitCode = 1;
}

/** @param {string} name */
async function command(name) {
  if (!Object.hasOwn(commands, name)) {
    const given = JSON.stringify(name.length <= 63 ? name : `${name.slice(0, 63)}…`);
    throw new SetupError(`there is no command ${given}`, `choose one of ${Object.keys(commands).join(', ')}`);
  }
  process.argv.splice(2, 1);
  // start.mjs checks its arguments before it sets anything up.
  if (name === 'start') return import('./start.mjs');
  // npm writes that file last
  const packages = join(programDirectory, 'node_modules', '.package-lock.json');
  if (!isInstalled && !existsSync(packages)) await installPackages();
  if (['plan', 'destroy', 'adopt', 'restore'].includes(name)) await renewProvider();
  return run(`scripts/${name}.ts`);
}

async function documented() {
  const call = readClusterFlags(process.argv.slice(2));
  if (call.action === 'help') {
    console.log(usage);
    return;
  }
  // a new cluster may need anything; the other commands only read or remove what is there
  if (call.action === 'init') {
    process.exitCode = runSetup(2);
    if (process.exitCode !== 0) return;
  } else if (!isInstalled) await installPackages();
  if (call.action === 'destroy') await renewProvider();
  /** @type {typeof import('./scripts/pgraft-cluster.ts')} */
  const script = await run('scripts/pgraft-cluster.ts');
  await script.run(call);
}

async function installPackages() {
  await withLock(setupLock, () => ensurePackages(programDirectory, note), note);
}

/** For the commands that run Terraform without setup, as right after an upgrade of the checkout. */
async function renewProvider() {
  const { ensureProvider, lacksProvider } = await import('./setup/provider.mjs');
  if (!lacksProvider(projectDirectory)) return;
  await withLock(setupLock, () => ensureProvider(projectDirectory, note), note);
}

/** Call only after the packages are installed. @param {string} file */
async function run(file) {
  const { load } = await import('./scripts/lib/load.mjs');
  return load(file);
}
