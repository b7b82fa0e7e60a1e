import { describe, expect, it } from 'vitest';
import { catalogOf, encodeCatalog } from '../../../../cluster/catalog.js';
import { hookCluster, trialHash } from '../../../../cluster/container-definition.js';
import { parseSettings } from '../../../../cluster/settings/sources.js';
import { isDeclaredDifferently } from '../../../../scripts/plan/state.js';

const context = { nodes: 1, memory: 512, backup: true, pooler: true, exporter: true, protectData: true };
const declared = (changes: object) => {
  const settings = parseSettings({ context: { ...context, ...changes } });
  return [hookCluster(settings, 'image'), settings] as const;
};

const [cluster] = declared({});
const resource = (type: string, name: string, attributes: object) => ({ type, name, instances: [{ attributes }] });
const hook = (name: string, value: object) =>
  resource('terraform_data', name, { input: { value }, triggers_replace: { value } });
const port = (external?: number) => ({ external, ip: '127.0.0.1' });
const resources = [
  hook('join', { nodes: '1', settings: cluster.reloadable, backup: JSON.stringify(cluster.backup) }),
  hook('trial1', { settings: trialHash(cluster) }),
  hook('protect', { protected: 'yes' }),
  resource('docker_volume', 'primary_data', {}),
  resource('docker_container', 'primary', { labels: [{ label: 'pgraft.definition', value: cluster.definitions[1] }] }),
  resource('docker_container', 'rw', { ports: [6432, 6777].map(port), env: ['PGRAFT_POOL_SIZE=20'] }),
  resource('docker_container', 'exporter', { ports: [port(cluster.exporter?.port)] }),
];
const state = JSON.stringify({ resources });

describe('the quick comparison with the state', () => {
  it('finds nothing in the same settings, or before the first deploy', () => {
    for (const text of [state, '', '{"resources": []}'])
      expect(isDeclaredDifferently(text, ...declared({}))).toBe(false);
  });

  it.each([
    { nodes: 2 },
    { memory: 256 },
    { postgresPort: 5532, pooler: { port: 6432 } },
    { postgresSettings: { work_mem: '8MB' } },
    { backup: false },
    { backup: { days: 1 } },
    { pooler: false },
    { pooler: { connections: 5 } },
    { pooler: { sessionPort: 6000 } },
    { exporter: false },
    { protectData: false },
    { tls: true },
    { roles: { shop: {} } },
    { dropDatabases: ['shop'] },
  ])('finds %j', (changes) => {
    expect(isDeclaredDifferently(state, ...declared(changes))).toBe(true);
  });

  it("finds another address of the poolers or the exporter, which with hosts is no server's", () => {
    expect(isDeclaredDifferently(state.replace('127.0.0.1', '0.0.0.0'), ...declared({}))).toBe(true);
  });

  it('finds nothing in deployed roles, but in a database to drop', () => {
    const isDifferent = (changes: object) => {
      const [cluster, settings] = declared(changes);
      const catalog = hook('catalog', { declared: encodeCatalog(catalogOf(settings) ?? expect.unreachable()) });
      return isDeclaredDifferently(JSON.stringify({ resources: [...resources, catalog] }), cluster, settings);
    };
    expect([{ roles: { shop: {} } }, { dropDatabases: ['shop'] }].map(isDifferent)).toEqual([false, true]);
  });

  it('leaves it to a plan after a failed deploy, and if the state cannot be read', () => {
    for (const text of [JSON.stringify({ resources: resources.slice(1) }), '{"resour'])
      expect(isDeclaredDifferently(text, ...declared({}))).toBe(true);
  });
});
