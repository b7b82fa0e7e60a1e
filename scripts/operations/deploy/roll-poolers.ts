/**
 * Has Terraform replace the poolers of `hosts` one machine at a time, and never while it replaces a server: they take
 * the servers' rolling-update lock.
 */
import type { Live } from '../../access/open.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { RollingUpdateLock } from '../../lib/rolling-update-lock.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { readPoolerState } from '../../status/sidecars.js';
import { comparisonLimit } from '../members/expect-agreement.js';
import { describeHolder, type DepartureTools } from '../members/departure-tools.js';
import { NoPrimaryError } from '../clients/companions.js';

const deadlines = { lock: 6 * 3_600_000 + comparisonLimit, replaced: 120_000, started: 240_000, state: 10_000 };

/** The lock tells its holders apart by a server's id. */
function holderOf(machine: number): number {
  return -machine;
}

/** @throws UserError when a server or a pooler before it has failed; its poolers keep running */
export async function preparePoolerReplacement(
  machine: number,
  { live, lock, report, expectRun, now }: Pick<DepartureTools, 'live' | 'lock' | 'report' | 'expectRun' | 'now'>,
): Promise<void> {
  const { poolers = [] } = await live.docker.objects(live.prefix);
  const running = poolers.find((one) => one.machine === machine && one.status === 'running');
  // Their network may be gone too, and Terraform makes that only after the machine's server has had the lock.
  if (running === undefined) {
    report.note(`nothing to do: no pooler runs on machine ${machine}`);
    return;
  }
  const { container } = running;
  // A new attempt at the first deploy removes the poolers of all machines before it creates one (decision 0006).
  if (
    isFirstDeployUnfinished(live.prefix) &&
    !(await readPoolerState(live.docker, container, deadlines.state)).serves
  ) {
    report.note(`nothing to do: ${container} has no clients before the first deploy has ended`);
    return;
  }
  const take = async () => {
    expectRun();
    const other = lock.take(
      { node: holderOf(machine), container, what: 'is replaced' },
      deadlines.replaced + deadlines.started,
    );
    const isTaken = other === undefined || other.node === holderOf(machine);
    return Promise.resolve(isTaken ? found(true) : notYet(describeHolder(other, container, now())));
  };
  const wait = {
    deadline: deadlines.lock,
    every: 300,
    fix: `${container} keeps running; deploy again`,
    clock: live.clock,
  };
  await report.step(`${container} holds the rolling-update lock`, async (progress) =>
    waitUntil('the rolling-update lock', take, { ...wait, progress }),
  );
  const serve = async () => {
    const idle = await idleBefore(machine, live);
    return idle.length === 0 ? found(true) : notYet(`clients cannot use ${idle.join(', ')}`);
  };
  try {
    await waitUntil('the poolers that were replaced before', serve, { ...wait, deadline: deadlines.started });
  } catch (error) {
    lock.release(holderOf(machine));
    throw error;
  }
}

/**
 * The lock of a deploy that has failed is gone, and each further one would give up the poolers of another machine.
 * Terraform begins at the highest number.
 *
 * @returns the poolers that have had their turn and do not serve, although their like on this machine does
 */
async function idleBefore(machine: number, { docker, prefix }: Live): Promise<string[]> {
  const { poolers = [] } = await docker.objects(prefix);
  const states = await Promise.all(
    poolers
      .filter((one) => (one.machine ?? 0) >= machine)
      .map(async (one) => ({
        ...one,
        serves: one.status === 'running' && (await readPoolerState(docker, one.container, deadlines.state)).serves,
      })),
  );
  const given = states.filter((one) => one.machine === machine && one.serves).map(({ leads }) => leads);
  return states.filter(({ serves, leads }) => !serves && given.includes(leads)).map(({ container }) => container);
}

/** @param resume has the new poolers serve @throws UserError when they do not, and others wait to be replaced */
export async function finishPoolerReplacement(
  machine: number,
  resume: () => Promise<void>,
  { lock, report }: { readonly lock: RollingUpdateLock; readonly report: Report },
): Promise<void> {
  const node = holderOf(machine);
  lock.update(node, { what: 'is started', limit: deadlines.started });
  try {
    await resume();
  } catch (error) {
    // without a primary the other poolers serve no writes either, and this deploy may be the repair
    if (lock.holder()?.node === node && !(error instanceof NoPrimaryError)) {
      lock.update(node, { what: 'was replaced,', failed: messageOf(error) });
      throw new UserError(`${messageOf(error)}; no other pooler and no server was replaced after it`);
    }
    report.note(`the poolers of machine ${machine} are configured later in this deploy: ${messageOf(error)}`);
  }
  lock.release(node);
}
