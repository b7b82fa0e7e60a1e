/** What a cluster with hosts declares. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Container } from '@cdktf/provider-docker/lib/container/index.js';
import { DockerProvider } from '@cdktf/provider-docker/lib/provider/index.js';
import { LocalBackend, type TerraformProvider, type TerraformStack } from 'cdktf';
import { describe, expect, it } from 'vitest';
import { sshSetupFor } from '../../cluster/ssh-options.js';
import { statePath } from '../../cluster/state-path.js';
import { PgraftCluster, type PgraftClusterProps } from '../../index.js';
import { hostsIn, three, type States } from '../unit/scripts/fake-machines.js';
import { addressesIn, synthesizeOwn, writeState } from './own-stack.js';
import { resources, synthesize, type Block, type Template } from './synthesize.js';

const companions = { pooler: true, exporter: true };
const replaced: States = { ...three, 1: 'lost', 4: 'active' };

function topLevel({ text }: Template) {
  return JSON.parse(text) as { provider: { docker: Block[] }; removed?: { from: string; lifecycle: Block }[] };
}

function own(
  states: States,
  props: PgraftClusterProps = {},
  more?: (db: PgraftCluster, stack: TerraformStack) => unknown,
) {
  return synthesizeOwn((stack) => {
    const db = new PgraftCluster(stack, 'db', { hosts: hostsIn(states), ...props });
    more?.(db, stack);
  });
}

const onEngines = (template: Template) => addressesIn(template).filter((address) => address.startsWith('docker_'));
const blockAt = (template: Template, address: string) => {
  const [type = '', name = ''] = address.split('.');
  return resources(template, type)[name] ?? {};
};

/** What a resource waits for, directly or not. */
function upstreamOf(template: Template, address: string): Set<string> {
  const reached = new Set([address]);
  for (const one of reached) {
    for (const [next] of JSON.stringify(blockAt(template, one)).matchAll(/\b(?:docker_\w+|terraform_data)\.[\w-]+/g))
      reached.add(next);
  }
  return reached;
}

describe('the stack of a cluster with hosts', () => {
  const template = synthesize({ hosts: hostsIn(three), nodes: 3, ...companions });

  it('has a provider for each machine, which no variable leads elsewhere', () => {
    expect(topLevel(template).provider.docker).toContainEqual({
      alias: 'machine-2',
      host: 'ssh://root@192.0.2.2',
      ssh_opts: [
        ...sshSetupFor({ ssh: 'root@192.0.2.2' }).options,
        ...[
          '-o',
          'ControlMaster=auto',
          '-o',
          'ControlPersist=60',
          '-o',
          expect.stringMatching(/^ControlPath=ssh-\w+$/) as string,
        ],
      ],
      context: '',
      cert_path: '',
    });
    expect(template.terraform).toMatchObject({
      required_version: '>=1.9.3',
      required_providers: { docker: { version: '3.9.0' } },
    });
  });

  it('puts every Docker resource on a machine', () => {
    const on = (provider: string) =>
      onEngines(template).filter((one) => blockAt(template, one)['provider'] === provider);
    expect(on('docker.machine-2')).toEqual([
      ...['exporter-2', 'replica1', 'ro-2', 'rw-2'].map((name) => `docker_container.${name}`),
      ...['docker_image.node-2', 'docker_network.network-2', 'docker_volume.replica1_data'],
    ]);
    expect([1, 2, 3].flatMap((id) => on(`docker.machine-${id}`))).toHaveLength(onEngines(template).length);
  });

  it("runs a server in its machine's network, at that address only", () => {
    const server = blockAt(template, 'docker_container.replica1');
    expect(server).toMatchObject({ network_mode: 'host', volumes: [{ container_path: '/var/lib/postgresql' }] });
    expect(Object.keys(server)).not.toContain('ports');
    expect(Object.keys(server)).not.toContain('networks_advanced');
    expect(server['labels']).toContainEqual({ label: 'pgraft.endpoint', value: '192.0.2.2:5432' });
    expect(server['env']).toEqual(
      expect.arrayContaining([
        ...['PGRAFT_LISTEN_ADDRESS=192.0.2.2:7001', 'PGRAFT_ADVERTISE_ADDRESS=192.0.2.2:7001'],
        ...['PGRAFT_POSTGRES_ADDRESS=192.0.2.2', 'PGRAFT_HEALTH_ADDRESS=192.0.2.2:8008', 'PGPORT=5432'],
        ...['PGRAFT_TLS=required', 'PGRAFT_CONFIRM_MEMBERSHIP=yes'],
      ]),
    );
  });

  it('gives the poolers of all machines the same names on their networks', () => {
    expect(blockAt(template, 'docker_container.rw-3')).toMatchObject({
      name: 'pgraft-rw-3',
      env: expect.arrayContaining(['PGRAFT_TLS=required']) as unknown,
      networks_advanced: [{ name: '${docker_network.network-3.name}', aliases: ['pgraft-rw'] }],
    });
  });

  it('makes nothing on a machine before its checks and its pin, and no server or volume before its trial', () => {
    for (const address of onEngines(template)) {
      const id = String(blockAt(template, address)['provider']).at(-1) ?? '';
      const trial = /primary|replica/.test(address) ? [`terraform_data.trial${id}`] : [];
      expect([...upstreamOf(template, address)], address).toEqual(
        expect.arrayContaining([...trial, `terraform_data.admit${id}`, `terraform_data.machine-${id}`]),
      );
    }
  });

  it('pins the address and the ports, and that the cluster has hosts', () => {
    const conditions = (name: string) => JSON.stringify(blockAt(template, `terraform_data.${name}`)['lifecycle']);
    expect(conditions('machine-2')).toMatch(
      /self\.input\.address == \\"192\.0\.2\.2.*self\.input\.ports == \\"postgresPort 5432/,
    );
    expect(conditions('teardown')).toContain('can(self.input.hosts)');
    expect(synthesize().text).not.toContain('self.input.hosts');
  });

  it('runs only Version for other networks, and a hook before a companion listens on another port', () => {
    const closed = { ...companions, firewall: ['10.0.1.0/24'] };
    const before = own(three, closed);
    const changedBy = (props: PgraftClusterProps) => {
      const after = own(three, { ...closed, ...props });
      const stored = (one: Template, address: string) => JSON.stringify({ ...blockAt(one, address), provisioner: [] });
      return addressesIn(after).filter((address) => stored(before, address) !== stored(after, address));
    };
    expect(changedBy({ firewall: ['10.0.7.0/24'] })).toEqual(['terraform_data.db-version']);
    expect(changedBy({ exporter: { port: 9200 } })).toContain('terraform_data.db-exporter-image');
    expect(changedBy({ pooler: { sessionPort: 7777 } })).toContain('terraform_data.db-pooler-image2');
  });

  it('changes no other server, and not the guard, when a machine is replaced', () => {
    const after = synthesize({ hosts: hostsIn(replaced), ...companions });
    for (const address of ['docker_container.replica1', 'docker_container.rw-3', 'docker_volume.replica2_data']) {
      expect(blockAt(after, address)).toEqual(blockAt(template, address));
    }
    expect(blockAt(after, 'terraform_data.guard')).not.toHaveProperty('triggers_replace');
    const present = (id: number) => (blockAt(after, `terraform_data.leave${id}`)['input'] as Block)['present'];
    expect([1, 2, 3, 4, 5].map(present)).toEqual(['no', 'yes', 'yes', 'yes', 'no']);
  });
});

describe('a machine that goes', () => {
  it('is forgotten with all that it may have had if it is lost, even by a stack that declares less now', () => {
    const before = own(three, { ...companions, roles: { shop: {} } }, (db) => [
      db.credentials,
      db.credentialsFor('shop', 'app'),
    ]);
    const had = onEngines(before).filter((one) => blockAt(before, one)['provider'] === 'docker.db-machine-1');
    const { removed = [], provider } = topLevel(own(replaced));
    expect(removed.map(({ from }) => from).sort()).toEqual(had);
    expect(removed.every(({ lifecycle }) => lifecycle['destroy'] === false)).toBe(true);
    expect(provider.docker.map(({ alias }) => alias)).toContain('db-machine-1');
  });

  it('keeps only its provider if it is leaving', () => {
    const template = own({ ...three, 3: 'leaving' });
    expect(topLevel(template).removed).toBeUndefined();
    expect(topLevel(template).provider.docker).toHaveLength(3);
    expect(onEngines(template).filter((one) => /replica2|-3$/.test(one))).toEqual([]);
  });

  it('takes the cluster along if it is the last, and that is allowed', () => {
    const template = own({ 1: 'leaving', 2: 'lost' }, { shrinkBelowMajority: true });
    expect(addressesIn(template)).toEqual(['terraform_data.db-gone']);
    expect(topLevel(template).provider.docker).toHaveLength(2);
  });
});

describe('hosts in a stack of your own', () => {
  it('needs no provider of the stack', () => {
    expect(own(three).terraform['required_providers']).toEqual({
      docker: { source: 'kreuzwerker/docker', version: '3.9.0' },
    });
  });

  const beside = (requirement: Block) => () =>
    own(three, {}, (_, stack) => {
      new DockerProvider(stack, 'docker');
      for (const [key, value] of Object.entries(requirement))
        stack.addOverride(`terraform.required_providers.docker.${key}`, value);
    });

  it("leaves the stack's own provider and version alone", () => {
    const template = beside({ version: '4.2.0' })();
    expect(template.terraform).toMatchObject({ required_providers: { docker: { version: '4.2.0' } } });
    expect(topLevel(template).provider.docker).toHaveLength(4);
  });

  it('refuses a provider that is too old, the embedded one, and the prop provider', () => {
    expect(beside({})).toThrow(/3\.9\.0 or newer, and the stack asks for 3\.6\.2.*addOverride/);
    expect(beside({ source: 'example.test/embedded/docker', version: '9.0.0' })).toThrow('the embedded one');
    const given = () =>
      synthesizeOwn(
        (stack) =>
          new PgraftCluster(stack, 'db', { hosts: hostsIn(three), provider: new DockerProvider(stack, 'docker') }),
      );
    expect(given).toThrow(/^provider .*leave it out/);
  });

  it("lends a machine's provider to other containers", () => {
    const template = own(three, {}, (db, stack) => {
      const [, server] = db.servers;
      const provider = server?.provider as TerraformProvider;
      new Container(stack, 'web', { name: 'web', image: 'web', provider, env: [`DB=${server?.address ?? ''}`] });
    });
    expect(blockAt(template, 'docker_container.web')).toMatchObject({
      provider: 'docker.db-machine-2',
      env: ['DB=192.0.2.2'],
    });
  });

  it('lets clusters have the same ports unless they share a machine', () => {
    const second = (props: PgraftClusterProps) => () =>
      own(three, {}, (_, stack) => new PgraftCluster(stack, 'other', props));
    expect(second({ hosts: hostsIn({ 4: 'active' }) })).not.toThrow();
    expect(second({})).not.toThrow();
    expect(second({ hosts: { 1: 'root@192.0.2.3' } })).toThrow(/^ports 5432, 7001, 8008 /);
  });
});

describe('a deployed cluster', () => {
  function writeMachines(file: string, stem: string): void {
    const deployed = [1, 2, 3].map((id) => ({
      provider: `provider["registry.terraform.io/kreuzwerker/docker"].${stem}machine-${id}`,
      instances: [{}],
    }));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, JSON.stringify({ version: 4, resources: deployed }));
  }
  const deployedOnThree = (context: Block) => () =>
    synthesize(context, (root) => {
      writeMachines(statePath(root, 'pgraft'), '');
    });

  it('refuses a line that is deleted before its machine has left', () => {
    expect(deployedOnThree({ hosts: hostsIn({ 1: 'active', 2: 'active' }) })).toThrow(
      /machine 3, which hosts lacks.*state: 'leaving'/,
    );
    expect(deployedOnThree({ hosts: hostsIn({ ...three, 3: 'lost' }) })).not.toThrow();
  });

  it('refuses to lose hosts, also in a stack of your own', () => {
    expect(deployedOnThree({})).toThrow('deployed on machine 1, 2, 3 of hosts');
    const dropped = () =>
      synthesizeOwn((stack, directory) => {
        new LocalBackend(stack, { path: join(directory, 'state') });
        writeMachines(join(directory, 'state'), 'db-');
        new PgraftCluster(stack, 'db');
      });
    expect(dropped).toThrow('deployed on machine 1, 2, 3 of hosts');
  });

  it('refuses to gain hosts', () => {
    const gained = () =>
      synthesize({ hosts: hostsIn(three) }, (root) => {
        writeState(statePath(root, 'pgraft'), 'teardown', 'pgraft');
      });
    expect(gained).toThrow('hosts cannot be added to it');
  });
});
