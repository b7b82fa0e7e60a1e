import { describe, expect, it } from 'vitest';
import type { NodeState } from '../../../../../scripts/access/node-state.js';
import type { NodeView } from '../../../../../scripts/access/view.js';
import { isMember, whyLeavingIsDone, whyRollingIsDone } from '../../../../../scripts/operations/members/departure.js';
import { healthyView, state, withNode } from '../../fakes.js';

const slot = { prefix: 'pgraft', node: 3, container: 'pgraft-replica2' } as const;
const serving = { member: true, containerExists: true };

describe('a server that leaves', () => {
  const leave = { hook: 'leave', ...slot, present: 'yes' } as const;

  it('has something to do while it is a member', () => {
    expect(whyLeavingIsDone(leave, serving)).toBeUndefined();
  });

  it('just goes when it never was there, or is no member', () => {
    expect(whyLeavingIsDone({ ...leave, present: 'no' }, serving)).toBe('no server had the id 3');
    expect(whyLeavingIsDone(leave, { ...serving, member: false })).toBe(
      'pgraft-replica2 is no member of the Raft group',
    );
  });
});

describe('a server that is replaced', () => {
  const roll = { hook: 'roll', ...slot, present: 'yes', containerId: 'abc', raftAddress: '' } as const;

  it('has something to do while its container is there', () => {
    expect(whyRollingIsDone(roll, serving)).toBeUndefined();
  });

  it('just goes when its container is gone, there was none, or it is no member', () => {
    expect(whyRollingIsDone(roll, { ...serving, containerExists: false })).toBe(
      'pgraft-replica2 is gone already and is recreated',
    );
    expect(whyRollingIsDone({ ...roll, present: 'no', containerId: '' }, serving)).toBe('no server had the id 3');
    expect(whyRollingIsDone(roll, { ...serving, member: false })).toContain('is no member');
  });
});

describe('isMember', () => {
  const silent = { ...healthyView(2), members: [] };
  const asked = (formation: NodeState['formation']): Partial<NodeView> => ({
    entryPoint: { asked: true, state: state({ data: 'present', formation }) },
  });
  const status = (word: string): Partial<NodeView> => ({
    docker: { status: word, health: undefined, since: undefined, onNetwork: true },
  });

  it('follows the Raft configuration, and is true in doubt', () => {
    expect(isMember(healthyView(3), 3, true)).toBe(true);
    expect(isMember(healthyView(3), 4, true)).toBe(false);
    expect(isMember({ ...healthyView(3), members: [] }, 4, true)).toBe(true);
  });

  it('is false when nothing of the cluster is left', () => {
    expect(isMember(undefined, 4, true)).toBe(false);
  });

  it('is false before the group has formed, once every running server has confirmed that', () => {
    const one = withNode(silent, 1, asked('token'));
    expect(isMember(one, 1, false)).toBe(true);
    expect(isMember(withNode(one, 2, asked('none')), 1, undefined)).toBe(false);
    expect(isMember(withNode(one, 2, asked('consumed')), 1, false)).toBe(true);
    expect(isMember(withNode(one, 2, { entryPoint: { asked: false, problem: 'no answer' } }), 1, false)).toBe(true);
  });

  it('is false when a server is down and this machine knows that no group has formed', () => {
    const one = withNode(silent, 1, asked('token'));
    expect(isMember(withNode(one, 2, status('exited')), 1, false)).toBe(false);
    expect(isMember(withNode(one, 2, status('exited')), 1, true)).toBe(true);
    expect(isMember(withNode(one, 2, status('exited')), 1, undefined)).toBe(true);
    expect(isMember(withNode(one, 2, status('paused')), 1, false)).toBe(true);
  });

  it('is false when a server was never started and nothing is recorded', () => {
    const one = withNode(silent, 1, asked('none'));
    expect(isMember(withNode(one, 2, status('created')), 1, undefined)).toBe(false);
    expect(isMember(withNode(one, 2, status('created')), 1, true)).toBe(true);
  });
});
