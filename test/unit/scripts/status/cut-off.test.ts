/** What the status and the commands claim while this computer cannot reach a majority of the machines. */
import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { planSwitchover } from '../../../../scripts/operations/leader/switchover-plan.js';
import { whyNotRemovable } from '../../../../scripts/operations/members/remove-member-plan.js';
import { shortStatus } from '../../../../scripts/status/short-status.js';
import { statusJson, statusPage } from '../../../../scripts/status/status-page.js';
import { three, viewOn, withSilentMachine } from '../fake-machines.js';
import { withNode } from '../fakes.js';

function withoutMachines(ids: readonly number[], { isHeard = true, states = three } = {}): ClusterView {
  return ids.reduce((view, id) => withSilentMachine(view, id, { isHeard }), viewOn(states));
}

function changed(view: ClusterView, id: number, part: 'raft' | 'postgres', changes: object): ClusterView {
  const nodes = view.nodes.map((node) => (node.id === id ? { ...node, [part]: { ...node[part], ...changes } } : node));
  return { ...view, nodes };
}

const leaderless = (view: ClusterView) => changed(view, 3, 'raft', { state: 'candidate', leaderId: 0 });
const isolated = leaderless(withoutMachines([1, 2], { isHeard: false }));
const unknown = 'whether the cluster accepts writes is not known';

describe('while only one of three machines answers', () => {
  it.each([
    ['is the primary', withoutMachines([2, 3]), 'pgraft-primary accepts writes'],
    [
      'is the primary, and hears machines that are marked lost',
      withoutMachines([2, 3], { states: { 1: 'active', 2: 'lost', 3: 'lost' } }),
      'pgraft-primary accepts writes',
    ],
    [
      'is a primary without standbys',
      changed(withoutMachines([2, 3], { isHeard: false }), 1, 'postgres', { streams: [] }),
      'commits wait on pgraft-primary',
    ],
    [
      'is being promoted',
      changed(withoutMachines([2, 3]), 1, 'raft', { role: 'promoting', writable: false }),
      'pgraft-primary leads, but accepts no writes yet',
    ],
    ['follows a leader', withoutMachines([1, 2]), unknown],
    ['knows no leader', isolated, unknown],
  ])('both forms of the status have the same verdict if its server %s', (_, view, writes) => {
    const verdict = `is not healthy: 1 of 3 servers answers, and ${writes}\n`;
    expect(statusPage(view)).toContain(verdict);
    expect(shortStatus(view)).toContain(verdict);
    expect(statusPage(view)).not.toMatch(/writes wait|no majority/);
    expect(JSON.parse(statusJson(view))).toMatchObject({ healthy: false, quorum: { up: 1, needed: 2, met: false } });
  });

  it.each([
    ['follows a leader', withoutMachines([1, 2])],
    ['knows no leader', isolated],
  ])('no line denies that there is a primary if its server %s', (_, view) => {
    expect(statusPage(view)).toContain('Leader: not known');
    expect(statusPage(view)).not.toMatch(/no server accepts|no Raft leader|not streaming/);
  });

  it('a command that is refused does not deny it either', () => {
    const reason = '1 of 3 voters answers, and whether the others have a leader is not known';
    expect(() => planSwitchover(isolated)).toThrow(
      `no server is known to accept writes, so a switchover is not possible: ${reason}`,
    );
    expect(whyNotRemovable(isolated, 3)).toContain(`no server is known to accept writes: ${reason}`);
  });
});

it('writes are known to wait if even the machine that does not answer would make no majority', () => {
  const stopped = {
    docker: { status: 'exited', health: undefined, since: undefined, onNetwork: true },
    postgres: { accepting: false, problem: 'connect ECONNREFUSED' },
    raft: { available: false, problem: 'connect ECONNREFUSED' },
  } as const;
  const page = statusPage(withNode(withNode(withoutMachines([3], { isHeard: false }), 1, stopped), 2, stopped));
  expect(page).toContain('Cluster is not healthy: 0 of 3 servers up: no majority (2), writes wait');
  expect(page).toContain('0 of 3 voters answer, but a majority needs 2, so writes wait');
});
