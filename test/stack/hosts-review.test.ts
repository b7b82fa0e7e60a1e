/** The review of deploys with hosts. Its plans are the differences between two stacks that the construct has declared. */
import { describe, expect, it } from 'vitest';
import { PgraftCluster, type PgraftClusterProps } from '../../index.js';
import type { ClusterView } from '../../scripts/access/view.js';
import { reviewsOf } from '../../scripts/operations/checks/plan-review.js';
import { changesOf } from '../../scripts/plan/changes.js';
import { clustersIn, otherChangesIn } from '../../scripts/plan/clusters.js';
import { reviewText } from '../../scripts/plan/markdown.js';
import { review } from '../../scripts/plan/review.js';
import { hostsIn, machinesIn, three, viewOn, withSilentMachine, type States } from '../unit/scripts/fake-machines.js';
import { synthesizeOwn } from './own-stack.js';
import { planBetween } from './plan-between.js';

function declare(states: States, props: PgraftClusterProps) {
  return synthesizeOwn((stack) => new PgraftCluster(stack, 'pgraft', { hosts: hostsIn(states), ...props }).credentials);
}

function planned(states: States, props: PgraftClusterProps, always: PgraftClusterProps = {}): string {
  const pooled = { pooler: true, exporter: true, ...always };
  return planBetween(declare(three, pooled), declare(states, { ...pooled, ...props }));
}

function reviewed(states: States, view: ClusterView, props: PgraftClusterProps = {}, always: PgraftClusterProps = {}) {
  const [cluster] = clustersIn(planned(states, props, always));
  if (cluster === undefined) throw new Error('the plan has no cluster');
  return review({
    ...{ prefix: 'pgraft', firstUnfinished: false, shrinkBelowMajority: false, others: [], obstacles: [], remarks: [] },
    changes: changesOf('pgraft', cluster.plan),
    situation: { kind: 'live', view },
    machines: machinesIn(states),
  });
}

describe('the review of a cluster with hosts', () => {
  it('says which machines may fail, also when nothing changes', () => {
    const result = reviewed(three, viewOn(three));
    expect(result.level).toBe('none');
    expect(reviewText(result)).toContain(
      '**Machines**: 1 (192.0.2.1), 2 (192.0.2.2) and 3 (192.0.2.3). Any 1 machine may fail',
    );
  });

  it('says that it has no backups, also from the state alone and when nothing changes', async () => {
    const remarksWith = async (always: PgraftClusterProps) =>
      (await reviewsOf(planned(three, {}, always), { stateOnly: true })).reviews[0]?.remarks;
    expect(await remarksWith({ backup: false })).toEqual([expect.stringContaining('makes no backups')]);
    expect(await remarksWith({ backup: { s3: { bucket: 'shop', endpoint: 's3.example.com' } } })).toEqual([]);
  });

  it('explains a protection that comes with no edit, as after an upgrade', () => {
    const result = reviewed(three, viewOn(three), { protectData: undefined }, { protectData: false });
    expect(result).toMatchObject({ level: 'safe', remarks: [expect.stringContaining('protectData is on by default')] });
    expect(result.verdict).toContain('turns protectData on');
  });

  it('finds a new machine Safe, and builds no image for it', () => {
    const states: States = { ...three, 4: 'active', 5: 'active' };
    const result = reviewed(states, viewOn(states));
    expect(result).toMatchObject({ level: 'safe', poolers: null, exporter: null });
    expect(result.procedure.steps).toEqual([expect.stringContaining('pgraft-replica3 and pgraft-replica4: made')]);
    expect(result.nodes.at(-1)?.causes).toEqual([{ setting: 'hosts' }]);
  });

  it('shows the replacement of a lost machine as a removal that deletes nothing', () => {
    const states: States = { ...three, 3: 'lost', 4: 'active' };
    const result = reviewed(states, withSilentMachine(viewOn(states), 3));
    expect(result).toMatchObject({ level: 'careful', outcome: 'succeeds', dangers: [], poolers: null });
    expect(result.verdict).toBe(
      'removes pgraft-replica2 and adds pgraft-replica3, and replaces the TLS certificate; the servers that stay keep the data, and no write has to wait.',
    );
    expect(result.cares.join('\n')).toMatch(
      /gives up machine 3 .*wipe it.*serves nobody[^]*Until pgraft-replica3 has joined, no server may fail/,
    );
    expect(reviewText(result)).not.toMatch(/deleted|network is/);
  });

  it("does not take a leaving machine's network or poolers for the cluster's", () => {
    const states: States = { ...three, 3: 'leaving', 4: 'active' };
    const result = reviewed(states, viewOn(states));
    expect(result).toMatchObject({ level: 'careful', outcome: 'succeeds', poolers: null });
    expect(result.cares.join('\n')).toMatch(/pgraft-replica2-data is deleted[^]*add the new machine in one deploy/);
  });

  it('refuses the loss of a majority, and names recover', () => {
    const states: States = { 1: 'active', 2: 'lost', 3: 'lost' };
    const view = withSilentMachine(withSilentMachine(viewOn(states), 2), 3);
    expect(reviewed(states, view)).toMatchObject({
      level: 'dangerous',
      outcome: 'refused',
      dangers: [expect.stringContaining('recover first')],
    });
  });

  it('warns of lost machines that are a majority, and takes their companions for moved, not for removed', () => {
    const states: States = { 1: 'lost', 2: 'lost', 3: 'lost', 4: 'active', 5: 'active', 6: 'active' };
    const silent = [1, 2, 3].reduce((view, id) => withSilentMachine(view, id), viewOn(states));
    const text = reviewText(reviewed(states, silent, {}, { bindAddress: 'machine' }));
    expect(text).toContain('together they are a majority of the old group, and can accept writes');
    expect(text).toMatch(/Poolers\*\*: created[^]*Exporter\*\*: created/);
    expect(text).not.toMatch(/serves nobody|→ `unset`|cut off|-1 servers/);
  });

  it("takes none of the cluster's resources for another one of the stack", () => {
    const props = {
      backup: { s3: { bucket: 'shop', endpoint: 's3.example.com' } },
      protectData: true,
      roles: { shop: {} },
    };
    expect(otherChangesIn(planned({ 1: 'active', 2: 'leaving', 3: 'lost', 4: 'active' }, props))).toEqual([]);
  });

  it('goes on beside a dead machine, and says that a deploy fails until it is marked', () => {
    const view = withSilentMachine(viewOn(three), 3);
    const line = /fails until machine 3 answers.*"3":{"ssh":"root@192\.0\.2\.3","state":"lost"}/;
    expect(reviewed(three, view).remarks.join()).toMatch(line);
    const changed = reviewed(three, view, { postgresSettings: { work_mem: '8MB' } });
    expect(changed.outcome).toBe('refused');
    expect(changed.cares).toEqual([expect.stringMatching(line)]);
  });

  it('does not promise to remove a leader that is marked lost and runs', () => {
    const states: States = { ...three, 1: 'lost' };
    expect(reviewed(states, withSilentMachine(viewOn(states), 1, { isHeard: true })).outcome).toBe('fails');
  });

  it('tells of a change of the poolers once for all machines', () => {
    const result = reviewed(three, viewOn(three), { pooler: { port: 7432 } });
    expect(result.poolers).toMatch(/^replaced one machine at a time: .* port 7432 and 7433 again/);
    expect(result.cares.join()).toContain('pooler goes from port 6432 to port 7432');
  });
});
