/** Installs the npm packages of the lock file. */
import { accessSync, constants, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isInstalled, programDirectory } from '../base/directories.mjs';
import { withLock } from '../base/lock.mjs';
import { SetupError } from '../base/setup-error.mjs';
import { run, tail } from '../base/subprocess.mjs';

/** @param {string} root @param {(line: string) => void} note */
export async function ensurePackages(root, note) {
  if (isInstalled) return 'installed with pgraft-cluster';
  const wanted = readLock(join(root, 'package-lock.json'));
  if (wanted === undefined) {
    throw new SetupError('package-lock.json is missing', 'check the project out again');
  }
  const reason = staleReason(wanted, readLock(join(root, 'node_modules', '.package-lock.json')));
  if (reason === undefined) return 'up to date';
  note(`npm ci, since ${reason}`);
  // No package needs its script, and our own `prepare` would generate types that no command needs.
  await run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], {
    cwd: root,
    seconds: 900,
    fix: 'see that the npm registry of this machine works (`npm ping`), then run this again',
    excerpt: npmErrors,
  });
  return 'installed with npm ci';
}

/**
 * Install the packages of a checkout only if its commands lack one, as after a pull. Other differences wait for setup:
 * npm ci needs the registry, and `status` must work without it.
 *
 * @param {(line: string) => void} note
 */
export async function ensureDependencies(note) {
  const root = programDirectory;
  const reason = missingDependency(root);
  if (reason === undefined) return;
  try {
    accessSync(root, constants.W_OK);
  } catch {
    // the command may not need that package
    note(`warning: ${reason}, and this user cannot write to ${root}; its owner has to run npm ci there`);
    return;
  }
  await withLock(join(root, '.pgraft', 'setup.lock'), () => ensurePackages(root, note), note);
}

/** @param {string} root @returns {string | undefined} */
function missingDependency(root) {
  // npm writes that file last
  const installed = readLock(join(root, 'node_modules', '.package-lock.json'));
  if (installed === undefined) return 'nothing is installed yet';
  const { dependencies = {} } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const name = Object.keys(dependencies).find(
    (each) => installed[`node_modules/${each}`]?.version !== dependencies[each],
  );
  return name && `${name} ${dependencies[name]} is not installed`;
}

/** npm prints the error first and its usage afterwards. @param {string} output */
function npmErrors(output) {
  const errors = output
    .split('\n')
    .filter((line) => line.startsWith('npm error ') && line.length > 'npm error '.length);
  return errors.slice(0, 8).join('\n') || tail(output);
}

/**
 * @typedef {Record<string, { version?: string, resolved?: string, integrity?: string, optional?: boolean, devOptional?: boolean }>} Packages
 */

/** @param {string} file @returns {Packages | undefined} */
function readLock(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8')).packages;
  } catch {
    return undefined; // missing, or half written by an interrupted npm
  }
}

/**
 * Why node_modules is not what the lock file says, or undefined when it is.
 *
 * @param {Packages} wanted of package-lock.json
 * @param {Packages | undefined} installed of node_modules/.package-lock.json
 */
export function staleReason(wanted, installed) {
  if (installed === undefined) return 'nothing is installed yet';
  for (const [path, entry] of Object.entries(wanted)) {
    const found = installed[path];
    // the root is only in package-lock.json; optional packages are of other platforms
    if (path === '' || (found === undefined && (entry.optional || entry.devOptional))) continue;
    if (found === undefined) return `${path} is missing`;
    if (found.version !== entry.version || found.integrity !== entry.integrity) {
      return `${path} is ${found.version}, not ${entry.version}`;
    }
  }
  const extra = Object.keys(installed).find((path) => !(path in wanted));
  return extra === undefined ? undefined : `${extra} is no longer needed`;
}
