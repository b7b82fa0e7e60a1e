import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { declaresHosts, declaresImageRepository } from '../../../base/declared-hosts.mjs';
import { machineIdOf, machinesOf } from '../../../cluster/hosts.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { loadSettings } from '../../../cluster/settings/load.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { clusterTopology, peerEndpoint } from '../../../cluster/topology.js';
import { recordMachines } from '../../../scripts/state/deploy-record.js';
import { machinesIn, type States } from '../scripts/fake-machines.js';

const hosts = { 1: 'root@192.0.2.1', 2: 'root@192.0.2.2', 3: 'root@192.0.2.3' };

describe('the setting hosts', () => {
  it('takes words from a variable, and overrides the nodes of cdktf.json', () => {
    const environment = { PGRAFT_HOSTS: ' root@192.0.2.1  192.0.2.2:2222 ' };
    const settings = parseSettings({ context: { nodes: 3 }, environment });
    expect(settings.nodes).toBe(2);
    expect(machinesOf(settings)).toEqual([
      { id: 1, ssh: 'root@192.0.2.1', address: '192.0.2.1', state: 'active' },
      { id: 2, ssh: '192.0.2.2:2222', address: '192.0.2.2', state: 'active' },
    ]);
  });

  it('takes the prop as JSON, counts only active machines, and accepts its own result', () => {
    const given = { 7: { ssh: 'db7', address: '192.0.2.7' }, 2: { ssh: hosts[2], state: 'lost' } };
    const settings = parseSettings({ environment: { PGRAFT_HOSTS: JSON.stringify(given) } });
    expect(settings.nodes).toBe(1);
    expect(machinesOf(settings)?.map(({ id, state }) => `${id} ${state}`)).toEqual(['2 lost', '7 active']);
    expect(checkSettings(settings, 'code')).toEqual(settings);
  });

  it('turns protectData on, unless a source says otherwise', () => {
    expect(checkSettings({ hosts }, 'code').protectData).toBe(true);
    expect(parseSettings({ recordedHosts: () => ({ 1: { ssh: hosts[1], address: '192.0.2.1' } }) }).protectData).toBe(
      true,
    );
    expect(checkSettings({ hosts, protectData: false }, 'code').protectData).toBe(false);
    expect(parseSettings({ context: { hosts }, remembered: () => ({ protectData: false }) }).protectData).toBe(false);
    expect(checkSettings({}, 'code').protectData).toBe(false);
  });

  it('lets the settings of the user protect a copy, whose settings.json says otherwise', () => {
    const remembered = () => ({ protectData: false });
    expect(parseSettings({ context: { hosts, protectData: true }, remembered }).protectData).toBe(true);
    expect(parseSettings({ envFile: { PGRAFT_PROTECT_DATA: 'true' }, remembered }).protectData).toBe(true);
  });

  it('tells backup: false from no answer, in every source and in its own result', () => {
    const declined = [
      checkSettings({ hosts, backup: false }, 'code'),
      parseSettings({ context: { hosts, backup: false } }),
      parseSettings({ context: { hosts }, environment: { PGRAFT_BACKUP: 'false' } }),
    ];
    for (const settings of declined) {
      expect(settings).toMatchObject({ backup: undefined, declinesBackup: true });
      expect(checkSettings(settings, 'code')).toEqual(settings);
    }
    expect(parseSettings({ context: { hosts }, environment: { PGRAFT_BACKUP: '' } }).declinesBackup).toBeUndefined();
  });

  it('lets the replacement of a lost machine have its address', () => {
    const replaced = { ...hosts, 3: { ssh: hosts[3], state: 'lost' }, 4: hosts[3] };
    expect(checkSettings({ hosts: replaced }, 'code').nodes).toBe(3);
  });

  it.each<[object, RegExp]>([
    [{ hosts: { ...hosts, 3: 'deploy@192.0.2.1' } }, /^hosts "3" = .*192\.0\.2\.1 is given twice, also for machine 1/],
    [{ hosts: { 1: '-oProxyCommand=x' } }, /not \[user@\]host\[:port\]/],
    [{ hosts: { 1: 'root@192.0.2.1:70000' } }, /not \[user@\]host\[:port\]/],
    [{ hosts: { 1: 'root@db1' } }, /db1 is a name.*"address"/],
    [{ hosts: { 1: { ssh: 'db1', address: '2001:db8::1' } } }, /^hosts "1" "address" = .*not an IPv4 address/],
    [{ hosts: { 1: 'root@127.0.0.1' } }, /no other machine reaches it at 127\.0\.0\.1/],
    [{ hosts: { 0: hosts[1], 10: hosts[2] } }, /0 is not the id of a server.*\n.*10 is not the id/],
    [{ hosts: { 1: { ssh: hosts[1], state: 'dead' } } }, /no such state; choose leaving or lost/],
    [{ hosts: [hosts[1]] }, /not machines by id/],
    [{ hosts: {} }, /no machine; name one at least/],
    [{ hosts: { 1: { ssh: hosts[1], state: 'leaving' } } }, /every machine is leaving or lost.*shrinkBelowMajority/],
    [{ hosts: { 1: hosts[1] }, nodes: 3 }, /^nodes = 3 .*leave nodes out/],
    [{ hosts, backup: true }, /^backup = true .*add "s3"/],
    [{ hosts, bindAddress: '192.0.2.1' }, /choose 127\.0\.0\.1 or 0\.0\.0\.0/],
    [{ hosts, dockerProvider: 'embedded' }, /the embedded one has no SSH/],
    [{ hosts, raftPort: 5432 }, /the same as postgresPort/],
    [{ hosts, postgresPort: 8008 }, /^healthPort = .*port 8008/],
    [{ hosts, pooler: { port: 7001 } }, /^pooler = .*that of Raft/],
  ])('refuses %j', (values, message) => {
    expect(() => checkSettings({ ...values }, 'code')).toThrow(message);
  });

  it('needs no ranges of ports', () => {
    expect(checkSettings({ hosts, postgresPort: 65535, raftPort: 65534 }, 'code').nodes).toBe(3);
  });
});

describe('the topology of hosts', () => {
  const given = { 2: hosts[2], 3: { ssh: hosts[3], state: 'leaving' }, 5: 'root@192.0.2.5' };
  const topology = clusterTopology(checkSettings({ hosts: given, pooler: true, exporter: true }, 'code'));

  it('has a server on each active machine, all at the same ports', () => {
    expect(
      topology.nodes.map((node) => [node.container, node.raftAddress, peerEndpoint(node), node.healthPort]),
    ).toEqual([
      ['pgraft-replica1', '192.0.2.2:7001', { host: '192.0.2.2', port: 5432 }, 8008],
      ['pgraft-replica4', '192.0.2.5:7001', { host: '192.0.2.5', port: 5432 }, 8008],
    ]);
  });

  it('has companions on each', () => {
    const companions = [...(topology.poolers ?? []), ...(topology.exporters ?? [])];
    expect(companions.map(({ container, port }) => `${container} ${port}`)).toEqual([
      ...['pgraft-rw-2 6432', 'pgraft-ro-2 6433', 'pgraft-rw-5 6432', 'pgraft-ro-5 6433'],
      ...['pgraft-exporter-2 9187', 'pgraft-exporter-5 9187'],
    ]);
  });

  it.each([
    ['db-primary', 1],
    ['db-replica2-data', 3],
    ['db-replica8-data-protected-0a1b2c', 9],
    ['db-exporter-4', 4],
    ['db-network', undefined],
    ['db-rw', undefined],
    ['other-primary', undefined],
  ])('finds the machine of %s', (name, id) => {
    expect(machineIdOf('db', name)).toBe(id);
  });
});

describe('the machines on record', () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'pgraft-hosts-'));
  });
  afterEach(() => {
    rmSync(root, { recursive: true });
  });
  const record = (states: States, settled = false) => {
    recordMachines({ prefix: 'pgraft', machines: machinesIn(states) }, { root, settled });
    return machinesOf(loadSettings(root, {}))?.map(({ id, state }) => `${id} ${state}`);
  };

  it('are used by commands and by setup, unless a source names others', () => {
    expect(declaresHosts(root, {})).toBe(false);
    expect(record({ 1: 'active', 2: 'active' })).toEqual(['1 active', '2 active']);
    expect(declaresHosts(root, {})).toBe(true);
    expect(declaresHosts(root, { PGRAFT_PREFIX: 'other' })).toBe(false);
    expect(loadSettings(root, { PGRAFT_HOSTS: hosts[1] }).nodes).toBe(1);
  });

  it('are not taken for imageRepository, with which setup fetches no base image', () => {
    record({ 1: 'active' });
    expect(declaresImageRepository(root, {})).toBe(false);
    expect(declaresImageRepository(root, { PGRAFT_IMAGE_REPOSITORY: 'registry.example.com/pgraft' })).toBe(true);
    writeFileSync(join(root, '.pgraft/pgraft/settings.json'), '{"imageRepository": "registry.example.com/pgraft"}');
    expect(declaresImageRepository(root, {})).toBe(true);
  });

  it('keep a leaving machine until its server is removed, and do not take it again', () => {
    record({ 1: 'active', 2: 'active' });
    expect(record({ 1: 'active', 2: 'leaving' })).toEqual(['1 active', '2 leaving']);
    expect(record({ 1: 'active', 2: 'leaving' }, true)).toEqual(['1 active']);
    expect(record({ 1: 'active', 2: 'leaving' })).toEqual(['1 active']);
  });

  it('are lent to a copy that has no record yet, whose firewall needs them', () => {
    record({ 1: 'active' });
    const original = { PGRAFT_FIREWALL: '10.0.1.0/24' };
    const copy = { ...original, PGRAFT_PREFIX: 'copy' };
    expect(() => loadSettings(root, copy)).toThrow('that is for the machines of hosts');
    expect(loadSettings(root, copy, loadSettings(root, original).hosts)).toMatchObject({ prefix: 'copy', nodes: 1 });
  });

  it('make the local engine irrelevant', () => {
    const remote = { DOCKER_HOST: 'ssh://192.0.2.9' };
    expect(() => loadSettings(root, remote)).toThrow('is on another machine');
    record({ 1: 'active' });
    expect(loadSettings(root, remote).nodes).toBe(1);
  });

  it('are not guessed from a damaged record', () => {
    mkdirSync(join(root, '.pgraft', 'pgraft'), { recursive: true });
    writeFileSync(join(root, '.pgraft', 'pgraft', 'cluster.json'), '{"hosts": {"1"');
    expect(() => loadSettings(root, {})).toThrow('cluster.json is damaged');
  });
});
