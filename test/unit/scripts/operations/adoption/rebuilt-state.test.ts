import { describe, expect, it } from 'vitest';
import { catalogOf, encodeCatalog } from '../../../../../cluster/catalog.js';
import { hookCluster, trialHash } from '../../../../../cluster/container-definition.js';
import { declarationHash } from '../../../../../cluster/declaration.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { rebuildState, type Present } from '../../../../../scripts/operations/adoption/rebuilt-state.js';
import { mismatchWithHosts } from '../../../../../scripts/app/standalone/adopt.js';
import { clusterOn, threeMachines } from '../../fake-machines.js';
import { container } from '../../fakes.js';

const docker = 'registry.terraform.io/kreuzwerker/docker';
const builtin = 'terraform.io/builtin/terraform';

/** A plan as `terraform show -json` prints it, without values that are still unknown, such as ids. */
const plan = JSON.stringify({
  terraform_version: '1.11.4',
  planned_values: {
    outputs: { nodes: { sensitive: false, type: 'number', value: 1 } },
    root_module: { resources: [{ address: 'docker_container.primary', schema_version: 2 }] },
  },
  resource_changes: [
    created('docker_container', 'primary', {
      name: 'pgraft-primary',
      image: 'new',
      env: ['PGRAFT_NODE_ID=1'],
      labels: [
        { label: 'pgraft.cluster', value: 'pgraft' },
        { label: 'pgraft.definition', value: 'declared' },
      ],
    }),
    created('docker_container', 'replica1', { name: 'pgraft-replica1', labels: [] }),
    created('docker_volume', 'primary_data', { name: 'pgraft-primary-data' }),
    hook('roll1', { hook: 'roll', container: 'pgraft-primary', node: 1 }, {}),
    hook('check1', { hook: 'check', container: 'pgraft-primary', node: 1 }, {}),
    hook('roll2', { hook: 'roll', container: 'pgraft-replica1', node: 2 }, {}),
    hook('check2', { hook: 'check', container: 'pgraft-replica1', node: 2 }, {}),
    hook('leave1', { hook: 'leave', container: 'pgraft-primary', node: 1 }, { present: 'yes' }),
    hook('join', { hook: 'join' }, { nodes: '1,2', settings: 'declared', backup: '{}' }),
    hook('trial1', { hook: 'trial' }, { settings: 'declared' }),
    hook('marker', { part: 'marker' }, undefined),
    hook('catalog', { hook: 'catalog' }, { declared: 'declared' }),
    hook('protect', { hook: 'protect', protected: 'no' }, { protected: 'no' }),
    hook('version', { hook: 'version' }, { version: '0.3.0' }),
    hook('exporter-image', { hook: 'exporter-image' }, { ports: 'declared' }),
    hook('teardown', { hook: 'teardown' }, undefined),
  ],
  configuration: {
    root_module: {
      resources: [
        {
          address: 'docker_container.primary',
          expressions: { volumes: [{ volume_name: { references: ['docker_volume.primary_data.name'] } }] },
        },
        { address: 'terraform_data.roll1', expressions: {}, depends_on: ['docker_container.primary'] },
      ],
    },
  },
});

function created(type: string, name: string, after: object, provider = docker) {
  return { address: `${type}.${name}`, type, name, provider_name: provider, change: { after } };
}

function hook(name: string, input: object, triggers: object | undefined) {
  return created('terraform_data', name, { input, triggers_replace: triggers ?? null }, builtin);
}

interface Resource {
  readonly type: string;
  readonly name: string;
  readonly provider: string;
  readonly instances: readonly [
    { attributes: Record<string, unknown>; schema_version: number; dependencies: readonly string[]; status?: string },
  ];
}

function rebuilt(present: Partial<Present> = {}) {
  const primary = container(1, { definition: 'declared' });
  const state = JSON.parse(
    rebuildState(plan, {
      objects: [
        { kind: 'container', name: primary.container, id: primary.id },
        { kind: 'volume', name: 'pgraft-primary-data', id: 'pgraft-primary-data' },
      ],
      containers: [primary],
      ...present,
    }),
  ) as { version: number; outputs: object; resources: Resource[] };
  const attributes = (address: string) =>
    state.resources.find(({ type, name }) => `${type}.${name}` === address)?.instances[0].attributes;
  return { state, attributes };
}

function ofNodes(nodes: number) {
  return { cluster: hookCluster(parseSettings({ context: { nodes } }), 'image') };
}

function settled(nodes: number): Partial<Present> {
  return { applied: ofNodes(nodes), finished: declarationHash(ofNodes(nodes)) };
}

describe('adopting a cluster with hosts', () => {
  it("gives each machine's objects to its own provider", () => {
    const ids = [1, 2, 3];
    const networks = ids.map((id) => created('docker_network', `network-${id}`, { name: 'pgraft-network' }));
    const resources = networks.map(({ address }, index) => ({
      address,
      expressions: {},
      provider_config_key: `docker.machine-${index + 1}`,
    }));
    const changes = [...networks, hook('pooler', { hook: 'pooler', prefix: 'pgraft' }, {})];
    const planned = {
      ...(JSON.parse(plan) as object),
      resource_changes: changes,
      configuration: { root_module: { resources } },
    };
    const objects = threeMachines.slice(1).flatMap((machine) => [
      { kind: 'network' as const, name: 'pgraft-network', id: `net${machine.id}`, machine },
      ...['ro', 'rw'].map((name) => ({
        kind: 'container' as const,
        name: `pgraft-${name}-${machine.id}`,
        id: `${name}${machine.id}`,
        machine,
      })),
    ]);
    const state = JSON.parse(rebuildState(JSON.stringify(planned), { objects, containers: [] })) as {
      resources: Resource[];
    };
    expect(state.resources).toMatchObject([
      { name: 'network-2', provider: `provider["${docker}"].machine-2`, instances: [{ attributes: { id: 'net2' } }] },
      { name: 'network-3', provider: `provider["${docker}"].machine-3`, instances: [{ attributes: { id: 'net3' } }] },
      { instances: [{ attributes: { triggers_replace: { value: { containers: 'rw2,ro2,rw3,ro3' } } } }] },
    ]);
  });

  it('needs the machines as the cluster has them', () => {
    const on = (node: number, machine: number) =>
      container(node, { machine, postgres: { host: `192.0.2.${machine}`, port: 5432 } });
    expect(mismatchWithHosts(threeMachines, [on(1, 1), on(2, 2)], [1, 2, 3])).toBeUndefined();
    expect(mismatchWithHosts(threeMachines, [on(1, 1)], [1, 4])).toContain('machine 4 is missing from hosts');
    expect(mismatchWithHosts(threeMachines, [on(1, 2), on(2, 1)], [1, 2])).toBe(
      'server 1 is on machine 2, at 192.0.2.2',
    );
  });
});

describe('a rebuilt Terraform state', () => {
  it('has what is in Docker, with its ids, and nothing else', () => {
    const { state, attributes } = rebuilt();
    expect(attributes('docker_container.primary')).toMatchObject({ id: 'id-1', name: 'pgraft-primary', image: 'new' });
    expect(attributes('docker_volume.primary_data')).toMatchObject({ id: 'pgraft-primary-data' });
    expect(attributes('docker_container.replica1')).toBeUndefined();
    expect(state).toMatchObject({ version: 4, outputs: { nodes: { value: 1, type: 'number' } } });
    expect(state.resources[0]).toMatchObject({
      provider: `provider["${docker}"]`,
      instances: [{ schema_version: 2, dependencies: ['docker_volume.primary_data'] }],
    });
  });

  it('has the hooks as they ran for the containers that there are', () => {
    const { state, attributes } = rebuilt();
    const input = { hook: 'roll', container: 'pgraft-primary', node: 1, containerId: 'id-1' };
    const type = ['object', { hook: 'string', container: 'string', node: 'number', containerId: 'string' }];
    expect(attributes('terraform_data.roll1')).toMatchObject({
      input: { value: input, type },
      output: { value: input, type },
      triggers_replace: { value: { container: 'id-1' } },
    });
    // the deploy that makes that server has to check it
    expect(attributes('terraform_data.check2')).toBeUndefined();
    expect(attributes('terraform_data.roll2')).toMatchObject({ input: { value: { containerId: '' } } });
    const leave = attributes('terraform_data.leave1')?.['id'];
    expect(attributes('terraform_data.join')).toMatchObject({
      triggers_replace: { value: { nodes: '1,2', leaves: `${String(leave)},,,,,,,,` } },
    });
    expect(attributes('terraform_data.teardown')).toMatchObject({ triggers_replace: null });
    const roll = state.resources.find(({ name }) => name === 'roll1');
    expect(roll?.instances[0].dependencies).toEqual(['docker_container.primary', 'docker_volume.primary_data']);
  });

  it('has Join and Catalog as they were applied, so that the next plan shows what the code changes', () => {
    const settings = parseSettings({ context: { postgresSettings: { work_mem: '7MB' }, roles: { shop: {} } } });
    const applied = { cluster: hookCluster(settings, 'image'), catalog: catalogOf(settings) };
    const { attributes } = rebuilt({ applied });
    const join = attributes('terraform_data.join');
    expect(join).toHaveProperty('triggers_replace.value.settings', expect.stringContaining('7MB'));
    expect(join).not.toHaveProperty('triggers_replace.value.backup');
    expect(attributes('terraform_data.catalog')).toHaveProperty('triggers_replace.value', {
      declared: applied.catalog && encodeCatalog(applied.catalog),
      join: join?.['id'],
    });
    expect(rebuilt().attributes('terraform_data.catalog')).toBeUndefined();
  });

  it('has the firewall and the ports that were applied, so that the hooks of an edit run', () => {
    const applied = { cluster: clusterOn(threeMachines, { firewall: ['10.0.1.0/24'], exporter: true }) };
    const { attributes } = rebuilt({ applied, version: '0.3.0' });
    expect(attributes('terraform_data.version')).toHaveProperty('triggers_replace.value.firewall', '["10.0.1.0/24"]');
    expect(attributes('terraform_data.exporter-image')).toHaveProperty('triggers_replace.value.ports', '9187');
  });

  it('has the drops that are done, so that a database which has come back stays', () => {
    const catalog = catalogOf(parseSettings({ context: { dropDatabases: ['old'] } }));
    const applied = { ...ofNodes(1), catalog: catalog && { ...catalog, drop: [] } };
    expect(rebuilt({ applied, dropped: ['old'] }).attributes('terraform_data.catalog')).toHaveProperty(
      'triggers_replace.value.declared',
      catalog && encodeCatalog(catalog),
    );
  });

  it.each<[string, Partial<Present>, string | undefined]>([
    ['has ended', {}, undefined],
    ['has ended, and a container was lost since', { ...settled(2), members: [1, 2] }, undefined],
    ['has failed in Join or Catalog', { finished: 'of the deploy before' }, 'tainted'],
    ['has created a server and not added it', { containers: [container(1), container(2)] }, 'tainted'],
    ['has added a member and not finished', { containers: [container(1), container(2)], members: [1, 2] }, 'tainted'],
    ['has removed a member and not finished', settled(2), 'tainted'],
  ])('has Join run again unless all is done, after a deploy that %s', (_, present, status) => {
    const { state } = rebuilt({ ...settled(1), members: [1], ...present });
    expect(state.resources.find(({ name }) => name === 'join')?.instances[0].status).toBe(status);
  });

  it('has the trial of what was applied, so that another memory limit is tried', () => {
    const applied = ofNodes(1);
    expect(rebuilt({ applied }).attributes('terraform_data.trial1')).toHaveProperty(
      'triggers_replace.value.settings',
      trialHash(applied.cluster),
    );
  });

  it('has a marker only if the servers have its id', () => {
    expect(rebuilt({ identity: 'theirs' }).attributes('terraform_data.marker')).toMatchObject({ id: 'theirs' });
    expect(rebuilt().attributes('terraform_data.marker')).toBeUndefined();
  });

  it('records a protection that is not declared here, so that the next plan shows its end', () => {
    expect(rebuilt({ isProtected: true }).attributes('terraform_data.protect')).toMatchObject({
      input: { value: { protected: 'yes' } },
      triggers_replace: { value: { protected: 'yes' } },
    });
  });

  it('records the actual attributes of an outdated server, so that the next deploy replaces it', () => {
    const other = container(1, { definition: 'older', image: 'old', environment: ['PGRAFT_NODE_ID=1', 'PGRAFT_X=1'] });
    expect(rebuilt({ containers: [other] }).attributes('docker_container.primary')).toMatchObject({
      image: 'old',
      env: ['PGRAFT_NODE_ID=1', 'PGRAFT_X=1'],
      labels: [
        { label: 'pgraft.cluster', value: 'pgraft' },
        { label: 'pgraft.definition', value: 'older' },
      ],
    });
  });
});

it('has the version of the servers, so that the next deploy records its own', () => {
  expect(rebuilt({ version: '0.2.0' }).attributes('terraform_data.version')).toMatchObject({
    triggers_replace: { value: { version: '0.2.0', containers: 'id-1' } },
  });
  expect(rebuilt().attributes('terraform_data.version')).toBeUndefined();
});
