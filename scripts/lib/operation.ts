/**
 * One change of the cluster at a time from this checkout: what takes a server out of service, moves leadership or deploys. Somebody else's
 * is for the servers themselves to refuse.
 */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { lockInfoPath, statePath } from '../../cluster/state-path.js';
import { holderOf, withLockOrFail } from '../../setup/lock.mjs';
import { terraformWithin, underWay, type workingTerraform } from './deploy-lock.js';
import { UserError } from './errors.js';
import { clusterDirectory, projectDirectory } from './paths.js';
import { openRollingUpdateLock } from './rolling-update-lock.js';

/**
 * Do `work`, if nothing else is under way.
 *
 * @param what the command, as whoever comes meanwhile is told it
 * @throws UserError naming what is under way; nothing was changed then
 */
export async function withOperation<T>(
  prefix: string,
  what: string,
  work: () => Promise<T>,
  directory = clusterDirectory(prefix),
): Promise<T> {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return withLockOrFail(lockPath(directory), what, work, (owner) => underWay(prefix, owner));
}

/** For whoever looks before anything is created. @throws UserError naming what is under way */
export function refuseDuringOperation(prefix: string, directory = clusterDirectory(prefix)): void {
  const owner = holderOf(lockPath(directory));
  if (owner !== undefined) throw underWay(prefix, owner);
}

/** For a cluster in a stack of somebody's own, whose deploys take no lock of ours. @throws UserError while one has a server out of service */
export function refuseDuringRollingUpdate(prefix: string): void {
  const lock = openRollingUpdateLock(prefix).holder();
  if (lock !== undefined)
    throw underWay(prefix, { pid: lock.pid, what: `a deploy, in which ${lock.container} ${lock.what}` });
}

function lockPath(directory: string): string {
  return join(directory, 'operation.lock');
}

/** @throws UserError while Terraform, started by whomever, changes the cluster of this checkout */
export function refuseDuringDeploy(
  prefix: string,
  root = projectDirectory,
  terraform?: ReturnType<typeof workingTerraform>,
): void {
  const running = terraformWithin(root, terraform);
  const lock = lockInfoPath(statePath(root, prefix));
  // one that was killed leaves the file
  if (!existsSync(lock) || running === undefined) return;
  throw new UserError(
    `Terraform changes cluster ${prefix} (process ${running.pid}): nothing was changed; run this again when that has ended ` +
      `(if that is another Terraform, remove ${lock})`,
  );
}
