import { describe, expect, it } from 'vitest';
import { catalogOf } from '../../../../../cluster/catalog.js';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { declarationHash, lastingPart, type Declaration } from '../../../../../cluster/declaration.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import type { ClusterObjects, Container, Pooler } from '../../../../../scripts/access/docker.js';
import { declarationRecord } from '../../../../../scripts/access/declaration-record.js';
import { needForDeploy } from '../../../../../scripts/operations/deploy/need-for-deploy.js';
import { changesOf } from '../../../../../scripts/plan/changes.js';
import { readPlan } from '../../../../../scripts/plan/terraform-plan.js';
import { deployed, planOf } from '../../plan/worlds.js';

function declare(context: Readonly<Record<string, unknown>> = {}): Declaration {
  const settings = parseSettings({ context: { roles: { shop: {} }, ...context } });
  return { cluster: hookCluster(settings, 'image:1'), catalog: catalogOf(settings) };
}

const hostOf = (id: number, more: object = {}) => ({ ssh: `root@10.0.0.${id}`, address: `10.0.0.${id}`, ...more });
const hosts = { 1: hostOf(1), 2: hostOf(2), 3: hostOf(3) };

describe('the hash of a declaration', () => {
  it.each([
    { nodes: 5 },
    { roles: {} },
    { roles: { shop: { login: false } } },
    { pooler: true },
    { exporter: true },
    { protectData: true },
    { backup: true },
    { tls: true },
    { postgresSettings: { work_mem: '8MB' } },
  ])('changes with %j', (change) => {
    expect(declarationHash(declare(change))).not.toBe(declarationHash(declare()));
  });

  it.each([{ dropDatabases: ['old'] }, { shrinkBelowMajority: true }])('stays with %j', (change) => {
    expect(declarationHash(declare(change))).toBe(declarationHash(declare()));
  });

  it('stays with another SSH login', () => {
    const usual = declarationHash(declare({ hosts }));
    expect(declarationHash(declare({ hosts: { ...hosts, 1: hostOf(1, { ssh: 'ci@10.0.0.1' }) } }))).toBe(usual);
  });
});

it('a stored declaration reads back whole, and has no database to drop and no lost machine', () => {
  const declared = declare({
    hosts: { ...hosts, 4: hostOf(4, { state: 'lost' }) },
    pooler: true,
    exporter: true,
    dropDatabases: ['old'],
  });
  const stored = JSON.stringify({ version: '0.2.0', ...lastingPart(declared) });
  const { cluster, catalog } = declarationRecord.schema.parse(JSON.parse(stored));
  expect(cluster).toEqual({
    ...declared.cluster,
    dropDatabases: undefined,
    machines: declared.cluster.machines?.slice(0, 3),
  });
  expect(catalog).toEqual({ ...declared.catalog, drop: [] });
  expect(declarationHash({ cluster, catalog })).toBe(declarationHash(declared));
});

it('the review does not take the storing of a changed declaration for an unfinished deploy', () => {
  const unfinished = (json: string) => changesOf('pgraft', readPlan(json)).unfinished;
  expect(unfinished(planOf(deployed, { ...deployed, protectData: true }))).toEqual([]);
  expect(unfinished(planOf(deployed, deployed, { tainted: ['terraform_data.version'] }))).toHaveLength(1);
});

describe('a deploy is needed', () => {
  const { cluster } = declare({ nodes: 2, pooler: true });
  const server = (node: number, container: string, more: Partial<Container> = {}) =>
    ({ node, container, status: 'running', definition: cluster.definitions[node], ...more }) as Container;
  const [primary, replica] = [server(1, 'pgraft-primary'), server(2, 'pgraft-replica1')];
  const poolers = ['pgraft-rw', 'pgraft-ro'].map((container) => ({ container, status: 'running' }) as Pooler);
  const need = (found: Partial<ClusterObjects>) =>
    needForDeploy(cluster, { containers: [primary, replica], poolers, volumes: [], networks: [], ...found });

  it('not for the declared containers', () => {
    expect(need({})).toBeUndefined();
  });

  it('for containers that are missing, or never started', () => {
    expect(need({ containers: [primary, { ...replica, status: 'created' }], poolers: poolers.slice(1) })).toBe(
      'only Terraform can recreate pgraft-replica1, pgraft-rw',
    );
  });

  it('after one that has replaced or added a server and then failed', () => {
    expect(need({ containers: [primary, { ...replica, definition: 'newer' }, server(3, 'pgraft-replica2')] })).toBe(
      'a deploy has changed pgraft-replica1, pgraft-replica2 and has not finished',
    );
  });
});
