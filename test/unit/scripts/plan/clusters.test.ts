import { describe, expect, it } from 'vitest';
import { hookCluster } from '../../../../cluster/container-definition.js';
import { parseSettings } from '../../../../cluster/settings/sources.js';
import { terraformLiteral } from '../../../../constructs/resource.js';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { clustersIn } from '../../../../scripts/plan/clusters.js';
import { declarationOf } from '../../../../scripts/plan/declaration.js';
import { reviewsMarkdown, reviewText } from '../../../../scripts/plan/markdown.js';
import { review, type Review } from '../../../../scripts/plan/review.js';
import type { ReviewInput } from '../../../../scripts/plan/situation.js';
import { healthyView } from '../fakes.js';
import { deployed, planOf, type World } from './worlds.js';

interface Entry {
  readonly address: string;
  readonly change: { readonly actions: readonly string[]; readonly before: unknown; readonly after: unknown };
}

const shop = { ...deployed, prefix: 'shop-db' };
const volumes = ['primary', 'replica1', 'replica2'].map((name) => `shop-db-${name}-data`);
/** What the released version and this one put before the short names. */
const [former, current] = ['shop-db_', 'shop-db-'];

function at(stem: string, before: World | undefined, after: World): Entry[] {
  const { resource_changes } = JSON.parse(planOf(before, after)) as { resource_changes: Entry[] };
  return resource_changes.map((entry) => ({ ...entry, address: entry.address.replace('.', `.${stem}`) }));
}

function deletedAt(stem: string, world: World): Entry[] {
  return at(stem, world, world).map((entry) => ({
    ...entry,
    change: { ...entry.change, actions: ['delete'], after: null },
  }));
}

function stack(resource_changes: readonly Entry[], more: object = {}): string {
  return JSON.stringify({ format_version: '1.2', resource_changes, ...more });
}

function reviews(
  entries: readonly Entry[],
  more: Partial<ReviewInput> = {},
  resources: object[] = [],
  recorded: object[] = [],
): Review[] {
  const prior_state = { values: { root_module: { resources: recorded } } };
  return clustersIn(stack(entries, { configuration: { root_module: { resources } }, prior_state })).map(
    ({ prefix, plan, mishap, upstream }) =>
      review({
        ...{
          prefix,
          mishap,
          upstream,
          firstUnfinished: false,
          shrinkBelowMajority: false,
          others: [],
          obstacles: [],
          remarks: [],
        },
        changes: changesOf(prefix, plan),
        situation: { kind: 'live', view: healthyView(3) },
        ...more,
      }),
  );
}

describe('the plan of a stack of somebody’s own', () => {
  const change = { actions: ['create'], before: null, after: { name: 'shop-db-exporter' }, after_unknown: {} };
  const foreign = { address: 'docker_container.shop-db-exporter', type: 'docker_container', name: 'x', change };

  it('has each cluster with its own changes, also where one prefix begins another, and nothing else', () => {
    const short = { ...deployed, prefix: 'shop', nodes: 1 };
    const plan = stack([...at(current, shop, { ...shop, nodes: 5 }), ...at('shop-', short, short), foreign]);
    expect(clustersIn(plan).map(({ prefix, plan: part }) => ({ prefix, ...changesOf(prefix, part) }))).toMatchObject([
      { prefix: 'shop-db', any: true, deployed: [1, 2, 3], declared: [1, 2, 3, 4, 5], exporter: undefined },
      { prefix: 'shop', any: false, deployed: [1], declared: [1] },
    ]);
  });

  it('is dangerous where a roll comes with a change of something that the cluster depends on', () => {
    const resources = [
      { address: `terraform_data.${current}guard`, depends_on: ['terraform_data.ready'] },
      { address: 'terraform_data.ready', expressions: { input: [{ id: { references: [`${foreign.address}.id`] } }] } },
    ];
    const roll = at(current, shop, { ...shop, sharedMemory: 256 });
    const [found] = reviews([...roll, foreign], {}, resources);
    expect(found).toMatchObject({
      level: 'dangerous',
      outcome: 'fails',
      dangers: [expect.stringContaining(foreign.address)],
    });
    expect(reviews(roll, {}, resources)).toMatchObject([{ level: 'safe' }]);
    expect(reviews([...at(current, shop, shop), foreign], {}, resources)).toMatchObject([{ level: 'none' }]);
  });

  it.each([
    [['delete'], 'dangerous'],
    [['delete', 'create'], 'dangerous'],
    [['update'], 'safe'],
  ])('with a roll and %j of a dependency that only the state still has, is %s', (actions, level) => {
    const disk = { ...foreign, address: 'module.disk["a"].docker_volume.it[0]', change: { ...change, actions } };
    const depends_on = ['module.disk.docker_volume.it', `terraform_data.${current}trial1`];
    const recorded = [{ address: `docker_container.${current}primary`, depends_on }];
    const roll = at(current, shop, { ...shop, postgresSettings: { shared_buffers: '64MB' } });
    expect(reviews([...roll, disk], {}, [], recorded)).toMatchObject([{ level }]);
    expect(reviews(roll, {}, [], recorded)).toMatchObject([{ level: 'safe' }]);
  });

  it('may have none', () => {
    expect(clustersIn(stack([foreign]))).toEqual([]);
  });

  it.each([former, 'data_orders_', ''])('is read under the names of the released version: "%s"', (stem) => {
    const image = 'postgres-pgraft:17-f5e4d3c2b1a0';
    const [only, ...others] = reviews(at(stem, shop, { ...shop, image }));
    expect(others).toEqual([]);
    expect(only?.verdict).toContain('replaces all 3 servers');
    expect(only?.procedure.steps[0]).toContain(image);
  });

  it('is one shrink where the upgrade moves the servers that stay, and deletes the others under their old names', () => {
    const entries = at(current, { ...shop, nodes: 4 }, shop).map((entry) => {
      const old = entry.address.replace(current, former);
      return entry.change.after === null ? { ...entry, address: old } : { ...entry, previous_address: old };
    });
    expect(reviews(entries, { situation: { kind: 'live', view: healthyView(4) } })).toMatchObject([
      { level: 'careful', outcome: 'succeeds', data: { kept: volumes, removed: ['shop-db-replica3-data'] } },
    ]);
  });

  it('is one dangerous review where a move comes with the upgrade', () => {
    const found = reviews([...at(current, undefined, shop), ...deletedAt(former, shop)]);
    expect(found).toMatchObject([{ level: 'dangerous', data: { kept: [], removed: volumes } }]);
    expect(found[0]?.verdict).toContain('would delete cluster shop-db and all its data');
    expect(found[0]?.dangers.join(' ')).toContain('Upgrade first');
  });
});

describe('a cluster whose line is deleted', () => {
  const guarded = { ...shop, protectData: true };

  it('is removed with all its data, and nothing is said of a quorum', () => {
    const [only] = reviews(deletedAt(current, shop), { held: [] });
    expect(only).toMatchObject({ level: 'dangerous', outcome: 'succeeds', data: { removed: volumes }, cares: [] });
    expect(only?.verdict).toBe('removes cluster shop-db and all its data, with 3 servers.');
    expect(only && reviewText(only)).not.toMatch(/refuses|-1 server|shrink|keep all/);
  });

  it.each([volumes, undefined].map((held) => ({ held })))('keeps protected data, and fails: %j', ({ held }) => {
    const [only] = reviews(deletedAt(current, guarded), { held });
    expect(only).toMatchObject({ level: 'dangerous', outcome: 'fails', data: { kept: volumes, removed: [] } });
    expect(only?.nodes.map(({ action }) => action)).toEqual(['removed', 'removed', 'removed']);
    expect(only?.dangers.join(' ')).toContain('brings it back with its data');
  });

  it('loses its data if the state says protected, and Docker holds nothing', () => {
    expect(reviews(deletedAt(current, guarded), { held: [] })).toMatchObject([{ data: { removed: volumes } }]);
  });

  const left = at(current, guarded, guarded).filter(({ address }) => /(_data|guard|trial\d)$/.test(address));
  const made = at(current, undefined, guarded).filter(({ address }) => !left.some((one) => one.address === address));

  it('comes back with its data, and is no new cluster', () => {
    const [only] = reviews([...left, ...made], { situation: { kind: 'absent' } });
    expect(only).toMatchObject({ level: 'careful', data: { kept: volumes, new: [] } });
    expect(only?.verdict).toMatch(/^recreates shop-db-primary.*unlogged tables.*the other data is kept/);
  });

  it('comes back unchecked, because no container tells its Raft ports and packages', () => {
    const [only] = reviews([...left, ...made], { situation: { kind: 'absent' } });
    expect(only?.outcome).toBe('unknown');
    expect(only?.cares.join(' ')).toContain('raftPort, packages');
  });

  it('meets the rules only after its servers are back', () => {
    const [only] = reviews([...left, ...made], { situation: { kind: 'absent' }, refusals: ['port 5432 is in use'] });
    expect(only?.outcome).toBe('fails');
    expect(only?.verdict).not.toContain('stay as they are');
  });

  it('loses its servers to a destroy if a failed deploy has left no Veto', () => {
    const entries = deletedAt(current, guarded).filter(({ address }) => !address.endsWith('veto'));
    const [only] = reviews(entries, { held: volumes, destroys: true });
    expect(only).toMatchObject({ outcome: 'fails', data: { kept: volumes }, quorum: { after: null } });
    expect(only?.dangers.join(' ')).toContain('so the destroy fails. A deploy brings it back');
  });

  it('is not touched by a destroy while it is protected', () => {
    const [only] = reviews(deletedAt(current, guarded), { held: volumes, destroys: true });
    expect(only).toMatchObject({ level: 'dangerous', outcome: 'refused', quorum: { after: { servers: 3 } } });
    expect(only?.nodes.map(({ action }) => action)).toEqual(['none', 'none', 'none']);
  });
});

describe('a changed prefix', () => {
  const orders = { ...shop, prefix: 'orders' };
  const beside = { created: ['orders'], removed: ['shop-db'] };

  it('is one cluster deleted and another created, the worse one first in the comment', () => {
    const found = reviews([...at('orders-', undefined, orders), ...deletedAt(current, shop)], beside);
    expect(found).toMatchObject([
      { cluster: 'orders', level: 'careful', verdict: 'creates cluster orders with 3 servers and no data.' },
      { cluster: 'shop-db', level: 'dangerous', data: { removed: volumes } },
    ]);
    expect(found[1]?.dangers.join(' ')).toContain("give it prefix: 'shop-db'");
    expect(reviewsMarkdown(found)).toMatch(/Dangerous[^]*Careful/);
  });

  it('removes the old cluster even if the new one is refused', () => {
    const entries = [...at('orders-', undefined, orders), ...deletedAt(current, shop)];
    const [created] = reviews(entries, { ...beside, refusals: ['work_mme is unknown'] });
    expect(created?.verdict).toMatch(/the deploy refuses to create it, and still removes shop-db\.$/);
  });

  it('under the same addresses deletes the old volumes, and forms no cluster', () => {
    const found = reviews(at(former, shop, orders), beside);
    expect(found).toMatchObject([
      { cluster: 'shop-db', level: 'dangerous', data: { removed: volumes } },
      { cluster: 'orders', level: 'dangerous', outcome: 'fails' },
    ]);
  });
});

describe('the declaration in a plan', () => {
  const context = { prefix: 'shop-db', shrinkBelowMajority: true, postgresSettings: { 'app.note': '${a} $${b} %{c}' } };
  const cluster = hookCluster(parseSettings({ context }), shop.image);

  function declared(hooks: readonly string[], given: object) {
    const constant_value = { PGRAFT_HOOK_CLUSTER: terraformLiteral(JSON.stringify(given)), PGRAFT_HOME: '/srv/db' };
    const provisioners = [{ expressions: { environment: { constant_value } } }];
    const resources = hooks.map((hook) => ({ address: `terraform_data.${current}${hook}`, provisioners }));
    const [only] = clustersIn(stack(at(current, shop, shop), { configuration: { root_module: { resources } } }));
    return only && declarationOf('shop-db', only.plan);
  }

  it('is what the hooks get', () => {
    expect(declared(['teardown', 'protect'], cluster)).toEqual({
      cluster,
      isEngineUnknown: false,
      shrinkBelowMajority: true,
      variables: { PGRAFT_HOME: '/srv/db', PGRAFT_HOOK_CLUSTER: JSON.stringify(cluster) },
    });
  });

  it('of the released version tells of shrinkBelowMajority, and is not judged by the rules of this one', () => {
    const released = { ...cluster, protectData: undefined };
    expect(declared(['teardown'], released)).toMatchObject({ cluster: undefined, shrinkBelowMajority: true });
  });

  it('is missing for a deleted line', () => {
    expect(declared([], cluster)).toBeUndefined();
  });
});
