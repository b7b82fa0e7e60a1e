import { beforeEach, describe, expect, it } from 'vitest';
import { ownerOf } from '../../../../../base/lock.mjs';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { openRollingUpdateLock, type RollingUpdateLock } from '../../../../../scripts/lib/rolling-update-lock.js';
import { NoPrimaryError } from '../../../../../scripts/operations/clients/companions.js';
import {
  finishPoolerReplacement,
  preparePoolerReplacement,
} from '../../../../../scripts/operations/deploy/roll-poolers.js';
import { beginFirstDeploy } from '../../../../../scripts/state/deploy-record.js';
import { fakeLive } from '../../fake-cluster.js';
import { fakeClock, fakeDocker, ok, silentReport } from '../../fakes.js';
import { newHome } from '../tls/world.js';

const report = silentReport();
const server = { node: 1, container: 'pgraft-primary', what: 'is replaced' };
let lock: RollingUpdateLock;

beforeEach(() => {
  lock = openRollingUpdateLock('pgraft', ownerOf(process.pid), newHome());
  state = '';
});

let state = '';

/** The poolers of machine 3 are stopped. @param meanwhile runs when it has to wait @returns whether it had to */
async function prepare(machine: number, meanwhile: () => unknown = () => undefined, expectRun = () => undefined) {
  const common = { leads: 'primary', postgres: undefined, connections: 20 } as const;
  const poolers = ['running', 'running', 'exited'].map((status, index) => ({
    ...{ ...common, status },
    ...{ machine: index + 1, container: `pgraft-rw-${index + 1}` },
  }));
  const clock = fakeClock();
  const sleep = async (ms: number) => {
    await meanwhile();
    // a wait that nothing ends soon runs into its deadline
    await clock.sleep(ms * 10_000);
  };
  const docker = fakeDocker([], () => ok(state), { poolers });
  const live = { ...fakeLive(1, () => undefined).opened, docker, clock: { ...clock, sleep } };
  await preparePoolerReplacement(machine, { live, lock, report, expectRun, now: Date.now });
  return clock.slept.length > 0;
}

const finish = async (machine: number, error?: Error) =>
  finishPoolerReplacement(machine, async () => (error ? Promise.reject(error) : Promise.resolve()), { lock, report });

describe("a machine's poolers", () => {
  it('are replaced only when those of the machine before serve again', async () => {
    expect(await prepare(1)).toBe(false);
    expect(await prepare(2, async () => finish(1))).toBe(true);
    expect(lock.holder()?.container).toBe('pgraft-rw-2');
  });

  it('take no lock in a resumed first deploy, which removes all of them before it creates one', async () => {
    beginFirstDeploy('pgraft');
    expect([await prepare(2), await prepare(1), lock.holder()]).toEqual([false, false, undefined]);
  });

  it('wait for a server, also for that of their own machine, and it for them', async () => {
    lock.take(server, 60_000);
    const waited = await prepare(1, () => {
      lock.release(1);
    });
    expect(waited).toBe(true);
    const resume = async () => {
      expect(lock.take(server, 60_000)?.container).toBe('pgraft-rw-1');
      return Promise.resolve();
    };
    await finishPoolerReplacement(1, resume, { lock, report });
    expect(lock.take(server, 60_000)).toBeUndefined();
  });

  it("do not wait if they are stopped, and leave another's lock alone", async () => {
    lock.take(server, 60_000);
    expect(await prepare(3)).toBe(false);
    await finish(3, new UserError('no answer'));
    expect(lock.holder()).toMatchObject(server);
    expect(lock.holder()?.failed).toBeUndefined();
  });

  it('keep running if the new ones of another machine do not serve', async () => {
    await prepare(1);
    await expect(finish(1, new UserError('it exits'))).rejects.toThrow('it exits; no other pooler and no server');
    await expect(prepare(2)).rejects.toThrow(/pgraft-rw-1 .*failed: it exits; pgraft-rw-2 was not touched/);
  });

  it('keep serving when a later deploy finds those before them out of service', async () => {
    state = 'target=10.0.0.1\n';
    await expect(prepare(2)).rejects.toThrow(/clients cannot use pgraft-rw-3; pgraft-rw-2 keeps running/);
    expect(lock.holder()).toBeUndefined();
  });

  it('do not hold up a deploy that may bring a primary back', async () => {
    await prepare(1);
    await finish(1, new NoPrimaryError('no server accepts writes'));
    expect(lock.holder()).toBeUndefined();
  });

  it('are not taken once the deploy has ended', async () => {
    const ended = () => {
      throw new UserError('the deploy was ended');
    };
    await expect(prepare(1, undefined, ended)).rejects.toThrow('the deploy was ended');
    expect(lock.holder()).toBeUndefined();
  });
});
