import { describe, expect, it } from 'vitest';
import { changesOf } from '../../../../scripts/plan/changes.js';
import { clustersIn } from '../../../../scripts/plan/clusters.js';
import { deployed, planOf, type World } from './worlds.js';

interface Plan {
  readonly resource_changes: readonly { readonly address: string }[];
}

/** The resources of a cluster in a user's stack, prefixed with the construct's name. */
function inStack(name: string, before: World | undefined, after: World): Plan['resource_changes'] {
  const { resource_changes } = JSON.parse(planOf(before, after)) as Plan;
  return resource_changes.map((change) => ({ ...change, address: change.address.replace('.', `.${name}_`) }));
}

describe('the plan of a stack of somebody’s own', () => {
  const queue = { address: 'docker_container.primary_queue', type: 'docker_container', name: 'primary_queue' };
  const change = { actions: ['create'], before: null, after: { name: 'queue' }, after_unknown: {} };
  const shop = { ...deployed, prefix: 'shop-db' };
  const audit = { ...deployed, prefix: 'audit-db', nodes: 1 };
  const plan = JSON.stringify({
    format_version: '1.2',
    resource_changes: [
      ...inStack('shop-db', shop, { ...shop, nodes: 5 }),
      ...inStack('audit-db', audit, audit),
      { ...queue, change },
    ],
  });

  it('has each cluster with its own changes, and nothing of what else is there', () => {
    const clusters = clustersIn(plan);
    const found = clusters.map(({ prefix, plan: part }) => ({ prefix, changes: changesOf(prefix, part) }));
    expect(found).toMatchObject([
      { prefix: 'shop-db', changes: { any: true, deployed: [1, 2, 3], declared: [1, 2, 3, 4, 5] } },
      { prefix: 'audit-db', changes: { any: false, deployed: [1], declared: [1] } },
    ]);
  });

  it('may have none', () => {
    expect(clustersIn(JSON.stringify({ format_version: '1.2', resource_changes: [{ ...queue, change }] }))).toEqual([]);
  });
});
