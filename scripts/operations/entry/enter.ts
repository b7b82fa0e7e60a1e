/** The way into a command that changes a cluster: the locks in their one order, the version, and the mode. */
import { openDocker, type ClusterObjects, type Docker } from '../../access/docker.js';
import { modeIn, readMode, type ModeReading } from '../../access/mode.js';
import { observe, type Observation } from '../../access/observation.js';
import { hasMajorityOfRecords } from '../../access/server-records.js';
import { noCancellation, withCancellation, type Cancellation } from '../../lib/cancellation.js';
import { isRefusal, unlessRefusal, UserError } from '../../lib/errors.js';
import { refuseDuringDeploy, refuseDuringOperation, withOperation } from '../../lib/operation.js';
import { expectDisks } from '../machines/disk-checks.js';
import { lockMachines } from '../machines/lock.js';
import type { Lock } from '../machines/take-lock.js';
import { hasMajorityOfVersions, refuseNewerCluster, refuseNewerIn } from '../shared/version.js';
import { commandModes, refusalOf, type Command } from './command-modes.js';

interface Entry {
  readonly prefix: string;
  /** The command line, shown by commands that find a lock taken. */
  readonly what: string;
  /** @default - the declared engines */
  readonly docker?: Docker;
  /** Whether the work handles Ctrl-C; otherwise Ctrl-C ends the process. @default false */
  readonly stoppable?: boolean;
}

type Work<T> = (cancellation: Cancellation, lock: Pick<Lock, 'retake'>) => Promise<T>;

/** Returns the work. It runs between the two locks, so that its failure leaves no directory. */
type Prepare<T> = () => Work<T> | Promise<Work<T>>;

/** What the running servers have answered. It does not wait for more than a majority of them. */
export type Admitted = Observation<'records' | 'version'>;

/** withLocks(), and admit() under the first lock. @throws as those do; nothing was changed */
export async function enter<T>(command: Command, entry: Entry, work: Work<T>): Promise<T> {
  return prepareAndEnter(command, entry, () => work);
}

export async function prepareAndEnter<T>(
  command: Command,
  entry: Entry,
  prepare: (seen: Admitted) => ReturnType<Prepare<T>>,
): Promise<T> {
  return withLocks(entry, async () => prepare(await admit(command, entry.prefix, entry.docker ?? openDocker())));
}

/**
 * Runs the work under the lock on the machines, and then this checkout's operation lock. That one comes last, because it
 * creates the cluster's directory.
 *
 * @throws UserError naming the operation in progress, or the machines that do not answer
 */
export async function withLocks<T>(
  { prefix, what, docker, stoppable = false }: Entry,
  prepare: Prepare<T>,
): Promise<T> {
  // this needs no engine, and so answers at once
  refuseDuringOperation(prefix);
  const lock = await lockMachines(prefix, what, docker);
  // The release takes a moment. A signal then, such as npm's copy of a Ctrl-C, must not hide the outcome.
  const locked = async (cancellation: Cancellation) => {
    try {
      const work = await prepare();
      return await withOperation(prefix, what, async () => work(cancellation, lock));
    } finally {
      await lock.release();
    }
  };
  return stoppable ? withCancellation(locked) : locked(noCancellation);
}

/** It creates no file. @throws UserError while a command or Terraform of this checkout changes the cluster */
export function refuseWhileChanging(prefix: string): void {
  refuseDuringOperation(prefix);
  refuseDuringDeploy(prefix);
}

/** These take a server without its volume for one that has lost its data. */
const replacingData: readonly Command[] = ['start', 'deploy', 'recover', 'restore', 'follow', 'adopt'];

/**
 * Call before anything is changed.
 *
 * @throws UserError if the cluster is newer, `command` does not run in its mode, or it needs a disk that is not mounted
 */
export async function admit(command: Command, prefix: string, docker: Docker): Promise<Admitted> {
  const isEnough = (seen: Admitted) => hasMajorityOfRecords(seen) && hasMajorityOfVersions(seen);
  const seen = await observe(prefix, docker, { parts: ['records', 'version'], onlyRunning: true, isEnough });
  // the version is worth temporary containers for the volumes of stopped servers, and the mode is not
  if (hasMajorityOfVersions(seen)) refuseNewerIn(seen);
  else await refuseNewerCluster(prefix, docker, seen.objects);
  if (replacingData.includes(command)) await expectDisks(prefix, docker, seen.objects);
  const refusal = refusalOf(command, prefix, modeIfKnown(seen));
  if (refusal !== undefined) throw new UserError(refusal);
  return seen;
}

/**
 * Why `command` does not run in the cluster's mode. It asks nothing for a command that runs in every mode, and starts
 * no temporary container. What cannot be read is left to the command, which can say more about it.
 */
export async function findRefusal(command: Command, prefix: string, docker: Docker): Promise<string | undefined> {
  if (Object.values(commandModes[command]).every((rule) => rule === 'run')) return undefined;
  return refusalOf(command, prefix, await readModeIfKnown(prefix, docker));
}

/** From the servers that run. What cannot be read is the mode `unknown`. */
export async function readModeIfKnown(prefix: string, docker: Docker, objects?: ClusterObjects): Promise<ModeReading> {
  return (await readMode(prefix, docker, { objects, onlyRunning: true }).catch(unlessRefusal)) ?? unknownMode;
}

function modeIfKnown(seen: Observation<'records'>): ModeReading {
  try {
    return modeIn(seen);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return unknownMode;
  }
}

const unknownMode: ModeReading = { mode: 'unknown', isHalfway: false, site: {} };
