#!/usr/bin/env node
/**
 * The launcher: `npx pgraft-cluster <command>` (`npm run <command>` in a checkout), and `npx pgraft_cluster` with the
 * flags of the documented cluster script.
 *
 * It has no dependencies, because it runs before `npm ci`. It sets up what the command needs, and then runs
 * scripts/cli.ts. Arguments that would cause a long setup in vain are refused first.
 */
import { spawnSync } from 'node:child_process';
import os from 'node:os';
import { join } from 'node:path';
import { expectCommand } from './base/commands.mjs';
import { isInstalled, programDirectory, projectDirectory } from './base/directories.mjs';
import { withLock } from './base/lock.mjs';
import { hasOwnApp } from './base/own-app.mjs';
import { programVersion } from './base/version.mjs';
import { readClusterFlags, usage, withHelpAsFlag } from './scripts/lib/cluster-flags.mjs';
import { launch, reportingMistakes } from './scripts/lib/launch.mjs';
import { readStartFlags, startUsage } from './scripts/lib/start-flags.mjs';

const args = withHelpAsFlag(process.argv.slice(2));
// scripts/cli.ts reads them from there
process.argv.splice(2, Infinity, ...args);
const [first = ''] = args;
const setupLock = join(projectDirectory, '.pgraft', 'setup.lock');
const note = (/** @type {string} */ line) => console.error(line);

await reportingMistakes(async () => {
  const isReady = first === '' || first.startsWith('-') ? await prepareForFlags() : await prepareFor(first);
  if (isReady) await launch('cli', 'cli');
});

/** @param {string} command @returns {Promise<boolean>} whether to run it */
async function prepareFor(command) {
  expectCommand(command);
  if (command === 'start') return prepareForStart();
  // a user's own app brings its providers, and any other argument is a mistake or asks for help
  const deploys =
    command === 'deploy' && args.slice(1).every((arg) => ['--allow-dangerous', '--verbose'].includes(arg));
  if (deploys && !hasOwnApp(projectDirectory)) return runSetup(1);
  if (!isInstalled) await installPackages();
  const asksForHelp = args.includes('--help') || args.includes('-h');
  if (!asksForHelp && ['plan', 'deploy', 'destroy', 'adopt', 'restore'].includes(command)) await renewProvider();
  return true;
}

/** A cluster of a user's own app is repaired without Terraform. The command sets up by itself for another one there. */
function prepareForStart() {
  if (readStartFlags(args.slice(1)) === 'help') return help(startUsage);
  return hasOwnApp(projectDirectory) || runSetup(1);
}

async function prepareForFlags() {
  const { action } = readClusterFlags(args);
  if (action === 'help') return help(usage);
  if (action === 'version') return help(programVersion());
  // A new cluster may need anything. Setup prints to standard error, so that standard output matches the documented page.
  if (action === 'init') return runSetup(2);
  if (!isInstalled) await installPackages();
  if (action === 'destroy') await renewProvider();
  return true;
}

/** @param {string} text */
function help(text) {
  console.log(text);
  return false;
}

async function installPackages() {
  const { ensureDependencies } = await import('./setup/packages.mjs');
  await ensureDependencies(note);
}

/** For the commands that run Terraform without setup, as right after an upgrade of the checkout. */
async function renewProvider() {
  const { ensureProvider, lacksProvider } = await import('./setup/provider.mjs');
  if (!lacksProvider(projectDirectory)) return;
  await withLock(setupLock, () => ensureProvider(projectDirectory, note), note);
}

/**
 * Run setup.mjs as a child process and wait for it.
 *
 * @param {1 | 2} output where setup prints: standard output or standard error
 * @returns {boolean} whether it succeeded; its exit status becomes that of this process
 */
function runSetup(output) {
  // The child handles Ctrl-C and cleans up. This process must survive to wait for it.
  const stay = () => undefined;
  process.on('SIGINT', stay);
  try {
    const program = join(programDirectory, 'setup.mjs');
    const { status, signal } = spawnSync(process.execPath, [program], { stdio: ['ignore', output, 2] });
    process.exitCode = signal === null ? (status ?? 1) : 128 + os.constants.signals[signal];
    return process.exitCode === 0;
  } finally {
    process.off('SIGINT', stay);
  }
}
