/** Holds the lock on the machines (take-lock.ts) for a command or a run of Terraform. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { ownerOf } from '../../../base/lock.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import type { Docker } from '../../access/docker.js';
import { openEngines, type Engines } from '../../access/engines.js';
import { outliveOutput } from '../../lib/command.js';
import { UserError } from '../../lib/errors.js';
import { programDirectory } from '../../lib/paths.js';
import { isTearingDown, terraformOfRun } from '../../lib/processes.mjs';
import { ownerOfRun } from '../../lib/rolling-update-lock.js';
import { withStepLock } from '../../lib/step-lock.js';
import { holdCluster, isLockUnusable, lostLockText } from './hold-lock.js';
import { keeperIsReady, type KeeperOrder } from './keeper-order.js';
import { holderHere } from './lock-container.js';
import { hasFreeParts, type Lock } from './take-lock.js';

/**
 * Runs `work` while no other operator can change the cluster. If the lock is lost, this process gets SIGTERM, which
 * every command takes for the request to stop.
 *
 * @param what the command's name, shown to operators who find the lock taken
 * @throws UserError naming the other operator, or the machines that do not answer; nothing was changed
 */
export async function withMachines<T>(
  prefix: string,
  what: string,
  work: () => Promise<T>,
  docker: Engines = openEngines(),
): Promise<T> {
  const lock = await lockMachines(prefix, what, docker);
  try {
    return await work();
  } finally {
    await lock.release();
  }
}

/** Like withMachines(), for a caller that releases the lock itself. */
export async function lockMachines(prefix: string, what: string, docker: Engines = openEngines()): Promise<Lock> {
  outliveOutput();
  const lock = await holdCluster(prefix, docker, holderHere(what, ownerOf(process.pid)), console.error);
  void lock.lost.then(() => {
    console.error(`error: ${lostLockText(prefix, what)}`);
    process.kill(process.pid, 'SIGTERM');
  });
  return lock;
}

/**
 * For a hook: holds the lock until its Terraform ends. A further call takes the machines that have got an image since.
 *
 * @returns whether it has taken anything. What was read of the cluster before that may be out of date
 * @throws as withMachines
 */
export async function holdMachinesForRun({ prefix, machines }: HookCluster, docker: Docker): Promise<boolean> {
  // the keeper has the warning
  const unlessUnusable = (error: unknown) => {
    if (machines === undefined && isLockUnusable(error)) return true;
    throw error;
  };
  const hold = async () => {
    if (!(await hasFreeParts(prefix, docker).catch(unlessUnusable))) return false;
    const what = isTearingDown(terraformOfRun()) ? 'a destroy' : 'a deploy';
    await startKeeper({ prefix, machines, holder: holderHere(what, ownerOfRun()) });
    return true;
  };
  return withStepLock(prefix, 'machines', hold);
}

/** The keeper outlives this hook. It has none of the hook's pipes, for whose end Terraform waits. */
async function startKeeper(order: KeeperOrder): Promise<void> {
  const program = join(programDirectory, 'scripts', 'operations', 'machines', 'keeper.mjs');
  const keeper = spawn(process.execPath, [program, JSON.stringify(order)], {
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  keeper.on('error', (error) => keeper.stdout.destroy(error)).unref();
  const answer = await text(keeper.stdout);
  if (!answer.endsWith(keeperIsReady))
    throw new UserError(
      answer || "the process that was to keep the cluster's lock for this deploy has ended early; deploy again",
    );
  process.stderr.write(answer.slice(0, -keeperIsReady.length));
}
