import { existsSync, readdirSync, rmSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { stateDirectory } from '../../cluster/state-path.js';
import { projectDirectory } from '../../base/directories.mjs';
import { makeDirectory, replaceFile, syncPath } from '../../base/durable.mjs';

export { isInstalled, programDirectory, projectDirectory } from '../../base/directories.mjs';

/** The cluster's own files on this machine (git-ignored). */
export function clusterDirectory(prefix: string): string {
  return resolve(projectDirectory, stateDirectory(prefix));
}

/** npm runs scripts in the project directory, but a path is relative to the user's directory. */
export function userPath(path: string): string {
  return resolve(process.env['INIT_CWD'] ?? '.', path);
}

/** Write an owner-only file atomically and durably. Creates the directory, also owner-only, if it is missing. */
export function writePrivateFile(path: string, text: string): void {
  makePrivateDirectory(dirname(path));
  removeStaleTemporaries(path);
  replaceFile(path, text, 0o600);
}

/** Create an owner-only directory durably, if it is missing. */
export function makePrivateDirectory(path: string): void {
  makeDirectory(path, 0o700);
}

/** Remove a file of writePrivateFile(), and any temporary file that a killed writer left. */
export function removePrivateFile(path: string): void {
  removeStaleTemporaries(path);
  if (!existsSync(path)) return;
  rmSync(path, { force: true });
  syncPath(dirname(path));
}

/** Remove the temporary files of writers that have exited. */
function removeStaleTemporaries(path: string): void {
  const directory = dirname(path);
  if (!existsSync(directory)) return;
  const prefix = `${basename(path)}.`;
  for (const name of readdirSync(directory)) {
    const pid = name.startsWith(prefix) ? /^(\d+)\.new$/.exec(name.slice(prefix.length))?.[1] : undefined;
    if (pid !== undefined && !isRunning(Number(pid))) rmSync(join(directory, name), { force: true });
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'EPERM';
  }
}
