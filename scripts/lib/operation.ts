/**
 * The operation lock: a checkout runs one deploy, switchover or other change of a cluster at a time. Other checkouts
 * are kept out by the lock on the machines (scripts/operations/machines/lock.ts), which needs an image.
 */
import { existsSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { lockInfoPath, statePath } from '../../cluster/state-path.js';
import { claimLock, holderOf, ownerOf, withLockOrFail } from '../../base/lock.mjs';
import { orUndefined, UserError } from './errors.js';
import { clusterDirectory, makePrivateDirectory, projectDirectory } from './paths.js';
import { actionOf, ancestors, runningTerraform, type Describe } from './processes.mjs';
import { openRollingUpdateLock } from './rolling-update-lock.js';

/**
 * Run `work` under the lock.
 *
 * @param what the command's name, shown to commands that find the lock taken
 * @throws UserError naming the running operation; nothing was changed
 */
export async function withOperation<T>(
  prefix: string,
  what: string,
  work: () => Promise<T>,
  directory = clusterDirectory(prefix),
): Promise<T> {
  makePrivateDirectory(directory);
  return withLockOrFail(lockPath(directory), what, work, (owner) => underWay(prefix, owner));
}

/** Check the lock without creating any file. @throws UserError naming the running operation */
export function refuseDuringOperation(prefix: string, directory = clusterDirectory(prefix)): void {
  const owner = holderOf(lockPath(directory));
  if (owner !== undefined) throw underWay(prefix, owner);
}

/**
 * Deploys of a user's own stack do not take the operation lock, but their hooks take the rolling-update lock.
 *
 * @throws UserError while a deploy has a server out of service
 */
export function refuseDuringRollingUpdate(prefix: string): void {
  const lock = openRollingUpdateLock(prefix).holder();
  if (lock !== undefined)
    throw underWay(prefix, { pid: lock.pid, what: `a deploy, in which ${lock.container} ${lock.what}` });
}

function lockPath(directory: string): string {
  return join(directory, 'operation.lock');
}

/** @throws UserError while Terraform changes this checkout's cluster, however it was started */
export function refuseDuringDeploy(
  prefix: string,
  root = projectDirectory,
  terraform?: readonly WorkingProcess[],
): void {
  const running = terraformWithin(root, terraform);
  const lock = lockInfoPath(statePath(root, prefix));
  // a killed Terraform leaves its lock file behind
  if (!existsSync(lock) || running === undefined) return;
  throw new UserError(
    `Terraform is changing cluster ${prefix} (process ${running.pid}): nothing was changed; run this again when that has ended ` +
      `(if that process works on something else, remove ${lock})`,
  );
}

export interface LockPlace {
  /** The absolute directory that stacks are synthesized to. */
  readonly outdir: string;
  /** @default - the cluster's own directory */
  readonly directory?: string;
  readonly describe?: Describe;
  readonly from?: number;
  /** Lists terraform processes and their working directories. @default - those of this machine */
  readonly terraform?: () => readonly WorkingProcess[];
}

interface WorkingProcess {
  readonly pid: number;
  /** Undefined when it cannot be read. */
  readonly directory: string | undefined;
}

const changing = ['deploy', 'apply', 'destroy'];

/**
 * Take the lock on behalf of the parent cdktf process, if that deploys or destroys. main.ts is the first thing that
 * cdktf runs, so the lock covers synthesis too. It expires when cdktf exits.
 *
 * A read-only cdktf command needs no lock, but is refused if it would overwrite the stacks of a running deploy.
 *
 * @returns the action that begins; undefined if it is read-only, or if npm start or destroy already holds the lock
 * @throws UserError naming the running operation, before anything is synthesized
 */
export function claimDeploy(prefix: string, place: LockPlace): 'deploy' | 'destroy' | undefined {
  const { outdir, directory = clusterDirectory(prefix), describe, from } = place;
  const above = ancestors(describe, from);
  const cdktf = above.find((facts) => actionOf(facts) !== undefined);
  const path = lockPath(directory);
  const held = holderOf(path);
  // the holder is npm start or npm run destroy, which started this process
  if (held !== undefined && above.some(({ pid }) => pid === held.pid)) return undefined;
  const action = cdktf && actionOf(cdktf);
  if (cdktf === undefined || action === undefined || !changing.includes(action)) {
    if (held?.outdir === outdir) throw underWay(prefix, held);
    return undefined;
  }
  if (held !== undefined) throw underWay(prefix, held);
  // a killed cdktf leaves its terraform running
  const left = (place.terraform ?? workingTerraform)().find((one) => one.directory?.startsWith(`${outdir}/`) === true);
  if (left !== undefined) throw underWay(prefix, { pid: left.pid, what: 'terraform, of a deploy that was killed,' });
  makePrivateDirectory(directory);
  const other = claimLock(path, { ...ownerOf(cdktf.pid), what: `cdktf ${action}`, outdir });
  if (other !== undefined) throw underWay(prefix, other);
  return action === 'destroy' ? 'destroy' : 'deploy';
}

/** All terraform processes of this machine, with their working directories. */
function workingTerraform(): WorkingProcess[] {
  return runningTerraform().map(({ pid }) => ({ pid, directory: directoryOf(pid) }));
}

/** A terraform process whose working directory is in the checkout at `root`, or unknown. */
export function terraformWithin(
  root: string,
  working: readonly WorkingProcess[] = workingTerraform(),
): WorkingProcess | undefined {
  return working.find(({ directory }) => directory === undefined || directory.startsWith(root));
}

function directoryOf(pid: number): string | undefined {
  return orUndefined(() => readlinkSync(`/proc/${pid}/cwd`));
}

/** The error for a command that finds another operation running. */
export function underWay(
  prefix: string,
  { pid, what = 'another command' }: { readonly pid: number; readonly what?: string },
): UserError {
  return new UserError(
    `"${what}" is under way on cluster ${prefix} (process ${pid}): nothing was changed; run this again when that has ended`,
  );
}
