/** Keeps the lock of take-lock.ts for as long as an operation runs. */
import { commandName } from '../../../base/commands.mjs';
import { UnreachableError } from '../../access/docker-errors.js';
import { openDocker } from '../../access/docker.js';
import { onlyEngines, type Engines } from '../../access/engines.js';
import { systemClock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { restReturn } from './rest-return.js';
import type { Holder } from './lock-container.js';
import { LockHeldError, takeLock, type Lock } from './take-lock.js';

/** Milliseconds between attempts to take the lock again. */
const pause = 500;

/**
 * With `hosts`, a majority outvotes an engine that restarts or is broken. A single engine has nobody to do so. There the
 * lock is taken again when it has ended, and is lost only to another operator. If that engine cannot run it, as with a
 * full disk, `warn` is called and the operation goes on: it may be the destroy or the repair.
 *
 * @throws as takeLock
 */
export async function holdLock(
  prefix: string,
  docker: Engines,
  holder: Holder,
  warn: (line: string) => void,
): Promise<Lock> {
  if (docker.machines !== undefined) return takeLock(prefix, docker, holder);
  try {
    return renewing(await takeLock(prefix, docker, holder), async () => takeLock(prefix, docker, holder));
  } catch (error) {
    if (!isLockUnusable(error)) throw error;
    warn(
      `warning: the lock of cluster ${prefix} could not be taken, so nothing stops someone else from changing the cluster at the same time: ${error.message}`,
    );
    return { lost: new Promise(() => undefined), release: async () => Promise.resolve() };
  }
}

/** holdLock(), and meanwhile leadership does not return to a preferred primary. */
export async function holdCluster(...holding: Parameters<typeof holdLock>): Promise<Lock> {
  const [prefix, engines] = holding;
  const ended = new AbortController();
  const resting = engines.engines.map(async (engine) =>
    restReturn(prefix, openDocker(onlyEngines(engines, (one) => one === engine)), ended.signal),
  );
  const lock = await holdLock(...holding).catch((error: unknown) => {
    ended.abort();
    throw error;
  });
  await Promise.all(resting);
  const release = async () => {
    ended.abort();
    await lock.release();
  };
  return { ...lock, release };
}

/** Why `what` stops when its lock is lost. */
export function lostLockText(prefix: string, what: string): string {
  return (
    `the lock on the machines of cluster ${prefix} is lost, so "${what}" stops: without the lock, ` +
    `someone else could change the cluster at the same time. See ${commandName('status')}, then run this again`
  );
}

/** Whether the engine answers, nobody has the lock, and yet it cannot be taken. */
export function isLockUnusable(error: unknown): error is UserError {
  return error instanceof UserError && !(error instanceof LockHeldError || error instanceof UnreachableError);
}

function renewing(first: Lock, take: () => Promise<Lock>): Lock {
  let [current, isReleased] = [first, false];
  let renewal = Promise.resolve();
  const lost = new Promise<void>((resolve) => {
    const renew = async () => {
      while (!isReleased) {
        try {
          watch(await take());
          return;
        } catch (error) {
          if (error instanceof LockHeldError) break;
          await systemClock.sleep(pause);
        }
      }
      if (!isReleased) resolve();
    };
    const watch = (lock: Lock) => {
      current = lock;
      void lock.lost.then(() => {
        renewal = renew();
      });
    };
    watch(first);
  });
  const release = async () => {
    isReleased = true;
    await renewal;
    await current.release();
  };
  return { lost, release };
}
