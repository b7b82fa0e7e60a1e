import { describe, expect, it, vi } from 'vitest';
import type { Preference } from '../../../../../scripts/access/preference.js';
import { preferPrimary } from '../../../../../scripts/operations/leader/prefer.js';
import { restReturn } from '../../../../../scripts/operations/machines/rest-return.js';
import { fakeLive } from '../../fake-cluster.js';
import { declared } from '../../fake-group.js';
import { container, failed, fakeDocker, healthyView, ok, silentReport, withNode } from '../../fakes.js';

describe('the step that applies preferredPrimary', () => {
  /** Server 1 leads, and no standby streams. */
  async function apply(preferredPrimary: number | undefined, inForce?: Partial<Preference>, view = healthyView(3)) {
    const { opened, asked } = fakeLive(3, (text) =>
      /pg_stat_(replication|activity)|pgraft_set_config/.test(text) ? [] : undefined,
    );
    const preference = inForce && {
      ids: [1],
      rests: false,
      returns: 0,
      state: '',
      candidate: 0,
      seconds: 0,
      ...inForce,
    };
    const nodes = view.nodes.map((node) => ({ ...node, raft: { ...node.raft, preference } }));
    const notes: string[] = [];
    await preferPrimary({
      cluster: declared(3, { preferredPrimary }),
      hook: undefined,
      storedBy: undefined,
      docker: opened.docker,
      report: { ...silentReport(), note: (line) => void notes.push(line) },
      withLive: async (work) => work(opened),
      healthy: { ...view, nodes },
    });
    return { notes, calls: asked.flatMap((text) => /pgraft_(set_config|transfer_leadership)/.exec(text)?.[1] ?? []) };
  }

  it.each([
    ['without a preference', undefined, undefined, []],
    ['with the same', 1, {}, []],
    ['for a new one', 1, undefined, ['set_config']],
    ['to end a rest', 1, { rests: true }, ['set_config']],
    ['to end a back-off', 1, { returns: 2 }, ['set_config']],
    ['to remove it', undefined, {}, ['set_config']],
  ])('writes only what differs: %s', async (_, preferredPrimary, inForce, calls) => {
    expect(await apply(preferredPrimary, inForce)).toEqual({ calls, notes: [] });
  });

  it('leaves a rest alone while the preferred server has damaged pages', async () => {
    const { postgres } = healthyView(3).nodes[1] ?? {};
    const damaged = withNode(
      healthyView(3),
      2,
      postgres?.accepting ? { postgres: { ...postgres, checksumFailures: 1 } } : {},
    );
    expect((await apply(2, { ids: [2], rests: true }, damaged)).calls).toEqual([]);
  });

  it('warns, and does not fail, if the preferred server cannot take over', async () => {
    expect(await apply(2)).toEqual({
      calls: ['set_config'],
      notes: [expect.stringMatching(/^warning: the preferred primary does not lead yet: .*does not stream/)],
    });
  });
});

describe('an operation', () => {
  function servers(answers: readonly (string | undefined)[]) {
    const touched: string[] = [];
    const docker = fakeDocker([container(1)], (_, command) => {
      const answer = answers[Math.min(touched.push(command.join(' ')), answers.length) - 1];
      return answer === undefined ? failed('it is stopping') : ok(`${answer}\n`);
    });
    return { docker, touched };
  }

  it('is shown to the servers before it begins, and until it ends, also once the setting is gone', async () => {
    const { docker, touched } = servers(['yes', 'no']);
    const ended = new AbortController();
    await restReturn('pgraft', docker, ended.signal, 1);
    expect(touched[0]).toContain('touch /dev/shm/pgraft-node.operation');
    await vi.waitFor(() => {
      expect(touched.length).toBeGreaterThan(3);
    });
    ended.abort();
  });

  it('asks until a server has said that nothing is preferred', async () => {
    const [without, control] = [servers([undefined, undefined, 'no']), servers(['yes'])];
    const ended = new AbortController();
    await restReturn('pgraft', without.docker, ended.signal, 1);
    await restReturn('pgraft', control.docker, ended.signal, 1);
    await vi.waitFor(() => {
      expect(control.touched.length).toBeGreaterThan(10);
    });
    ended.abort();
    expect(without.touched).toHaveLength(3);
  });
});
