/** The program and project directories, which are the same in a checkout. Loaded before any package is installed. */
import { existsSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Where the program is: its sources, images/server/ and provider/. Nothing is ever written there. */
export const programDirectory = fileURLToPath(new URL('..', import.meta.url));

/** Whether the program is a copy of the package, which comes built. A checkout builds itself, also through a link. */
export const isPackaged = programDirectory.split(sep).includes('node_modules');

/** Whether the program serves the working directory, and not itself as a checkout does. */
export const isInstalled = isPackaged || hasPackage(process.cwd());

/** Where the user's files are: cdktf.json, .env, and .pgraft with the state and the secrets of each cluster. */
export const projectDirectory = isInstalled ? join(process.cwd(), sep) : programDirectory;

/**
 * Whether Node would find the package from `directory`. Node resolves a link to a checkout, as `npm link` makes one, so
 * the program's own path does not show that it was installed.
 *
 * @param {string} directory
 * @returns {boolean}
 */
function hasPackage(directory) {
  if (join(directory, sep) === programDirectory) return false;
  if (existsSync(join(directory, 'node_modules', 'pgraft-cluster'))) return true;
  return dirname(directory) !== directory && hasPackage(dirname(directory));
}
