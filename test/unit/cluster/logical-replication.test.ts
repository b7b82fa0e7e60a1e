import { describe, expect, it } from 'vitest';
import { hookCluster } from '../../../cluster/container-definition.js';
import { hasLogicalReplication } from '../../../cluster/settings/postgres.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

const clusterOf = (context: Record<string, unknown>) => hookCluster(parseSettings({ context }), 'i:1');

describe('logicalReplication', () => {
  it('replaces every server when it is on, and leaves no mark when it is off', () => {
    const [unset, on] = [clusterOf({}), clusterOf({ logicalReplication: true })];
    expect(clusterOf({ logicalReplication: false })).toEqual(unset);
    expect([unset, on].map(({ server }) => hasLogicalReplication(server.environment))).toEqual([false, true]);
    for (const id of [1, 2, 3]) expect(on.definitions[id]).not.toBe(unset.definitions[id]);
  });

  it.each([
    ['wal_level', 'replica'],
    ['hot_standby_feedback', 'off'],
    ['sync_replication_slots', 'on'],
    ['synchronized_standby_slots', 'pgraft_node_2'],
  ])('refuses %s = %s', (name, value) => {
    expect(() => clusterOf({ logicalReplication: true, postgresSettings: { [name]: value } })).toThrow(
      `postgresSettings has ${name} = ${value}, which logicalReplication sets by itself`,
    );
  });

  it('accepts the values that it sets itself', () => {
    const postgresSettings = { wal_level: 'logical', hot_standby_feedback: true };
    expect(() => clusterOf({ logicalReplication: true, postgresSettings })).not.toThrow();
  });
});
