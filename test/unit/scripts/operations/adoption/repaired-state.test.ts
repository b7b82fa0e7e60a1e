import { describe, expect, it } from 'vitest';
import { repairState, type Repair } from '../../../../../scripts/operations/adoption/repaired-state.js';
import type { UnmanagedObject } from '../../../../../scripts/operations/checks/unmanaged.js';
import { threeMachines } from '../../fake-machines.js';
import { container } from '../../fakes.js';

const docker = 'registry.terraform.io/kreuzwerker/docker';

interface Change {
  readonly address: string;
  readonly after: object;
  readonly before?: object;
  readonly alias?: string;
  readonly more?: object;
}

interface Entry {
  readonly module?: string;
  readonly type: string;
  readonly name: string;
  readonly provider: string;
  readonly instances: readonly { status?: string; attributes: object; dependencies?: string[] }[];
}

/** As `terraform show -json` prints it. */
function planOf(changes: readonly Change[]): string {
  return JSON.stringify({
    terraform_version: '1.11.4',
    planned_values: { outputs: {}, root_module: { resources: [] } },
    resource_changes: changes.map(({ address, before = null, after, more }) => {
      const [type, name] = address.split('.').slice(-2);
      const provider = type === 'terraform_data' ? 'terraform.io/builtin/terraform' : docker;
      return { address, type, name, provider_name: provider, change: { before, after }, ...more };
    }),
    configuration: {
      root_module: {
        resources: changes.map(({ address, alias }) => ({
          address,
          expressions: {},
          ...(alias !== undefined && { provider_config_key: `docker.${alias}` }),
        })),
      },
    },
  });
}

function hook(name: string, input: object = {}, before?: object): Change {
  const common = { hook: name.replace(/\d$/, ''), prefix: 'pgraft' };
  return {
    address: `terraform_data.pgraft-${name}`,
    after: { input: { ...common, ...input }, triggers_replace: null },
    ...(before && { before: { id: 'stored', input: { ...common, ...input, ...before } } }),
  };
}

function stored(address: string, id = 'stored', more: object = {}) {
  const [type, name] = address.split('.');
  return { mode: 'managed', type, name, provider: 'as it was', instances: [{ attributes: { id } }], ...more };
}

function object(kind: UnmanagedObject['kind'], name: string, id = name): UnmanagedObject {
  return { kind, name, id, cluster: 'pgraft' };
}

function repair(resources: readonly object[] | undefined, changes: readonly Change[], given: Partial<Repair> = {}) {
  const pulled = resources && { version: 4, serial: 7, lineage: 'ours', outputs: { a: { value: 1 } }, resources };
  const whole = { prefix: 'pgraft', objects: given.taken ?? [], containers: [], taken: [], stopped: [], ...given };
  const state = JSON.parse(repairState(pulled ? JSON.stringify(pulled) : '', planOf(changes), whole)) as {
    readonly resources: readonly Entry[];
  };
  const addressOf = ({ type, name }: Entry) => `${type}.${name}`;
  const at = (address: string) => state.resources.find((one) => addressOf(one) === address);
  const tainted = state.resources.filter(({ instances }) => instances[0]?.status === 'tainted').map(addressOf);
  return { state, addresses: state.resources.map(addressOf).sort(), at, tainted };
}

const primary: Change = {
  address: 'docker_container.pgraft-primary',
  after: {
    name: 'pgraft-primary',
    image: 'declared',
    destroy_grace_seconds: 60,
    labels: [{ label: 'pgraft.definition', value: 'declared' }],
  },
};
const volume: Change = { address: 'docker_volume.pgraft-primary_data', after: { name: 'pgraft-primary-data' } };
const network: Change = { address: 'docker_network.pgraft-network', after: { name: 'pgraft-network' } };
const slot = { node: 1, container: 'pgraft-primary', present: 'yes' };
const server = { taken: [object('container', 'pgraft-primary', 'id-1')], containers: [container(1)] };

describe('any state', () => {
  it('keeps its lineage, outputs and other resources, and gets the next serial', () => {
    const others = [
      stored('docker_container.web'),
      stored('terraform_data.pgraft-eu-join'),
      stored('terraform_data.pgraft-join', 'a', { module: 'module.app' }),
      stored('docker_container.pgraft-primary', 'b', { module: 'module.app' }),
      stored('docker_container.pgraft-primary', 'c', { mode: 'data' }),
    ];
    const { state } = repair(others, [primary], server);
    expect(state).toMatchObject({ serial: 8, lineage: 'ours', outputs: { a: { value: 1 } } });
    expect(state.resources.slice(0, -1)).toEqual(others);
  });

  it('repeats the last hooks, replaces stopped containers, and taints no destroy hook', () => {
    const hooks = ['guard', 'join', 'leave1', 'roll1', 'teardown', 'version', 'veto'];
    const resources = [
      ...hooks.map((name) => stored(`terraform_data.pgraft-${name}`)),
      stored('docker_container.pgraft-primary', 'id-1'),
      stored('docker_container.pgraft-replica1', 'id-2'),
    ];
    expect(repair(resources, [], { stopped: ['id-2'] }).tainted).toEqual([
      'terraform_data.pgraft-join',
      'terraform_data.pgraft-version',
      'docker_container.pgraft-replica1',
    ]);
  });
});

describe('a state that is wholly lost', () => {
  const hooks = [
    ...['guard', 'teardown', 'veto', 'join', 'version'].map((name) => hook(name)),
    ...['leave1', 'roll1', 'check1', 'trial1'].map((name) => hook(name, slot)),
    hook('roll2', { node: 2, container: 'pgraft-replica1', present: 'no' }),
    { address: 'terraform_data.pgraft-eu-guard', after: { input: { hook: 'guard', prefix: 'pgraft-eu' } } },
  ];
  const taken = [...server.taken, object('volume', 'pgraft-primary-data'), object('network', 'pgraft-network', 'net')];

  it('gets the objects, Guard and the destroy hooks, and leaves the other hooks to the deploy', () => {
    expect(repair(undefined, [primary, volume, network, ...hooks], { ...server, taken }).addresses).toEqual([
      primary.address,
      network.address,
      volume.address,
      ...['guard', 'leave1', 'roll1', 'teardown', 'veto'].map((name) => `terraform_data.pgraft-${name}`),
    ]);
  });

  it('has the network where the cluster declares it, not where a data source reads it', () => {
    const read = { ...network, address: 'data.docker_network.shared', more: { mode: 'data' } };
    const { addresses } = repair(undefined, [read, network], { taken: [object('network', 'pgraft-network', 'net')] });
    expect(addresses).toEqual([network.address]);
  });
});

describe('a state that lags behind a roll', () => {
  const roll = hook('roll1', { ...slot, raftAddress: 'pgraft-primary:7101' }, { containerId: 'old' });
  const resources = [stored(primary.address, 'old'), stored(roll.address)];

  it('is left alone if another run has changed it since the plan', () => {
    const newer = [stored(primary.address, 'old'), stored(roll.address, 'newer')];
    expect(() => repair(newer, [primary, roll], server)).toThrow('another run has changed the Terraform state');
  });

  it("gets the servers' marker if it has none", () => {
    const marker = { address: 'terraform_data.pgraft-marker', after: { input: { part: 'marker', prefix: 'pgraft' } } };
    expect(repair([], [marker], { identity: 'theirs' }).at(marker.address)?.instances).toMatchObject([
      { attributes: { id: 'theirs' } },
    ]);
    expect(repair([], [marker]).addresses).toEqual([]);
  });

  it('gets the container as it is, so that a reverted edit replaces it', () => {
    const containers = [container(1, { image: 'actual', definition: 'actual' })];
    const { at, addresses } = repair(resources, [primary, roll], { ...server, containers });
    expect(addresses).toEqual([primary.address, roll.address]);
    expect(at(primary.address)?.instances).toMatchObject([
      { attributes: { id: 'id-1', image: 'actual', labels: [{ value: 'actual' }] } },
    ]);
  });

  it('gets a Roll for that container, with the Raft port in use', () => {
    const containers = [container(1, { environment: ['PGRAFT_LISTEN_ADDRESS=0.0.0.0:7001'] })];
    expect(repair(resources, [primary, roll], { ...server, containers }).at(roll.address)?.instances).toMatchObject([
      {
        attributes: {
          input: { value: { containerId: 'id-1', present: 'yes', raftAddress: 'pgraft-primary:7001' } },
          triggers_replace: { value: { container: 'id-1' } },
        },
      },
    ]);
  });

  it('keeps no entry at the address of a release', () => {
    const moved = { ...primary, more: { previous_address: 'docker_container.db_primary' } };
    expect(repair([stored('docker_container.db_primary', 'old')], [moved], server).addresses).toEqual([
      primary.address,
    ]);
  });

  it('gets the declared attributes of a container on a machine of hosts, so that it is not replaced again', () => {
    const taken = server.taken.map((one) => ({ ...one, machine: threeMachines[0] }));
    const { at } = repair(resources, [{ ...primary, alias: 'pgraft-machine-1' }], { ...server, taken });
    expect(at(primary.address)).toMatchObject({
      provider: `provider["${docker}"].pgraft-machine-1`,
      instances: [{ attributes: { id: 'id-1', image: 'declared', destroy_grace_seconds: 60 } }],
    });
  });
});

describe('a state that lacks a growth which the code has reverted', () => {
  const empty = { node: 2, container: 'pgraft-replica1', present: 'no' };
  const hooks = [hook('leave2', empty, {}), hook('roll2', empty, { containerId: '' })];
  const grown = {
    taken: [object('container', 'pgraft-replica1', 'id-2'), object('volume', 'pgraft-replica1-data')],
    containers: [container(2)],
  };
  const [added, data] = ['docker_container.pgraft-replica1', 'docker_volume.pgraft-replica1_data'];

  it('has the server leave before its container and then its volume are deleted', () => {
    const { at } = repair(
      hooks.map(({ address }) => stored(address)),
      [primary, volume, ...hooks],
      grown,
    );
    const [leave] = at('terraform_data.pgraft-leave2')?.instances ?? [];
    expect(leave?.attributes).toMatchObject({
      input: { value: { present: 'yes' } },
      triggers_replace: { value: { present: 'yes' } },
    });
    expect(leave?.dependencies).toEqual([added, data]);
    expect(at(added)?.instances[0]?.dependencies).toContain(data);
    expect(at(data)?.instances).toMatchObject([{ attributes: { id: 'pgraft-replica1-data' } }]);
  });

  it.each([
    ['alone', []],
    [
      'beside a cluster whose prefix begins with its own',
      [{ address: 'docker_container.pgraft-eu-primary', after: { name: 'pgraft-eu-primary' }, alias: 'europe' }],
    ],
  ])("gives the server its cluster's provider, %s", (_, others) => {
    const { at } = repair([], [...others, { ...primary, alias: 'home' }, volume], grown);
    expect(at(added)?.provider).toBe(`provider["${docker}"].home`);
  });
});

describe('the state of a standalone cluster, whose addresses have no prefix', () => {
  const short = (change: Change) => ({ ...change, address: change.address.replace('.pgraft-', '.') });
  const empty = { node: 2, container: 'pgraft-replica1', present: 'no' };
  const hooks = [hook('join', {}, {}), hook('leave2', empty, {})].map(short);
  const grown = {
    isStandalone: true,
    taken: [object('container', 'pgraft-replica1', 'id-2'), object('volume', 'pgraft-replica1-data')],
    containers: [container(2)],
  };
  const [added, data] = ['docker_container.replica1', 'docker_volume.replica1_data'];

  it('repeats Join, and has a server that is not declared leave before its volume is deleted', () => {
    const resources = hooks.map(({ address }) => stored(address));
    const { at, tainted } = repair(resources, [short(primary), short(volume), ...hooks], grown);
    expect(tainted).toEqual(['terraform_data.join']);
    expect(at('terraform_data.leave2')?.instances[0]?.dependencies).toEqual([added, data]);
    expect(at(added)?.instances[0]?.dependencies).toEqual(['terraform_data.guard', 'docker_network.network', data]);
    expect(at(data)?.instances).toMatchObject([{ attributes: { id: 'pgraft-replica1-data' } }]);
  });
});
