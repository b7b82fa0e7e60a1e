import { describe, expect, it } from 'vitest';
import { found, notYet, waitUntil } from '../../../../scripts/lib/wait.js';
import type { NodeState } from '../../../../scripts/access/node-state.js';
import { notYetIn } from '../../../../scripts/status/outlook.js';
import type { ClusterView, NodeView } from '../../../../scripts/access/view.js';
import { settle } from '../../../../scripts/operations/shared/settle.js';
import { fakeClock, healthyView, state, withNode } from '../fakes.js';

const minute = 60_000;

/** Node 2 without PostgreSQL, its entry point in this state. */
function inState(changes: Partial<NodeState>, problem = 'connect ECONNREFUSED'): ClusterView {
  const silent = { accepting: false, problem } as const;
  const entryPoint = { asked: true, state: state(changes) } as const;
  return withNode(healthyView(3), 2, { postgres: silent, raft: { available: false, problem }, entryPoint });
}
const docked = (changes: Partial<NodeView['docker']>): ClusterView => {
  const view = healthyView(3);
  const [, node] = view.nodes;
  if (node === undefined) throw new Error('there are three');
  return withNode(view, 2, { docker: { ...node.docker, ...changes } });
};

/** How npm start ends, and after how many milliseconds, when the cluster is what `at` says. */
async function outcome(at: (ms: number) => ClusterView) {
  const clock = fakeClock();
  const start = clock.now();
  const ended = await settle(() => Promise.resolve(at(clock.now() - start)), clock).then(
    () => 'healthy',
    (error: unknown) => String(error),
  );
  return { ended, took: clock.now() - start };
}

const refused = 'cannot log in to pgraft-primary: FATAL: permission denied for database "postgres"; npm start';
const searching = {
  phase: 'rejoining',
  reason: 'searching',
  message: `looks for the confirmed primary of term 7 or newer: ${refused}`,
} as const;

describe('a wait for what cannot come', () => {
  it.each([
    ['a login that is refused', inState({ ...searching, obstacle: 'permission' }), refused],
    [
      'a server that refuses to start',
      inState({ phase: 'refused', message: 'of another cluster' }),
      'of another cluster',
    ],
    [
      'a server that ends at each start',
      inState({ phase: 'starting', reason: 'crashing', message: 'PostgreSQL ended with status 1 (no such library)' }),
      'no such library',
    ],
    ['a stopped container', docked({ status: 'exited' }), 'docker start pgraft-replica1 brings it back'],
    ['a server that is cut off', docked({ onNetwork: false }), 'docker network connect'],
    [
      'a password that was changed',
      inState({ phase: 'running' }, 'password authentication failed for user "postgres"'),
      'pgraft-node secret superuser',
    ],
  ])('ends within half a minute, with server, cause and remedy: %s', async (_, view, cause) => {
    const { ended, took } = await outcome(() => view);
    expect(took).toBeLessThan(30_000);
    expect(ended).toContain('pgraft-replica1: ');
    expect(ended).toContain(cause);
    expect(ended).toContain('this does not end by itself');
  });

  it('ends also where the server starts in between, to see whether it can follow', async () => {
    const refusing = inState({ ...searching, obstacle: 'permission' });
    const { ended, took } = await outcome((ms) => (ms % 14_000 < 10_000 ? refusing : inState({ phase: 'starting' })));
    expect(ended).toContain(refused);
    expect(took).toBeLessThan(minute);
  });

  it('ends after two minutes where a primary is looked for that an older image does not tell about', async () => {
    const { took } = await outcome(() =>
      inState({ phase: 'rejoining', reason: 'searching', message: 'looks for the confirmed primary of term 7' }),
    );
    expect(took).toBeLessThan(2.5 * minute);
  });
});

describe('a wait for what comes', () => {
  it('goes on where a hindrance ends in time', async () => {
    const { ended } = await outcome((ms) => (ms < 15_000 ? docked({ status: 'exited' }) : healthyView(3)));
    expect(ended).toBe('healthy');
  });

  it('goes on for hours while bytes are copied, and shows them', async () => {
    const clock = fakeClock();
    const slow = { now: () => clock.now(), sleep: async () => clock.sleep(5_000) };
    const told: string[] = [];
    const copying = (bytes: number): ClusterView => {
      const view = inState({ phase: 'cloning', reason: 'copying', message: 'copies the data of pgraft-primary:5432' });
      const primary = view.nodes[0]?.postgres;
      if (primary?.accepting !== true) throw new Error('it accepts');
      return withNode(view, 1, { postgres: { ...primary, copies: [{ name: 'replica1', bytes }] } });
    };
    const look = () => Promise.resolve(clock.now() < 180 * minute ? copying(clock.now() * 1_000) : healthyView(3));
    await settle(look, slow, (line) => told.push(line));
    expect(told.at(-1)).toMatch(/copies the data of pgraft-primary:5432 \(\d+\.\d GiB so far\)$/);
  });

  it('goes on for hours while a rewind copies, which the primary does not report', async () => {
    const clock = fakeClock();
    const slow = { now: () => clock.now(), sleep: async () => clock.sleep(5_000) };
    const rewinding = () => inState({ phase: 'rejoining', reason: '', message: 'rewinds', copied: clock.now() });
    const look = () => Promise.resolve(clock.now() < 180 * minute ? rewinding() : healthyView(3));
    await settle(look, slow, () => undefined);
    expect(clock.now()).toBeGreaterThanOrEqual(180 * minute);
  });

  it('goes on while a server replays its WAL, and ends when that stands still', async () => {
    const clock = fakeClock();
    const probe = () => {
      const segment = Math.min(Math.floor(clock.now() / 30_000), 20);
      const view = inState({
        phase: 'starting',
        reason: 'replaying',
        message: `replays its WAL, now at segment ${segment}`,
      });
      return Promise.resolve(clock.now() < 8 * minute ? notYetIn(view, 'it replays') : found(true));
    };
    await expect(waitUntil('it', probe, { deadline: minute, fix: 'look', clock })).resolves.toBe(true);
    const still = () => Promise.resolve(notYet('it replays', { moving: 'segment 1' }));
    await expect(waitUntil('it', still, { deadline: minute, fix: 'look', clock })).rejects.toThrow('waited 1m');
  });
});
