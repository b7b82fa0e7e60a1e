/**
 * One change of the cluster at a time from this checkout: what takes a server out of service, moves leadership or deploys. Somebody else's
 * is for the servers themselves to refuse.
 */
import { existsSync, mkdirSync, readlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { lockInfoPath, statePath } from '../../cluster/state-path.js';
import { claimLock, holderOf, isAlive, ownerOf, readLock, withLockOrFail } from '../../setup/lock.mjs';
import { UserError } from './errors.js';
import { clusterDirectory, projectDirectory } from './paths.js';
import { describeProcess, runningTerraform, type Describe, type ProcessFacts } from './processes.mjs';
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

export interface LockPlace {
  /** Where stacks are synthesized to, absolute. */
  readonly outdir: string;
  /** @default - the cluster's own directory */
  readonly directory?: string;
  readonly describe?: Describe;
  readonly from?: number;
  /** Every terraform process, and where it works. @default - those of this machine */
  readonly terraform?: () => readonly WorkingProcess[];
}

interface WorkingProcess {
  readonly pid: number;
  /** Undefined where that cannot be known. */
  readonly directory: string | undefined;
}

const changing = ['deploy', 'apply', 'destroy'];

/**
 * Take the lock when the cdktf above changes the cluster. One that only looks is let through, unless it would write where the stacks of
 * a running deploy are.
 *
 * @returns the change that this begins; undefined where npm start or destroy (which has the lock) goes on with one
 * @throws UserError naming what is under way; nothing was synthesized then
 */
export function claimDeploy(prefix: string, place: LockPlace): 'deploy' | 'destroy' | undefined {
  const { outdir, directory = clusterDirectory(prefix), describe = describeProcess, from = process.pid } = place;
  const above = ancestors(describe, from);
  const cdktf = above.find((facts) => actionOf(facts) !== undefined);
  const path = join(directory, 'operation.lock');
  const held = readLock(path);
  // npm start, or npm run destroy, has it and has called this cdktf
  if (held !== undefined && isAlive(held) && above.some(({ pid }) => pid === held.pid)) return undefined;
  const action = cdktf && actionOf(cdktf);
  if (cdktf === undefined || action === undefined || !changing.includes(action)) {
    if (held !== undefined && isAlive(held) && held.outdir === outdir) throw underWay(prefix, held);
    return undefined;
  }
  if (held !== undefined && isAlive(held)) throw underWay(prefix, held);
  // a cdktf that was killed leaves its terraform, which finishes what it has begun
  const left = (place.terraform ?? workingTerraform)().find((one) => one.directory?.startsWith(`${outdir}/`) === true);
  if (left !== undefined) throw underWay(prefix, { pid: left.pid, what: 'terraform, of a deploy that was killed,' });
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const other = claimLock(path, { ...ownerOf(cdktf.pid), what: `cdktf ${action}`, outdir });
  if (other !== undefined) throw underWay(prefix, other);
  return action === 'destroy' ? 'destroy' : 'deploy';
}

/** Every terraform process of this machine, and where it works. */
export function workingTerraform(): WorkingProcess[] {
  return runningTerraform().map(({ pid }) => ({ pid, directory: directoryOf(pid) }));
}

/** One that works, or may work, in the checkout at `root`. */
export function terraformWithin(
  root: string,
  working: readonly WorkingProcess[] = workingTerraform(),
): WorkingProcess | undefined {
  return working.find(({ directory }) => directory === undefined || directory.startsWith(root));
}

function directoryOf(pid: number): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    return undefined;
  }
}

/** What is thrown at whoever comes while `owner` changes the cluster. */
export function underWay(
  prefix: string,
  { pid, what = 'another command' }: { readonly pid: number; readonly what?: string },
): UserError {
  return new UserError(
    `"${what}" is under way on cluster ${prefix} (process ${pid}): nothing was changed; run this again when that has ended`,
  );
}

function ancestors(describe: Describe, from: number): ProcessFacts[] {
  const found: ProcessFacts[] = [];
  for (let facts = describe(from); facts !== undefined && facts.pid > 1; facts = describe(facts.parent)) {
    found.push(facts);
  }
  return found;
}

/** Such as `deploy`; undefined for what is no cdktf command line. */
export function actionOf({ command }: ProcessFacts): string | undefined {
  const program = command.slice(0, 3).findIndex((part) => ['cdktf', 'cdktf.js'].includes(basename(part)));
  if (program === -1) return undefined;
  return command.slice(program + 1).find((part) => !part.startsWith('-'));
}
