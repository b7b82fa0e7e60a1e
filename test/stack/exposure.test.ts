/** Where the poolers and the exporter listen, in which order they are replaced, and what the review says of both. */
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import { checkSettings } from '../../cluster/settings/checks.js';
import { PgraftCluster, type PgraftClusterProps } from '../../index.js';
import { changesOf } from '../../scripts/plan/changes.js';
import { clustersIn } from '../../scripts/plan/clusters.js';
import { review } from '../../scripts/plan/review.js';
import { hostsIn, machinesIn, three, viewOn } from '../unit/scripts/fake-machines.js';
import { synthesizeOwn } from './own-stack.js';
import type { Block } from './synthesize.js';

const hostsAt = (network: string) => Object.fromEntries([1, 2, 3].map((id) => [id, `root@${network}.${id}`]));
const known = new Map<string, ReadonlyMap<string, Block>>();

/** The resources by their addresses. */
function declare(props: PgraftClusterProps): ReadonlyMap<string, Block> {
  const all = { hosts: hostsAt('10.0.0'), pooler: true, exporter: true, ...props };
  const key = JSON.stringify(all);
  const synthesized = () => {
    const { resource } = synthesizeOwn((stack) => new PgraftCluster(stack, 'pgraft', all));
    return new Map(
      Object.entries(resource).flatMap(([type, named]) =>
        Object.entries(named).map(([name, block]) => [`${type}.${name}`, block] as const),
      ),
    );
  };
  const blocks = known.get(key) ?? synthesized();
  known.set(key, blocks);
  return blocks;
}

function reviewed(from: PgraftClusterProps, to: PgraftClusterProps) {
  const isAttribute = ([key]: [string, unknown]) => !['//', 'provisioner', 'depends_on', 'lifecycle'].includes(key);
  const changes = [...declare(to).keys()].map((address) => {
    const [before, after] = [from, to].map((props) =>
      Object.fromEntries(Object.entries(declare(props).get(address) ?? {}).filter(isAttribute)),
    );
    const actions = isDeepStrictEqual(before, after) ? ['no-op'] : ['delete', 'create'];
    const [type, name] = address.split('.');
    return { address, type, name, change: { actions, before, after, after_unknown: {} } };
  });
  const [cluster] = clustersIn(JSON.stringify({ format_version: '1.2', resource_changes: changes }));
  if (cluster === undefined) throw new Error('the plan has no cluster');
  return review({
    ...{ prefix: 'pgraft', firstUnfinished: false, shrinkBelowMajority: false, others: [], obstacles: [], remarks: [] },
    changes: changesOf('pgraft', cluster.plan),
    situation: { kind: 'live', view: viewOn(three) },
    machines: machinesIn(three),
  });
}

const [loopback, machine, everywhere] = [{}, { bindAddress: 'machine' }, { bindAddress: '0.0.0.0' }];

describe('bindAddress', () => {
  it('"machine" publishes the poolers and the exporter on the address of each', () => {
    for (const id of [1, 2, 3]) {
      const ports = ['rw', 'ro', 'exporter'].flatMap(
        (name) => declare(machine).get(`docker_container.pgraft-${name}-${id}`)?.['ports'] as Block[],
      );
      expect(ports.map(({ ip }) => ip)).toEqual(Array(4).fill(`10.0.0.${id}`));
    }
  });

  it('"machine" needs hosts', () => {
    expect(() => checkSettings(machine, 'test')).toThrow(/bindAddress = "machine".*that is for hosts/);
  });

  it.each([
    ['loopback', '0.0.0.0', loopback, everywhere],
    ['the private addresses', '0.0.0.0', machine, everywhere],
    ['loopback', '192.0.2.1, 192.0.2.2, 192.0.2.3', { hosts: hostsIn(three) }, { hosts: hostsIn(three), ...machine }],
  ])('is Careful from %s to %s', (_, opened, from, to) => {
    const { level, cares } = reviewed(from, to);
    expect(level).toBe('careful');
    for (const subject of ['The poolers are', 'The exporter is'])
      expect(cares).toContainEqual(expect.stringContaining(`${subject} published on ${opened}: any host`));
  });

  it.each([
    ['127.0.0.1', loopback],
    ['0.0.0.0', everywhere],
  ])('opens nothing from %s to the private addresses, and says who has to move', (address, from) => {
    const cares = reviewed(from, machine).cares.join('\n');
    expect(cares).not.toContain('published on');
    expect(cares).toContain(`pooler goes from ${address} to each machine's address. Clients are cut off unless`);
  });

  it('on the private addresses is told with what it means for a firewall', () => {
    const { poolers, exporter } = reviewed(loopback, machine);
    for (const words of [poolers, exporter]) expect(words).toContain("each machine's address. Docker's ports bypass");
  });

  it("behind the cluster's own firewall is told with whom that admits", () => {
    const { poolers, cares } = reviewed(loopback, { ...machine, firewall: ['10.0.1.0/24'] });
    expect(poolers).toContain("each machine's address. The cluster's firewall admits only");
    expect(cares).toContainEqual(expect.stringContaining("closes the cluster's ports to all but 10.0.1.0/24"));
  });

  it('is no reason for care when the poolers are replaced on the private addresses', () => {
    expect(reviewed(machine, { ...machine, pooler: { connections: 30 } })).toMatchObject({
      level: 'safe',
      poolers: expect.stringMatching(/^replaced one machine at a time/) as unknown,
    });
  });
});

describe('the poolers of hosts', () => {
  /** What a resource waits for, directly or not. Terraform removes it first if one of these is replaced. */
  function upstreamOf(name: string): string[] {
    const blocks = declare(machine);
    const reached = new Set([name.replace('.', '.pgraft-')]);
    expect([...blocks.keys()]).toEqual(expect.arrayContaining([...reached]));
    for (const one of reached) {
      for (const [next] of JSON.stringify(blocks.get(one)).matchAll(/\b(?:docker_\w+|terraform_data)\.[\w-]+/g))
        reached.add(next);
    }
    return [...reached].slice(1).map((address) => address.replace('.pgraft-', '.'));
  }
  const containersIn = (addresses: string[]) =>
    addresses.flatMap((address) => /^docker_container\.(.*)/.exec(address)?.[1] ?? []).sort();

  it.each([1, 2, 3])('of machine %d wait for no server, no trial and no other machine', (id) => {
    for (const name of ['rw', 'ro']) {
      const upstream = upstreamOf(`docker_container.${name}-${id}`);
      expect(upstream.filter((one) => !one.endsWith(String(id)))).toEqual(['terraform_data.guard']);
      expect(upstream.filter((one) => /docker_container|trial/.test(one))).toEqual([]);
    }
  });

  it.each([1, 2, 3])('of machine %d are configured as soon as both run', (id) => {
    expect(containersIn(upstreamOf(`terraform_data.pooler-start${id}`))).toEqual([`ro-${id}`, `rw-${id}`]);
  });

  it.each([
    [1, []],
    [2, [1]],
    [3, [1, 2]],
  ])('of machine %d ask for their turn in line with those of %j', (id, others) => {
    const upstream = upstreamOf(`terraform_data.pooler-roll${id}`);
    expect(containersIn(upstream)).toEqual(expect.arrayContaining([`ro-${id}`, `rw-${id}`]));
    expect(upstream.filter((one) => /pooler-(roll|start)/.test(one)).sort()).toEqual(
      others.map((other) => `terraform_data.pooler-roll${other}`),
    );
  });
});

describe('subnet', () => {
  const networksOf = (props: PgraftClusterProps) =>
    [...declare(props)].filter(([address]) => address.startsWith('docker_network.')).map(([, block]) => block);

  it.each([
    [3, {}],
    [1, { hosts: undefined }],
  ])('is the range of %d networks, and a deploy fails on one that has another', (count, props) => {
    const networks = networksOf({ ...props, subnet: '172.30.7.0/24' });
    expect(networks.map((network) => network['ipam_config'])).toEqual(Array(count).fill([{ subnet: '172.30.7.0/24' }]));
    for (const { lifecycle } of networks) {
      expect(lifecycle).toMatchObject({ ignore_changes: 'all' });
      expect(JSON.stringify(lifecycle)).toMatch(/"condition":"[^"]*self\.ipam_config[^"]*"172\.30\.7\.0\/24/);
    }
  });

  it("is Docker's choice by default, and with auto", () => {
    expect(networksOf({}).map((network) => network['ipam_config'])).toEqual([undefined, undefined, undefined]);
    expect(checkSettings({ subnet: 'auto' }, 'test').subnet).toBeUndefined();
  });

  it.each([
    [{ subnet: '172.30.7.0' }, 'not an IPv4 range'],
    [{ subnet: '172.30.7.0/33' }, 'not an IPv4 range'],
    [{ subnet: 'fd00::/24' }, 'not an IPv4 range'],
    [{ subnet: '172.30.7.0/28' }, 'too small for the containers; choose /27'],
    [{ subnet: '192.168.7.1/22' }, 'write 192.168.4.0/22'],
    [{ subnet: '10.0.0.0/16', hosts: hostsAt('10.0.9') }, 'it has 10.0.9.1 of machine 1'],
    [{ subnet: '172.30.7.0/24', dockerProvider: 'embedded' }, 'the embedded provider cannot choose one'],
  ])('is refused in %j', (settings, cause) => {
    expect(() => checkSettings(settings, 'test')).toThrow(cause);
  });
});
