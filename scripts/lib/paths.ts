import {
  chmodSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { stateDirectory } from '../../cluster/state-path.js';
import { projectDirectory } from '../../setup/directories.mjs';

export { isInstalled, programDirectory, projectDirectory } from '../../setup/directories.mjs';

/** The cluster's own files on this machine (git-ignored). */
export function clusterDirectory(prefix: string): string {
  return resolve(projectDirectory, stateDirectory(prefix));
}

/** Write an owner-only file atomically and durably. Creates the directory, also owner-only, if it is missing. */
export function writePrivateFile(path: string, text: string): void {
  const directory = dirname(path);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  removeStaleTemporaries(path);
  const temporary = `${path}.${process.pid}.new`;
  try {
    writeFileSync(temporary, text, { mode: 0o600, flush: true });
    chmodSync(temporary, 0o600);
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  syncDirectory(directory);
}

/** Remove a file of writePrivateFile(), and any temporary file that a killed writer left. */
export function removePrivateFile(path: string): void {
  removeStaleTemporaries(path);
  rmSync(path, { force: true });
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

function syncDirectory(path: string): void {
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
