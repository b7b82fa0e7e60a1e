import { expect, it } from 'vitest';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { whyNotRestartable } from '../../../../scripts/operations/members/roll-plan.js';
import { problemOf, quorumOf } from '../../../../scripts/status/health.js';
import { healthyView, state, withNode } from '../fakes.js';

const session = 'pid 7 of shop in database app';

function withJob(spansCheckpoint: boolean): ClusterView {
  const view = healthyView(3);
  const postgres = view.nodes[0]?.postgres;
  if (postgres?.accepting !== true) throw new Error('the view has no primary');
  const overflowed = [{ pid: 7, role: 'shop', database: 'app', spansCheckpoint }];
  return withNode(view, 1, { postgres: { ...postgres, overflowed } });
}

const starting = withNode(withJob(true), 2, {
  postgres: { accepting: false, problem: 'not yet' },
  raft: { available: false, problem: 'not yet' },
  entryPoint: { asked: true, state: state({ phase: 'starting', data: 'present' }) },
});

it('a standby that waits for a transaction counts as a voter only while the leader hears it', () => {
  const heard = { ...starting, members: starting.members.map((member) => ({ ...member, lastHeartbeatMs: 20 })) };
  expect([quorumOf(heard).up, quorumOf(starting).up]).toEqual([3, 2]);
  expect(problemOf(heard, 2)).toMatch(new RegExp(`votes and confirms commits.*${session}`));
  expect(problemOf(starting, 2)).toMatch(new RegExp(`it streams.*${session}`));
});

it('only a transaction that spans the checkpoint holds up a restart, and only that of a standby', () => {
  expect(whyNotRestartable(withJob(true), 2)).toContain(session);
  expect(whyNotRestartable(withJob(false), 2)).toBeUndefined();
  expect(whyNotRestartable(withJob(true), 1)).toBeUndefined();
});
