import { describe, expect, it } from 'vitest';
import type { ClusterView, LinkView, NetworkView } from '../../../../scripts/access/view.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { review } from '../../../../scripts/plan/review.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { failoverSafety, failoverSentence } from '../../../../scripts/status/failover.js';
import { problemsOf, problemsOfMembers } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { healthyView, withNode } from '../fakes.js';
import { deployed, planOf, type World } from '../plan/worlds.js';

const raft = (from: number, to: number): LinkView => ({ from, to, port: 'raft', number: 7000 + to });
const postgres = (from: number, to: number): LinkView => ({ from, to, port: 'postgres', number: 5432 });

function withNetwork(count: number, network: NetworkView | undefined): ClusterView {
  const view = healthyView(count);
  const own = view.nodes[0]?.raft;
  if (own?.available !== true) throw new Error('node 1 is the primary');
  return withNode(view, 1, { raft: { ...own, network } });
}

const breaking = (count: number, ...broken: LinkView[]) => withNetwork(count, { broken, unchecked: [] });
const apart =
  'no standby could take over, because pgraft-replica1 does not reach Raft port 7003 of pgraft-replica2; ' +
  'check the firewalls and routes between them';

describe('a broken link', () => {
  it('between the two standbys of three makes failover unsafe and the cluster unhealthy, but no member', () => {
    const view = breaking(3, raft(2, 3));
    expect(failoverSentence(view)).toBe(`no: ${apart}`);
    expect(problemsOf(view)).toEqual([apart]);
    expect(remarksOf(view)).toEqual([]);
    expect(problemsOfMembers(view)).toEqual([]);
  });

  it.each([
    { count: 3, safe: true, broken: [postgres(2, 3)] },
    { count: 3, safe: false, broken: [postgres(2, 3), postgres(3, 2)] },
    { count: 3, safe: true, broken: [postgres(1, 2), postgres(1, 3)] },
    { count: 5, safe: true, broken: [raft(2, 3), raft(2, 4), raft(2, 5)] },
    { count: 5, safe: false, broken: [raft(2, 4), raft(2, 5), raft(4, 3), raft(5, 3)] },
  ])('is a problem or a remark, by whether a standby could take over: %j', ({ count, safe, broken }) => {
    const view = breaking(count, ...broken);
    expect(failoverSafety(view).safe).toBe(safe);
    expect(problemsOf(view)).toHaveLength(safe ? 0 : 1);
    expect([...problemsOf(view), ...remarksOf(view)].join().match(/does not reach/g)).toHaveLength(broken.length);
  });

  it('matters once a standby that would bridge it is down', () => {
    const view = breaking(5, postgres(2, 3), postgres(3, 4), postgres(4, 2));
    expect(failoverSafety(view).safe).toBe(true);
    const down = withNode(view, 5, { raft: { available: false, problem: 'connect ECONNREFUSED' } });
    expect(failoverSentence(down)).toMatch(/^no: no standby could take over, because pgraft-replica1 does not reach/);
  });
});

describe('a link that was not checked', () => {
  it.each([undefined, { broken: [], unchecked: [raft(2, 3)] }])('is said, and is no problem: %j', (network) => {
    const view = withNetwork(3, network);
    expect(statusPage(view)).toContain('Failover safe now: yes\n- it was not checked whether the standbys reach');
    expect(problemsOf(view)).toEqual([]);
  });

  it('is not said if the failover does not depend on it', () => {
    expect(failoverSafety(withNetwork(5, { broken: [], unchecked: [raft(2, 3)] }))).toEqual({
      safe: true,
      reasons: [],
    });
  });
});

describe('the review', () => {
  const roll = { postgresSettings: { max_connections: '300' } };
  const reviewed = (view: ClusterView, after: Partial<World>) =>
    review({
      ...{
        prefix: 'pgraft',
        firstUnfinished: false,
        shrinkBelowMajority: false,
        others: [],
        obstacles: [],
        remarks: [],
      },
      changes: changesOf('pgraft', readPlan(planOf(deployed, { ...deployed, ...after }))),
      situation: { kind: 'live', view },
    });

  it('is Careful while the standbys are apart, and names them without a change too', () => {
    const view = breaking(3, raft(2, 3));
    expect(reviewed(view, roll)).toMatchObject({ level: 'careful', cares: [expect.stringContaining(apart)] });
    expect(reviewed(view, {})).toMatchObject({ level: 'none', remarks: [expect.stringContaining(apart)] });
  });

  it('remarks on a link that a failover does not need', () => {
    const remarks = [expect.stringContaining('pgraft-replica1 does not reach PostgreSQL port 5432 of pgraft-replica2')];
    expect(reviewed(breaking(3, postgres(2, 3)), roll)).toMatchObject({ level: 'safe', remarks });
  });

  it('lets servers without a picture be upgraded', () => {
    expect(reviewed(withNetwork(3, undefined), roll)).toMatchObject({ level: 'safe', outcome: 'succeeds' });
  });
});
