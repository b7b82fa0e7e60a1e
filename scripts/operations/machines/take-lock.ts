/**
 * The lock on the machines, which keeps two operators apart. It is taken on every machine that answers, and counts only
 * with a majority, so two holders would have to share a machine.
 */
import { hostname } from 'node:os';
import { isAlive, ownerOf } from '../../../base/lock.mjs';
import { majority } from '../../../cluster/quorum.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { dockerOn } from '../../access/engine.js';
import type { Engines } from '../../access/engines.js';
import { systemClock, type Clock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import { underWay } from '../../lib/operation.js';
import { ancestors } from '../../lib/processes.mjs';
import { lostAdvice } from '../../status/machine-advice.js';
import { examine, lockName, silenceLimit, take, type Holder, type Part, type Place } from './lock-container.js';

export interface Lock {
  /** Resolves if fewer than a majority of its parts are left before release(). */
  readonly lost: Promise<void>;
  release(): Promise<void>;
  /** Takes the part of a machine again that has rebooted. @throws UserError @default - the lock renews itself */
  readonly retake?: (() => Promise<void>) | undefined;
}

/** Another operator has the lock. */
export class LockHeldError extends UserError {}

type Held = Extract<Place, { kind: 'held' }>;
type Free = Extract<Place, { kind: 'free' }>;

/** Milliseconds for which the lock of a process that has ended is waited for. */
const patience = (silenceLimit + 5) * 1_000;
const pause = 300;

/**
 * Takes the parts that are free. Those held for this process or one of its ancestors count as its own.
 *
 * @throws UserError naming the other operator, or the machines that are missing for a majority; nothing stays taken
 */
export async function takeLock(
  prefix: string,
  docker: Engines,
  holder: Holder,
  clock: Clock = systemClock,
): Promise<Lock> {
  const until = clock.now() + patience;
  for (;;) {
    const places = await examineAll(prefix, docker, until, clock);
    const free = places.filter((place) => place.kind === 'free');
    const results = await takeAll(prefix, free, holder);
    const parts = results.filter((result) => result.kind === 'taken');
    const failures = [...places, ...results].filter((place) => place.kind === 'failed');
    const inherited = places.filter(({ kind }) => kind === 'held').length;
    const needed = inherited > 0 ? 0 : majority(parts.length + failures.length);
    const lock = lockOf(parts, needed, async () => {
      const again = await examineAll(prefix, docker, clock.now() + patience, clock);
      const freed = again.filter((place) => place.kind === 'free');
      return [...again.filter((place) => place.kind === 'failed'), ...(await takeAll(prefix, freed, holder))];
    });
    const rival = results.find((result) => result.kind === 'held');
    if (rival === undefined && hasMajority(inherited + parts.length, failures.length)) return lock;
    await lock.release();
    if (rival === undefined) throw withoutMajority(prefix, docker, failures, inherited + parts.length);
    // the next round names the one who was faster
    if (clock.now() >= until) throw heldByOther(prefix, rival);
    await clock.sleep(pause);
  }
}

/** Whether takeLock() would take anything. @throws as that does */
export async function hasFreeParts(prefix: string, docker: Engines, clock: Clock = systemClock): Promise<boolean> {
  const places = await examineAll(prefix, docker, clock.now() + patience, clock);
  if (places.some(({ kind }) => kind === 'free')) return true;
  const failures = places.filter((place) => place.kind === 'failed');
  const held = places.filter(({ kind }) => kind === 'held').length;
  if (hasMajority(held, failures.length)) return false;
  throw withoutMajority(prefix, docker, failures, held);
}

/** @returns places of which those that are `held` are held for this process */
async function examineAll(prefix: string, { engines }: Engines, until: number, clock: Clock): Promise<Place[]> {
  for (;;) {
    const places = await Promise.all(engines.map(async (engine) => examine(prefix, engine)));
    const others = places.filter((place) => place.kind === 'held').filter(({ holder }) => !isOwn(holder));
    const [other] = [...others.filter(({ holder }) => !hasEnded(holder)), ...others];
    if (other === undefined) return places;
    // it is not removed: in another container of this host, a live process would look the same
    if (!hasEnded(other.holder) || clock.now() >= until) throw heldByOther(prefix, other);
    await clock.sleep(pause);
  }
}

/** The first machine decides a race, which both would lose if they took all at once. */
async function takeAll(prefix: string, [first, ...rest]: readonly Free[], holder: Holder) {
  if (first === undefined) return [];
  const result = await take(prefix, first, holder);
  if (result.kind === 'held') return [result];
  return [result, ...(await Promise.all(rest.map(async (place) => take(prefix, place, holder))))];
}

/** Machines without an image count on neither side. Before a first deploy, that is all of them. */
function hasMajority(held: number, failed: number): boolean {
  return failed === 0 || held >= majority(held + failed);
}

/** @param needed 0 if an ancestor holds the lock, and watches over it */
function lockOf(first: readonly Part[], needed: number, takeFree: () => Promise<(Part | Place)[]>): Lock {
  const parts: Part[] = [];
  let [left, isReleased] = [0, false];
  let lose: () => void;
  const lost = new Promise<void>((resolve) => (lose = resolve));
  const add = (part: Part) => {
    parts.push(part);
    left += 1;
    void part.ended.then(() => {
      left -= 1;
      if (left < needed && !isReleased) lose();
    });
  };
  first.forEach(add);
  const retake = async () => {
    const results = await takeFree();
    results.filter((result) => result.kind === 'taken').forEach(add);
    const [missed] = results.filter((result) => result.kind !== 'taken');
    if (missed !== undefined)
      throw new UserError(`the cluster's lock could not be taken again on ${missed.engine.name}`);
  };
  const release = async () => {
    isReleased = true;
    await Promise.all(parts.map(async (part) => part.release()));
  };
  return { lost, release, retake };
}

function isOwn(holder: Holder | undefined): boolean {
  return isOfThisHost(holder) && isAlive(holder.owner) && ancestorIds().includes(holder.owner.pid);
}

/** With process 1, which Terraform or a command may be in a container. */
function ancestorIds(): number[] {
  return [process.pid, ...ancestors().map(({ parent }) => parent)];
}

function hasEnded(holder: Holder | undefined): boolean {
  return isOfThisHost(holder) && !isAlive(holder.owner);
}

function isOfThisHost(holder: Holder | undefined): holder is Holder {
  return holder?.host === hostname() && holder.owner.boot === ownerOf(process.pid).boot;
}

function heldByOther(prefix: string, { engine, holder }: Held): UserError {
  if (holder === undefined) {
    return new UserError(
      `cluster ${prefix} is locked by the container ${lockName(prefix)} on ${engine.name}, and it is not known who started that container: nothing was changed; ` +
        `if no other deploy or command is changing the cluster, run: ${dockerOn(engine)} rm --force ${lockName(prefix)}`,
    );
  }
  const { what, user, host, owner } = holder;
  if (engine.machine === undefined && isOfThisHost(holder) && isAlive(owner))
    return new LockHeldError(underWay(prefix, { pid: owner.pid, what }).message);
  return new LockHeldError(
    `"${what}" is under way on cluster ${prefix} (${user} on ${host}, process ${owner.pid}): nothing was changed; run this again when ` +
      `that has ended. If the computer that runs it has died, the lock ends within ${silenceLimit} s`,
  );
}

function withoutMajority(
  prefix: string,
  { machines }: Engines,
  failures: readonly Extract<Place, { kind: 'failed' }>[],
  held: number,
): UserError {
  if (machines === undefined) {
    const problem = failures.map((failure) => failure.problem).join();
    return failures.some(({ isUnreachable }) => isUnreachable) ? new UnreachableError(problem) : new UserError(problem);
  }
  const ids = failures.flatMap(({ engine }) => engine.machine?.id ?? []);
  const lines = [
    `nothing was changed: the lock of cluster ${prefix} needs a majority of its machines, and could not be taken on enough of them`,
    ...failures.map(({ problem }) => problem),
    // otherwise no machine is known to have a server that could go on
    ...(held > 0 ? [lostAdvice(machines, ids)] : []),
  ];
  return new UserError(lines.join('\n       '));
}
