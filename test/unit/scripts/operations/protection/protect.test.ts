import { describe, expect, it } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import { applyProtection, releaseVolume } from '../../../../../scripts/operations/protection/protect.js';
import { declared } from '../../fake-group.js';
import { fakeDocker, fakeEngine, ok, silentReport } from '../../fakes.js';
import { openEngines } from '../../../../../scripts/access/engines.js';

/** An engine that keeps holders and markers, and notes the held volumes after every change. */
class Engine {
  readonly holders = new Map<string, { state: string; labels: string[] }>();
  readonly marked = new Set<string>();
  readonly history: string[][] = [];
  refusesToRun = false;
  readonly engines = openEngines(fakeEngine((args) => this.#answer(args)));

  get held(): string[] {
    return [...new Set([...this.holders.values()].map(({ labels }) => labels[1] ?? ''))].sort();
  }

  async apply(cluster: HookCluster): Promise<void> {
    const docker = fakeDocker([], (container, [program]) => {
      if (program === 'touch') this.marked.add(container);
      else this.marked.delete(container);
      return ok();
    });
    await applyProtection(cluster, { docker: { ...docker, ...this.engines }, report: silentReport() });
  }

  #answer([command, ...args]: readonly string[]) {
    const after = (option: string) => args.filter((_, index) => args[index - 1] === option);
    if (command === 'ps') {
      return {
        stdout: [...this.holders]
          .map(([name, { state, labels }]) => [name, name, ...labels, state].join('\t'))
          .join('\n'),
      };
    }
    if (command === 'run' && this.refusesToRun) return { stdout: '', exitCode: 125, stderr: 'no space left on device' };
    const labels = after('--label').map((label) => label.slice(label.indexOf('=') + 1));
    if (command === 'run') this.holders.set(after('--name').join(), { state: 'running', labels });
    if (command === 'start') Object.assign(this.holders.get(args.join()) ?? {}, { state: 'running' });
    if (command === 'rm') for (const name of args) this.holders.delete(name);
    this.history.push(this.held);
    return { stdout: '' };
  }
}

const on = (nodes: number, changes: Partial<HookCluster> = {}) => declared(nodes, { protectData: true, ...changes });
const ofTwo = ['pgraft-backups', 'pgraft-primary-data', 'pgraft-replica1-data'];

async function protectedEngine(): Promise<Engine> {
  const engine = new Engine();
  await engine.apply(on(2));
  engine.history.length = 0;
  return engine;
}

describe('applying protectData', () => {
  it('holds the volume of each server and the backups, and marks each server', async () => {
    const engine = await protectedEngine();
    expect(engine.held).toEqual(ofTwo);
    expect([...engine.marked]).toEqual(['pgraft-primary', 'pgraft-replica1']);
  });

  it('changes no holder the second time', async () => {
    const engine = await protectedEngine();
    await engine.apply(on(2));
    expect(engine.history).toEqual([]);
  });

  it('starts a stopped holder, and replaces a missing one', async () => {
    const engine = await protectedEngine();
    const [first = '', second = ''] = engine.holders.keys();
    engine.holders.delete(first);
    Object.assign(engine.holders.get(second) ?? {}, { state: 'exited' });
    await engine.apply(on(2));
    expect([...engine.holders.values()].map(({ state }) => state)).toEqual(Array(3).fill('running'));
  });

  it('never leaves a volume without a holder while the cluster grows and its ports change', async () => {
    const engine = await protectedEngine();
    await engine.apply(on(3));
    for (const held of engine.history) expect(held).toEqual(expect.arrayContaining(ofTwo));
    expect(engine.held).toEqual([...ofTwo, 'pgraft-replica2-data']);
    const ports = [...engine.holders.values()].map(({ labels }) => labels[2]);
    expect(ports).toEqual(Array(4).fill('5432,7001,5433,7002,5434,7003'));
  });

  it('fails, and keeps the old holders, when a new one does not start', async () => {
    const engine = await protectedEngine();
    engine.refusesToRun = true;
    await expect(engine.apply(on(3))).rejects.toThrow('no space left on device');
    expect(engine.held).toEqual(ofTwo);
  });

  it('removes holders and markers when it is off', async () => {
    const engine = await protectedEngine();
    await engine.apply(declared(2));
    expect([engine.held, engine.marked.size]).toEqual([[], 0]);
  });
});

describe('a server that has left', () => {
  it('releases its own volume only', async () => {
    const engine = await protectedEngine();
    await releaseVolume(2, on(1), engine.engines);
    expect(engine.held).toEqual(['pgraft-backups', 'pgraft-primary-data']);
  });

  it('keeps its holder while it is still declared', async () => {
    const engine = await protectedEngine();
    await releaseVolume(2, on(2), engine.engines);
    expect(engine.held).toEqual(ofTwo);
  });
});
