/** Lock files. Each names the process that owns it, and is taken over when that process is dead. */
import { execFileSync } from 'node:child_process';
import { existsSync, linkSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { makeDirectory } from './durable.mjs';
import { SetupError } from './setup-error.mjs';

const pollMilliseconds = 200;

/**
 * @typedef {object} Owner
 * @property {number} pid
 * @property {string} started distinguishes this process from a later one with the same pid; empty if unknown
 * @property {string} [boot] Linux's id of the boot that `started` counts from; older versions wrote none
 * @property {string} [what] the operation that it runs
 * @property {string} [outdir] where it synthesizes stacks to
 */

/**
 * Do the work while holding the lock.
 *
 * @template Result
 * @param {string} file
 * @param {() => Promise<Result>} work
 * @param {(line: string) => void} note reports a wait or a takeover
 * @param {number} seconds how long to wait for another owner
 * @returns {Promise<Result>}
 */
export async function withLock(file, work, note, seconds = 1200) {
  makeDirectory(dirname(file));
  const mine = JSON.stringify(ownerOf(process.pid));
  await acquire(file, mine, note, seconds);
  try {
    return await work();
  } finally {
    // A process that considered us dead may have taken the lock over.
    if (read(file) === mine) rmSync(file, { force: true });
  }
}

/**
 * Do the work while holding the lock. Throw instead of waiting if it is held.
 *
 * @template Result
 * @param {string} file
 * @param {string} what the operation, shown to processes that find the lock held
 * @param {() => Promise<Result>} work
 * @param {(owner: Owner) => Error} refusal makes the error for a lock that is held
 * @returns {Promise<Result>}
 */
export async function withLockOrFail(file, what, work, refusal) {
  const mine = JSON.stringify({ ...ownerOf(process.pid), what });
  const owner = tryAcquire(file, mine, () => undefined);
  if (owner !== undefined) throw refusal(owner);
  try {
    return await work();
  } finally {
    if (read(file) === mine) rmSync(file, { force: true });
  }
}

/**
 * Take the lock on behalf of another process, which may outlive this one.
 *
 * @template {Owner} Holder
 * @param {string} file in a directory that exists
 * @param {Holder} holder the content of the lock file
 * @returns {Holder | undefined} the live owner if the lock is held; undefined on success
 */
export function claimLock(file, holder) {
  return /** @type {Holder | undefined} */ (tryAcquire(file, JSON.stringify(holder), () => undefined));
}

/**
 * The recorded owner, dead or alive. Undefined if there is no lock.
 *
 * @param {string} file
 * @returns {Owner | undefined}
 */
export function readLock(file) {
  const held = read(file);
  return held === undefined ? undefined : parse(held);
}

/**
 * The lock's owner, if it is alive.
 *
 * @param {string} file
 * @returns {Owner | undefined}
 */
export function holderOf(file) {
  const owner = readLock(file);
  return isAlive(owner) ? owner : undefined;
}

/** @param {string} file @param {string} mine @param {(line: string) => void} note @param {number} seconds */
async function acquire(file, mine, note, seconds) {
  const deadline = Date.now() + seconds * 1000;
  let announced = false;
  for (let owner = tryAcquire(file, mine, note); owner !== undefined; owner = tryAcquire(file, mine, note)) {
    if (Date.now() > deadline) {
      throw new SetupError(
        `another setup (process ${owner.pid}) still runs after ${seconds} s`,
        `end it, or remove ${file} if that is no setup`,
      );
    }
    if (!announced) note(`waiting for another setup (process ${owner.pid})`);
    announced = true;
    await delay(pollMilliseconds);
  }
}

/**
 * Take the lock and return undefined, or return its live owner.
 *
 * @param {string} file @param {string} mine @param {(line: string) => void} note @returns {Owner | undefined}
 */
function tryAcquire(file, mine, note) {
  while (!create(file, mine)) {
    const held = read(file);
    if (held === undefined) continue;
    const owner = parse(held);
    if (owner !== undefined && isAlive(owner)) return owner;
    if (takeAway(file, held)) note(`took over the lock of process ${owner?.pid ?? '?'}, which is gone`);
  }
  return undefined;
}

/**
 * Create the lock atomically with its content, by hard-linking a finished file.
 *
 * @param {string} file @param {string} content
 */
function create(file, content) {
  const draft = `${file}.${process.pid}`;
  writeFileSync(draft, content);
  try {
    linkSync(draft, file);
    return true;
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === 'EEXIST') return false;
    throw error;
  } finally {
    rmSync(draft, { force: true });
  }
}

/**
 * Remove a dead owner's lock, unless another process has already replaced it.
 *
 * @param {string} file @param {string} held
 */
function takeAway(file, held) {
  const aside = `${file}.stale.${process.pid}`;
  try {
    renameSync(file, aside);
  } catch {
    return false; // another process was faster
  }
  const wasStale = read(aside) === held;
  if (!wasStale && !existsSync(file)) linkSync(aside, file);
  rmSync(aside, { force: true });
  return wasStale;
}

/**
 * Undefined if there is no lock. Throws for another user's unreadable lock, which must not be taken over.
 *
 * @param {string} file
 */
function read(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if (['EACCES', 'EPERM'].includes(/** @type {NodeJS.ErrnoException} */ (error).code ?? '')) throw error;
    return undefined;
  }
}

/** @param {string} content @returns {Owner | undefined} */
function parse(content) {
  try {
    return JSON.parse(content);
  } catch {
    return undefined;
  }
}

/** @param {number} pid @returns {Owner} */
export function ownerOf(pid) {
  const boot = readProc('sys/kernel/random/boot_id')?.trim();
  return { pid, started: startTime(pid) ?? '', ...(boot !== undefined && { boot }) };
}

/** @param {Owner | undefined} owner */
export function isAlive(owner) {
  if (owner === undefined || !Number.isInteger(owner.pid)) return false;
  const now = ownerOf(owner.pid);
  if (owner.boot !== undefined && now.boot !== undefined && owner.boot !== now.boot) return false;
  try {
    process.kill(owner.pid, 0);
  } catch (error) {
    // EPERM: the pid belongs to another user
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'EPERM') return false;
    // /proc hides that user's processes, so it may be the owner
    if (startTime(owner.pid) === undefined) return true;
  }
  return owner.started === now.started;
}

/**
 * Start time in clock ticks since boot (field 22 of /proc/<pid>/stat; the name before it may contain anything). Empty
 * for a zombie, which is dead but often never reaped in a container. Undefined if the process is gone or hidden.
 *
 * @param {number} pid
 */
function startTime(pid) {
  if (!existsSync('/proc/self/stat')) return startTimeFromPs(pid);
  const stat = readProc(`${pid}/stat`);
  const [state, ...fields] = stat?.slice(stat.lastIndexOf(')') + 2).split(' ') ?? [];
  return state === 'Z' ? '' : fields[18];
}

/**
 * For systems without /proc. It is a date, so it needs no id of the boot.
 *
 * @param {number} pid
 */
export function startTimeFromPs(pid) {
  const env = { ...process.env, LC_ALL: 'C', TZ: 'UTC' };
  try {
    return execFileSync('ps', ['-o', 'lstart=', '-p', String(pid)], { encoding: 'utf8', env, stdio: 'pipe' }).trim();
  } catch {
    return undefined;
  }
}

/** @param {string} name */
function readProc(name) {
  try {
    return readFileSync(`/proc/${name}`, 'utf8');
  } catch {
    return undefined;
  }
}
