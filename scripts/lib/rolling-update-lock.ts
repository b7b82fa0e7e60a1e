/**
 * The rolling-update lock: only its holder may take a server out of service (safety.md S6).
 *
 * Terraform runs the hooks of all servers in parallel. A Roll hook takes the lock and exits, Terraform replaces the
 * container, and that server's Check hook releases the lock. The lock outlives both hooks, so its owner is the
 * Terraform process; a later run takes it over if that process is dead. A hook that fails records the failure in the
 * lock, which stops all waiting hooks.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { claimLock, isAlive, ownerOf, readLock } from '../../base/lock.mjs';
import { clusterDirectory, makePrivateDirectory, writePrivateFile } from './paths.js';
import { terraformOfRun } from './processes.mjs';

/** A process, identified by its id, its start time and the machine's boot. */
interface Owner {
  readonly pid: number;
  readonly started: string;
  readonly boot?: string;
}

/** The content of the lock file. */
export interface LockHolder extends Owner {
  /** The server that is out of service, or about to be. */
  readonly node: number;
  readonly container: string;
  /** The current step, such as "is replaced". */
  readonly what: string;
  /** When the lock should be released, in milliseconds since 1970. */
  readonly until: number;
  /** The error message, if the step failed. */
  readonly failed?: string;
}

export interface RollingUpdateLock {
  /** Take the lock for `limit` milliseconds. Returns undefined on success, otherwise the current holder. */
  take(step: Pick<LockHolder, 'node' | 'container' | 'what'>, limit: number): LockHolder | undefined;
  /** The current holder, if its process is alive. */
  holder(): LockHolder | undefined;
  /** Record progress or a failure. Does nothing unless `node` holds the lock. */
  update(node: number, changes: Partial<Pick<LockHolder, 'what' | 'failed'>> & { readonly limit?: number }): void;
  /** Does nothing unless `node` holds the lock. */
  release(node: number): void;
}

/** The Terraform process that runs this hook, or the hook itself when it is run by hand. */
export function ownerOfRun(): Owner {
  return ownerOf(terraformOfRun()?.pid ?? process.pid);
}

export function openRollingUpdateLock(
  prefix: string,
  owner: Owner = ownerOfRun(),
  directory = clusterDirectory(prefix),
): RollingUpdateLock {
  const path = join(directory, 'turn.json');
  makePrivateDirectory(directory);
  const read = () => readLock(path) as LockHolder | undefined;
  return {
    take(step, limit) {
      return claimLock<LockHolder>(path, { ...owner, ...step, until: Date.now() + limit });
    },
    holder() {
      const holder = read();
      return isAlive(holder) ? holder : undefined;
    },
    update(node, { limit, ...changes }) {
      const holder = read();
      if (holder?.node !== node) return;
      const until = limit === undefined ? holder.until : Date.now() + limit;
      writePrivateFile(path, JSON.stringify({ ...holder, ...changes, until }));
    },
    release(node) {
      if (read()?.node === node) rmSync(path, { force: true });
    },
  };
}

/** Milliseconds by which a release may be late. */
const gracePeriod = 30_000;

/** Why `holder` will not release the lock; undefined while it still may. */
export function whyStuck(holder: LockHolder, now: number): string | undefined {
  const { container, what, failed, until } = holder;
  if (failed !== undefined) return `${container} ${what} and that failed: ${failed}`;
  if (now <= until + gracePeriod) return undefined;
  return `${container} ${what} and is overdue: it should have released the rolling-update lock by ${new Date(until).toISOString()}`;
}
