import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { reviewText } from '../../../../scripts/plan/markdown.js';
import { review, type Review } from '../../../../scripts/plan/review.js';
import { withRestarts, type ReviewInput } from '../../../../scripts/plan/situation.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';
import { machinesAcross } from '../fake-machines.js';
import { healthyView, withNode } from '../fakes.js';
import { deployed, planOf, type World } from './worlds.js';

const roll = { image: 'postgres-pgraft:17-ffffffffffff' };

/** Server 1 leads. */
function reviewed(before: Partial<World> | undefined, after: Partial<World>, more: Partial<ReviewInput>): Review {
  const world = before && { ...deployed, ...before };
  return review({
    prefix: 'pgraft',
    shrinkBelowMajority: false,
    firstUnfinished: false,
    changes: changesOf('pgraft', readPlan(planOf(world, { ...deployed, ...before, ...after }))),
    situation: world ? { kind: 'live', view: healthyView(world.nodes) } : { kind: 'absent' },
    others: [],
    obstacles: [],
    remarks: [],
    ...more,
  });
}

const live = (view: ClusterView) => ({ situation: { kind: 'live', view } as const });
const { raft } = healthyView(3).nodes[0] ?? {};
const paused = withNode(healthyView(3), 1, raft?.available ? { raft: { ...raft, failoverEnabled: false } } : {});
const lowered = [{ max_connections: '200' }, { max_connections: '150' }].map((postgresSettings) => ({
  postgresSettings,
}));
const steps = ({ zones }: Review) => zones?.steps.map(({ when, mayFail }) => `${when}: ${mayFail.join('')}`);

describe('the review of zones', () => {
  it('calls a first deploy over three zones Safe', () => {
    const made = reviewed(undefined, { nodes: 5 }, { machines: machinesAcross('aabbc') });
    expect(made.level).toBe('safe');
    expect(reviewText(made)).toContain('- **Zones**: a (1, 2), b (3, 4) and c (5). Any one zone may fail');
    expect(reviewText(made)).not.toContain('### Zones');
  });

  it.each([
    ['aab', [/^Zone a has 2 of the 3 servers: writes stop if it fails, and it may have the only copies.* add a third/]],
    ['aabb', [/^Zone a has 2 of the 4 servers: writes stop if it fails\. Of two/, /^Zone b /]],
    ['aabc', [/^Zone a has 2 of the 4 .*Spread an odd number/]],
    ['aaa', [/^Zone a has 3 of the 3 /]],
  ])('is Careful, and names each zone that is needed, for %s', (zones, cares) => {
    const made = reviewed(undefined, { nodes: zones.length }, { machines: machinesAcross(zones) });
    expect(made).toMatchObject({ level: 'careful', cares: cares.map((care): unknown => expect.stringMatching(care)) });
  });

  it('follows a roll server by server', () => {
    const made = reviewed({ nodes: 5 }, roll, { machines: machinesAcross('aabbc') });
    expect(steps(made)).toEqual([
      'now: abc',
      'while pgraft-replica1 is replaced: ac',
      'while pgraft-replica2 is replaced: bc',
      'while pgraft-replica3 is replaced: bc',
      'while pgraft-replica4 is replaced: c',
      'while pgraft-primary is replaced: ac',
      'afterwards: abc',
    ]);
    expect(reviewText(made)).toMatch(/### Zones\n\n.*\n.*\n\| now \| a, b, c \|\n/);
  });

  it('finds the step of a growth and of a shrink in which a zone is needed', () => {
    expect(steps(reviewed({}, { nodes: 5 }, { machines: machinesAcross('abcab') }))).toEqual([
      'now: abc',
      'while pgraft-replica3 is added: abc',
      'while pgraft-replica4 is added: bc',
      'afterwards: abc',
    ]);
    const machines = machinesAcross('abcab', { 4: 'leaving', 5: 'leaving' });
    expect(steps(reviewed({ nodes: 5 }, { nodes: 3 }, { machines }))).toEqual([
      'now: abc',
      'while pgraft-replica3 and pgraft-replica4 leave: c',
      'afterwards: abc',
    ]);
  });

  it('counts a server that is down', () => {
    const view = withNode(healthyView(3), 3, { raft: { available: false, problem: 'down' } });
    const made = reviewed({}, {}, { machines: machinesAcross('abc'), ...live(view) });
    expect(steps(made)).toEqual(['now: c', 'afterwards: c']);
  });

  it("needs the primary's zone while failover is paused, also by the deploy", () => {
    const machines = machinesAcross('abc');
    const made = reviewed({}, {}, { machines, ...live(paused) });
    expect(reviewText(made)).toContain('| now | b, c |\n| afterwards | b, c |');
    expect(steps(reviewed(lowered[0], lowered[1] ?? {}, { machines }))?.[1]).toBe('while pgraft-primary is replaced: ');
  });

  it('has released servers replaced in the usual order, and restarted afterwards for a lowered limit', () => {
    const released = withNode(healthyView(3), 1, raft?.available ? { raft: { ...raft, pauseLimit: null } } : {});
    const made = reviewed(lowered[0], lowered[1] ?? {}, { machines: machinesAcross('abc'), ...live(released) });
    expect(steps(made)).toEqual([
      'now: abc',
      'while pgraft-replica1 is replaced: b',
      'while pgraft-replica2 is replaced: c',
      'while pgraft-primary is replaced: a',
      'while the servers restart for the lowered limit: ',
      'afterwards: abc',
    ]);
  });

  it('counts a lost machine as down although the cluster was not read', () => {
    const situation = { kind: 'unknown', problem: 'not asked', withoutDocker: true } as const;
    const made = reviewed({}, { nodes: 2 }, { machines: machinesAcross('abc', { 3: 'lost' }), situation });
    expect(steps(made)?.[0]).toBe('before, if the servers are healthy: c');
  });

  it('resumes a growth with the servers that are no voters yet', () => {
    const made = reviewed({ nodes: 4 }, { nodes: 5 }, { machines: machinesAcross('abcab'), ...live(healthyView(3)) });
    expect(steps(made)).toContain('while pgraft-replica4 is added: bc');
  });

  it('does not take an unfinished deploy for new zones', () => {
    const world = { ...deployed, placement: { zones: 'a=1 b=2 c=3', preferredPrimary: '1' } };
    const drift = { tainted: ['terraform_data.join'], gone: ['terraform_data.version'] };
    expect(changesOf('pgraft', readPlan(planOf(world, world, drift)))).toMatchObject({
      placement: { preferredPrimary: undefined, zones: false },
      unfinished: ['terraform_data.join', 'terraform_data.version'],
    });
  });

  it('does not take new zones for an unfinished deploy', () => {
    const made = reviewed({}, { placement: { zones: 'a=1 b=2 c=3' } }, { machines: machinesAcross('abc') });
    expect(made).toMatchObject({ level: 'safe', verdict: expect.stringMatching(/^changes the zones;/) as unknown });
  });
});

describe('the review of preferredPrimary', () => {
  const prefers = (preferredPrimary: string) => ({ placement: { preferredPrimary } });

  it('is Careful when it is first set, and names the switchover', () => {
    const made = reviewed({}, prefers('3'), { preferred: [3] });
    expect(made.verdict).toBe(
      'prefers server 3 as the primary; all data is kept, and writes wait once, for some tenths of a second, while leadership moves.',
    );
    expect(made.cares).toEqual([expect.stringContaining('That ends open sessions')]);
    expect(made.procedure).toMatchObject({
      atOnce: 1,
      steps: ['pgraft-replica2 (preferred): takes over by a switchover, if it is healthy'],
      leadership:
        'pgraft-primary leads. Leadership moves to the preferred primary, pgraft-replica2, if that is healthy.',
    });
  });

  it('moves nothing if a preferred server leads, or the setting is removed', () => {
    expect(reviewed(prefers('2'), prefers('a'), { preferred: [1, 2] })).toMatchObject({
      level: 'safe',
      verdict: 'prefers zone a as the primary; all data is kept, and no write has to wait.',
    });
    expect(reviewed(prefers('2'), { placement: {} }, {}).verdict).toMatch(/^ends the preference .* no write has to/);
  });

  it('counts the second switchover of a roll', () => {
    const { verdict, procedure } = reviewed(prefers('1'), roll, { preferred: [1] });
    expect(verdict).toContain('writes wait up to twice');
    expect(procedure.steps.at(-1)).toMatch(/^pgraft-primary \(preferred\)/);
  });

  it.each([
    [1, 3, 1, 'no'],
    [1, 3, 3, 'yes'],
    [1, 2, 2, 'yes'],
    [2, 3, 3, 'yes'],
    [3, 5, 5, 'yes'],
  ])('of a growth from %i to %i that prefers server %i, with a roll or without', (before, nodes, id, moves) => {
    for (const rolled of [{}, roll]) {
      const { procedure } = reviewed({ nodes: before }, { nodes, ...rolled, ...prefers(`${id}`) }, { preferred: [id] });
      expect(procedure.leadershipMoves).toBe(moves);
      expect(procedure.steps.at(-1)?.includes('(preferred): takes over')).toBe(moves === 'yes');
    }
  });

  it('times the switchover by the servers that there are after a growth', () => {
    const growth = (before: number, nodes: number) =>
      reviewed({ nodes: before }, { nodes, ...prefers(`${nodes}`) }, { preferred: [nodes] }).verdict;
    expect(growth(1, 2)).toContain('for a second or so');
    expect(growth(2, 3)).toContain('for some tenths of a second');
  });

  it('lets a new server take over in a restart, which follows the growth', () => {
    const one = { ...deployed, nodes: 1 };
    const grown = changesOf('pgraft', readPlan(planOf(one, { ...deployed, ...prefers('1') })));
    const changes = withRestarts(grown, [{ container: 'pgraft-primary', settings: ['cron.timezone'] }]);
    expect(reviewed(one, {}, { changes }).procedure).toMatchObject({ leadershipMoves: 'yes', interrupts: false });
    expect(reviewed(one, {}, { changes, preferred: [1] }).verdict).toContain('writes wait up to twice');
  });

  it('reckons with a primary that restarts in place', () => {
    const { procedure } = reviewed(lowered[0], lowered[1] ?? {}, { preferred: [2, 3] });
    expect(procedure.steps.at(-1)).toMatch(/^pgraft-replica1 or pgraft-replica2 \(preferred\).* does not lead by then/);
  });

  it('names the switchover of a first deploy only if another server than the first is preferred', () => {
    expect(reviewed(undefined, prefers('1'), { preferred: [1] }).procedure.steps).toHaveLength(1);
    expect(reviewed(undefined, prefers('2'), { preferred: [2] })).toMatchObject({
      level: 'safe',
      procedure: { leadership: 'There is no leader yet. pgraft-replica1 leads in the end.' },
    });
  });

  it('says why the preferred server will not lead', () => {
    expect(reviewed(prefers('2'), prefers('3'), { preferred: [3], ...live(paused) })).toMatchObject({
      procedure: { leadershipMoves: 'no' },
      remarks: ['Failover is paused, so preferredPrimary does nothing.'],
    });
    expect(reviewed(prefers('2'), {}, { preferred: [2] })).toMatchObject({
      level: 'none',
      remarks: [expect.stringMatching(/^pgraft-primary leads, although pgraft-replica1 is preferred/)],
    });
    expect(reviewed(prefers('2'), {}, { preferred: [] }).remarks).toEqual([
      expect.stringContaining('machines that go'),
    ]);
  });
});
