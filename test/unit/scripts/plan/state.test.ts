import { describe, expect, it } from 'vitest';
import { catalogOf } from '../../../../cluster/catalog.js';
import { hookCluster } from '../../../../cluster/container-definition.js';
import { declarationHash } from '../../../../cluster/declaration.js';
import { parseSettings } from '../../../../cluster/settings/sources.js';
import { isDeclaredDifferently } from '../../../../scripts/plan/state.js';
import { readPlan } from '../../../../scripts/plan/terraform-plan.js';

const context = { nodes: 1, memory: 512, backup: true, pooler: true, exporter: true, protectData: true };
const hosts = { nodes: undefined, backup: false, hosts: { 1: { ssh: 'root@db1', address: '10.0.0.1' } } };

function declared(changes: object) {
  const settings = parseSettings({ context: { ...context, ...changes } });
  return { cluster: hookCluster(settings, 'image'), catalog: catalogOf(settings) };
}

/** A plan after a deploy of `changes`. It replaces Version, as for a container that is gone. */
function planAfter(changes: object | undefined, reason?: string, others: readonly object[] = []) {
  const before = changes && { triggers_replace: { declaration: declarationHash(declared(changes)) } };
  const change = { actions: ['delete', 'create'], before: before ?? null, after: {}, after_unknown: {} };
  const version = { address: 'terraform_data.version', type: 'terraform_data', name: 'version', action_reason: reason };
  return readPlan(JSON.stringify({ format_version: '1.2', resource_changes: [{ ...version, change }, ...others] }));
}

describe('the comparison with the state', () => {
  it('finds nothing in the same settings', () => {
    expect(isDeclaredDifferently(planAfter({}), declared({}))).toBe(false);
  });

  it.each([
    { nodes: 2 },
    { memory: 256 },
    { postgresPort: 5532, pooler: { port: 6432 } },
    { postgresSettings: { work_mem: '8MB' } },
    { backup: false },
    { backup: { days: 1 } },
    { pooler: false },
    { pooler: { sessionPort: 6000 } },
    { exporter: false },
    { protectData: false },
    { tls: true },
    { roles: { shop: {} } },
    { dropDatabases: ['shop'] },
  ])('finds %j', (changes) => {
    expect(isDeclaredDifferently(planAfter({}), declared(changes))).toBe(true);
  });

  it("finds another address of the poolers or the exporter, which with hosts is no server's", () => {
    expect(isDeclaredDifferently(planAfter(hosts), declared({ ...hosts, bindAddress: '0.0.0.0' }))).toBe(true);
  });

  it('finds another size of the pools, but nothing in a pooler that is gone or is replaced as it was', () => {
    const sized = (size: number) => ({ env: ['PATH=/bin', `PGRAFT_POOL_SIZE=${size}`] });
    const isDifferent = (before: object | null) => {
      const change = { actions: ['delete', 'create'], before, after: sized(20), after_unknown: {} };
      const pooler = { address: 'docker_container.rw', type: 'docker_container', name: 'rw', change };
      return isDeclaredDifferently(planAfter({}, undefined, [pooler]), declared({}));
    };
    expect([sized(5), sized(20), null].map(isDifferent)).toEqual([true, false, false]);
  });

  it('finds nothing in deployed roles, but in a database to drop', () => {
    const isDifferent = (changes: object) => isDeclaredDifferently(planAfter(changes), declared(changes));
    expect([{ roles: { shop: {} } }, { dropDatabases: ['shop'] }].map(isDifferent)).toEqual([false, true]);
  });

  it('leaves it to the review after a failed deploy', () => {
    for (const plan of [planAfter(undefined), planAfter({}, 'replace_because_tainted')])
      expect(isDeclaredDifferently(plan, declared({}))).toBe(true);
  });
});
