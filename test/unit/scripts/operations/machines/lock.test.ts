import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ownerOf } from '../../../../../base/lock.mjs';
import { UnreachableError } from '../../../../../scripts/access/docker-errors.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import { openEngines } from '../../../../../scripts/access/engines.js';
import { holdLock } from '../../../../../scripts/operations/machines/hold-lock.js';
import { holderHere, type Holder } from '../../../../../scripts/operations/machines/lock-container.js';
import { withMachines } from '../../../../../scripts/operations/machines/lock.js';
import { hasFreeParts, takeLock } from '../../../../../scripts/operations/machines/take-lock.js';
import { eventually } from '../../../../support/eventually.js';
import { machinesIn, prefix, threeMachines } from '../../fake-machines.js';
import { ScriptedMachines } from './scripted-machines.js';

const me = holderHere('switchover', ownerOf(process.pid));
const colleague = (user: string): Holder => ({ ...me, user, host: 'laptop', what: 'a deploy' });
const deployed = (machines = threeMachines) =>
  new ScriptedMachines(machines).put(
    'image',
    machines.map(({ id }) => id),
  );

async function taken(machines: ScriptedMachines, holder = me) {
  const lock = await takeLock(prefix, machines.docker, holder);
  onTestFinished(async () => lock.release());
  return lock;
}

describe('the lock on the machines', () => {
  it('is on all of them during the work, and gone after it, also after a failure', async () => {
    const machines = deployed();
    const work = () => Promise.reject(new Error(`locked: ${machines.locked().join()}`));
    await expect(withMachines(prefix, 'switchover', work, machines.docker)).rejects.toThrow('locked: 1,2,3');
    expect(machines.locked()).toEqual([]);
  });

  it('names the other operator, even if that has only a machine that we do not need', async () => {
    const machines = deployed();
    await taken(machines, colleague('ada'));
    const refusal = `"a deploy" is under way on cluster ${prefix} (ada on laptop, process ${process.pid}): nothing was changed`;
    await expect(taken(machines)).rejects.toThrow(refusal);
    const other = deployed().put('state', [3], 'running');
    symlinkSync(JSON.stringify(colleague('ada')), other.file(3, 'lock'));
    await expect(taken(other)).rejects.toThrow(refusal);
    expect(other.ran('run')).toEqual([]);
  });

  it('goes to exactly one of two operators who come at once', async () => {
    const machines = deployed();
    const results = await Promise.allSettled(['ada', 'bob'].map(async (user) => taken(machines, colleague(user))));
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(machines.locked()).toEqual([1, 2, 3]);
  });

  it.each(['down', 'full'])('does without a machine that is %s, but not without a majority', async (fault) => {
    const machines = deployed().put(fault, [1]);
    const lock = await taken(machines);
    expect(machines.locked()).toEqual([2, 3]);
    await lock.release();
    await expect(taken(machines.put(fault, [2]))).rejects.toThrow(
      /needs a majority[^]*machine 1[^]*machine 2[^]*"state":"lost"/,
    );
    expect(machines.locked()).toEqual([]);
  });

  it('does not count machines that are marked lost', async () => {
    const machines = deployed(machinesIn({ 1: 'lost', 2: 'lost', 3: 'active' }));
    await taken(machines);
    expect(machines.locked()).toEqual([3]);
  });

  it('is taken in a first deploy as the machines get the image, under the holder that there is', async () => {
    const machines = new ScriptedMachines(threeMachines);
    expect(await hasFreeParts(prefix, machines.docker)).toBe(false);
    await taken(machines.put('image', [1]));
    expect(await hasFreeParts(prefix, machines.docker)).toBe(false);
    expect(await hasFreeParts(prefix, machines.put('image', [2, 3]).docker)).toBe(true);
    await taken(machines, holderHere('a deploy', ownerOf(process.ppid)));
    expect(machines.locked()).toEqual([1, 2, 3]);
    expect(await hasFreeParts(prefix, machines.docker)).toBe(false);
  });

  it('refuses another process of this host, and waits for the lock of one that has ended', async () => {
    const machines = deployed();
    const other = spawn('cat');
    onTestFinished(() => void other.kill());
    const lock = await taken(machines, holderHere('drill', ownerOf(other.pid ?? 0)));
    await expect(taken(machines)).rejects.toThrow('"drill" is under way');
    other.stdin.end();
    await once(other, 'close');
    const releasing = { now: () => 0, sleep: async () => lock.release() };
    const next = await takeLock(prefix, machines.docker, me, releasing);
    expect(machines.locked()).toEqual([1, 2, 3]);
    await next.release();
  });

  it('replaces a container that was never started', async () => {
    const machines = deployed().put('state', [1], 'created');
    symlinkSync(JSON.stringify(colleague('ada')), machines.file(1, 'lock'));
    await taken(machines);
    expect(machines.ran('container rm')).toEqual([1]);
  });

  it('is lost with its majority, and not before', async () => {
    const machines = deployed();
    const { lost } = await taken(machines);
    let isLost = false;
    void lost.then(() => (isLost = true));
    const end = async (id: number) => {
      process.kill(Number(readFileSync(machines.file(id, 'pid'), 'utf8')));
      await eventually(
        'its part to end',
        () => machines.locked(),
        (ids) => !ids.includes(id),
        30_000,
      );
      rmSync(machines.file(id, 'image'));
    };
    await end(1);
    expect(await hasFreeParts(prefix, machines.docker)).toBe(false);
    expect(isLost).toBe(false);
    await end(2);
    await lost;
  });

  it('outlasts the reboot of one machine after the other, if each part is taken again', async () => {
    const machines = deployed();
    const lock = await taken(machines);
    let isLost = false;
    void lock.lost.then(() => (isLost = true));
    for (const id of [1, 2, 3]) {
      process.kill(Number(readFileSync(machines.file(id, 'pid'), 'utf8')));
      await eventually(
        'its part to end',
        () => machines.locked(),
        (ids) => !ids.includes(id),
        30_000,
      );
      await lock.retake?.();
      expect([machines.locked(), isLost]).toEqual([[1, 2, 3], false]);
    }
    machines.put('down', [3]);
    await expect(lock.retake?.()).rejects.toThrow('could not be taken again on machine 3');
    await lock.release();
    expect(machines.locked()).toEqual([]);
  });
});

describe('the lock on one machine', () => {
  function oneMachine() {
    const machines = new ScriptedMachines([]).put('image', [0]);
    const docker = openEngines(new Engine('Docker', machines.transport(0)));
    const warnings: string[] = [];
    const isLocked = () => lstatSync(machines.file(0, 'lock'), { throwIfNoEntry: false }) !== undefined;
    const hold = async (holder = me) => {
      const lock = await holdLock(prefix, docker, holder, (line) => warnings.push(line));
      onTestFinished(async () => lock.release());
      return lock;
    };
    const stopEngine = async () => {
      machines.put('down', [0]);
      process.kill(Number(readFileSync(machines.file(0, 'pid'), 'utf8')));
      await eventually('the lock to end', isLocked, (locked) => !locked, 30_000);
    };
    return { machines, docker, warnings, isLocked, hold, stopEngine };
  }

  it('keeps another operator out during the work, and is gone after it', async () => {
    const { docker, hold, isLocked } = oneMachine();
    expect(await withMachines(prefix, 'switchover', async () => Promise.resolve(isLocked()), docker)).toBe(true);
    expect(isLocked()).toBe(false);
    await hold(colleague('ada'));
    await expect(hold()).rejects.toThrow(`"a deploy" is under way on cluster ${prefix} (ada on laptop`);
  });

  it('is taken again when the engine is back', async () => {
    const { machines, hold, isLocked, stopEngine } = oneMachine();
    let isLost = false;
    void (await hold()).lost.then(() => (isLost = true));
    await stopEngine();
    rmSync(machines.file(0, 'down'));
    await eventually('the lock', isLocked, Boolean, 30_000);
    expect(isLost).toBe(false);
  });

  it('is lost to an operator who was faster then', async () => {
    const { machines, hold, stopEngine } = oneMachine();
    const { lost } = await hold();
    await stopEngine();
    symlinkSync(JSON.stringify(colleague('ada')), machines.file(0, 'lock'));
    rmSync(machines.file(0, 'down'));
    await expect(lost).resolves.toBeUndefined();
  });

  it('is done without, aloud, on a full disk, but not on an engine that does not answer', async () => {
    const { machines, hold, warnings } = oneMachine();
    machines.put('full', [0]);
    await hold();
    expect(warnings).toEqual([
      expect.stringMatching(/^warning: the lock of cluster \S+ could not be taken.*no space left/),
    ]);
    machines.put('down', [0]);
    await expect(hold()).rejects.toThrow(UnreachableError);
  });
});
