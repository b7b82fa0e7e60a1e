import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { admissionOf } from '../../../../../cluster/firewall.js';
import type { Machine } from '../../../../../cluster/hosts.js';
import type { Reach } from '../../../../../scripts/access/ssh-command.js';
import type { reachFrom } from '../../../../../scripts/access/ssh-reach.js';
import { findShortages } from '../../../../../scripts/preflight/capacity.js';
import { findPortObstacles, type NamedObject } from '../../../../../scripts/preflight/guards.js';
import { leftoversOf, type Known } from '../../../../../scripts/operations/machines/leftovers.js';
import { checkMachines } from '../../../../../scripts/operations/machines/preflight.js';
import { findBlockedPorts } from '../../../../../scripts/operations/machines/reachability.js';
import { firewallQuestion, formerTable, shownFirewall } from '../../fake-firewall.js';
import { clusterOn, dockerOver, listenerLine, prefix, threeMachines, type Answer } from '../../fake-machines.js';

const cluster = clusterOn(threeMachines);
const info = (id: number, changes: object = {}) =>
  JSON.stringify({
    ...{ ID: `engine-${id}`, OSType: 'linux', OperatingSystem: 'Debian', Architecture: 'x86_64' },
    ...{ MemTotal: 2 ** 33, DockerRootDir: '/var/lib/docker', Name: 'db', ...changes },
  });
const room = (disk: number) => `MemAvailable: 4000000 kB\n/dev/sda1 9000000 100 ${disk * 1024} 99% /\n`;

/** By machine, the answers to commands that contain a text; `dead` for none. */
type Deviations = Readonly<Record<number, Readonly<Record<string, string>> | 'dead'>>;

function dockerWith(deviations: Deviations = {}) {
  const answer: Answer = ({ id, address }, command) => {
    const own = deviations[id] ?? {};
    if (own === 'dead') return undefined;
    const usual = {
      boot_id: `boot=boot-${id}\nengine=engine-${id}\n`,
      '{{json .}}': info(id),
      fib_trie: `  |-- 127.0.0.1\n    /32 host LOCAL\n--\n  |-- ${address}\n    /32 host LOCAL\n`,
      meminfo: room(9_000),
    };
    return Object.entries({ ...usual, ...own }).find(([text]) => command.includes(text))?.[1] ?? '';
  };
  return dockerOver(threeMachines, answer);
}

const withServer = (name: string) => ({ 'volume ls': `${prefix}-${name}-data\t${prefix}-${name}-data\t${prefix}\n` });

/** @param results by `<from> <address>:<port>`; all others are refused */
function reaching(results: Readonly<Record<string, Reach>> = {}): typeof reachFrom & { tried: string[] } {
  const tried: string[] = [];
  const reach: typeof reachFrom = ({ id }, { host, port }) => {
    tried.push(`${id} ${host}:${port}`);
    return Promise.resolve(results[`${id} ${host}:${port}`] ?? { kind: 'refused' });
  };
  return Object.assign(reach, { tried });
}

const refusals = async (deviations: Deviations, reach = reaching()) =>
  (await checkMachines(cluster, dockerWith(deviations), reach)).refusals;

describe('the check of the machines', () => {
  it('passes three empty machines, after trying each port from each other machine', async () => {
    const reach = reaching();
    expect(await checkMachines(cluster, dockerWith(), reach)).toEqual({ refusals: [], unanswered: [], unchecked: [] });
    expect(new Set(reach.tried).size).toBe(3 * (2 * 3 + 1));
  });

  it('logs in fewer times at once than a bastion admits by default', async () => {
    const logins = { now: 0, most: 0 };
    await checkMachines(cluster, dockerWith(), async () => {
      logins.most = Math.max(logins.most, (logins.now += 1));
      await setImmediate();
      logins.now -= 1;
      return { kind: 'refused' };
    });
    expect(logins.most).toBeLessThan(10);
  });

  it.each<[string, Deviations, RegExp]>([
    ['no answer', { 2: 'dead' }, /^machine 2 .* does not answer$/],
    [
      'rootless Docker',
      { 2: { '{{json .}}': info(2, { SecurityOptions: ['name=rootless'] }) } },
      /^machine 2 .* runs rootless/,
    ],
    [
      'Docker Desktop',
      { 2: { '{{json .}}': info(2, { OperatingSystem: 'Docker Desktop' }) } },
      /^machine 2 .* runs Docker Desktop/,
    ],
    [
      'another architecture',
      { 3: { '{{json .}}': info(3, { Architecture: 'aarch64' }) } },
      /^machine 3 .* is aarch64, and machine 1 .* is x86_64/,
    ],
    [
      'a foreign address',
      { 2: { fib_trie: '  |-- 192.0.2.99\n' } },
      /does not have the address 192.0.2.2, .* one of 192.0.2.99 /,
    ],
    ['no docker in the PATH', { 2: { boot_id: 'boot=b\n' } }, /^"ssh root@192.0.2.2 docker info" fails/],
    ['a login with another engine', { 2: { boot_id: 'boot=b\nengine=other\n' } }, /shows another engine/],
    [
      'one machine under two names',
      { 2: { boot_id: 'boot=boot-1\nengine=engine-1\n', '{{json .}}': info(1) } },
      /^machine 2 .* is the same as machine 1/,
    ],
    [
      "another server's data",
      { 2: withServer('replica4') },
      /run: docker -H ssh:\/\/root@192.0.2.2 volume rm pgunit-replica4-data$/,
    ],
  ])('names %s', async (_, deviations, message) => {
    expect(await refusals(deviations)).toEqual([expect.stringMatching(message)]);
  });

  it('passes clones of one virtual machine', async () => {
    expect(await refusals({ 2: { boot_id: 'boot=boot-2\nengine=engine-1\n', '{{json .}}': info(1) } })).toEqual([]);
  });

  it('says how to give up a dead machine of a cluster that exists', async () => {
    const [, advice] = await refusals({ 1: withServer('primary'), 2: 'dead' });
    expect(advice).toContain('"2":{"ssh":"root@192.0.2.2","state":"lost"}');
  });

  it('names a blocked port with both ends', async () => {
    const silent = { kind: 'silent' } as const;
    expect(await refusals({}, reaching({ '1 192.0.2.3:7001': silent, '1 192.0.2.3:8008': silent }))).toEqual([
      'machine 1 (root@192.0.2.1) does not reach machine 3 (root@192.0.2.3) at 192.0.2.3, port 7001 (Raft), ' +
        '8008 (health checks): nothing answers; let TCP from 192.0.2.1 through the firewalls on the way',
    ]);
  });

  it('takes a refusal for a firewall where something listens', async () => {
    const listening = { 3: { '/proc/net/tcp': listenerLine('192.0.2.3', 7001) } };
    const open = { kind: 'open' } as const;
    expect(await refusals(listening, reaching({ '2 192.0.2.3:7001': open }))).toEqual([
      expect.stringMatching(/^machine 1 .* port 7001 \(Raft\): the connection is rejected/),
    ]);
  });

  it('does not pass a port that it could not try', async () => {
    const reach = reaching({ '1 192.0.2.1:5432': { kind: 'unknown', cause: 'no login' } });
    const { unanswered } = await checkMachines(cluster, dockerWith(), reach);
    expect(unanswered).toEqual(['the ports cannot be tried from machine 1 (root@192.0.2.1): no login']);
  });

  it('tries no port between members', async () => {
    const reach = reaching();
    await refusals({ 1: withServer('primary'), 2: withServer('replica1') }, reach);
    expect(reach.tried.filter((one) => !one.startsWith('3 ') && !one.includes('192.0.2.3'))).toEqual([]);
    expect(reach.tried).toHaveLength(4 * 3 + 1);
  });
});

describe('a new machine that does not reach a member', () => {
  const named = clusterOn(threeMachines, { firewall: ['10.0.1.0/24'] });
  const rulesOf = (count: number, firewall = ['10.0.1.0/24']) =>
    admissionOf(clusterOn(threeMachines.slice(0, count), { firewall }));
  const silent = { kind: 'silent' } as const;
  const dropped = reaching({ '3 192.0.2.1:5432': silent, '3 192.0.2.1:7001': silent });
  const withRules = (shown: string, more = {}) =>
    dockerWith({ 1: { ...withServer('primary'), [firewallQuestion]: shown, ...more }, 2: withServer('replica1') });
  const only = (text: RegExp): unknown[] => [expect.stringMatching(text)];

  it.each([
    ['does', shownFirewall(rulesOf(2))],
    ['may', 'status=1\n'],
  ])("is not checked while the cluster's own firewall %s not admit it", async (verb, shown) => {
    expect(await checkMachines(named, withRules(shown), dropped)).toEqual({
      refusals: [],
      unanswered: [],
      unchecked: only(RegExp(`^Whether machine 3 .* 5432 .* 7001 .* own firewall ${verb} not admit it yet`)),
    });
  });

  it('is refused for a port that those rules admit, or that is rejected', async () => {
    const asClient = withRules(shownFirewall(rulesOf(2, ['192.0.2.0/24'])));
    expect(await checkMachines(named, asClient, dropped)).toMatchObject({
      refusals: only(/port 5432 \(PostgreSQL\): nothing answers; let TCP/),
      unchecked: only(/port 7001 \(Raft\): the cluster's own/),
    });
    const rejected = reaching({ '3 192.0.2.1:7001': { kind: 'rejected', cause: 'No route to host' } });
    expect(await checkMachines(named, withRules(shownFirewall(rulesOf(2))), rejected)).toMatchObject({
      refusals: only(/No route to host; let TCP/),
      unchecked: [],
    });
  });

  it('is refused at the last try, after which nothing admits it', async () => {
    const { engines } = withRules(shownFirewall(rulesOf(2)));
    const ends = engines.flatMap((engine) => {
      const { machine } = engine;
      return machine === undefined ? [] : { engine, machine, isNew: machine.id === 3 };
    });
    expect((await findBlockedPorts(named, ends, dropped)).refusals).toEqual(only(/own firewall does not admit/));
  });

  it.each([
    ['our program', named, shownFirewall(rulesOf(3), [formerTable]), {}],
    ['a root login', cluster, `absent\n${formerTable}\nlisted\n`, {}],
    ['its file', cluster, 'absent\n', { '/etc/pgraft.nft': '/etc/pgraft.nft\n' }],
  ])("is told how to get past the table of 0.4.0's guide, which %s shows", async (_, declared, shown, more) => {
    expect((await checkMachines(declared, withRules(shown, more), dropped)).refusals).toEqual(
      only(/machine 1 \S+ still has the table inet pgraft .* provision, or add 192.0.2.3 to \/etc\/pgraft.nft/),
    );
  });

  it('is not told of that table where there is none', async () => {
    expect((await checkMachines(cluster, withRules('absent\n'), dropped)).refusals).toEqual(only(/; let TCP from/));
  });
});

describe('ports and room on the machines', () => {
  it("are read there, and a port counts only at the server's address", async () => {
    const docker = dockerWith({
      1: { '/proc/net/tcp': listenerLine('127.0.0.1', 5432) },
      2: { '/proc/net/tcp': listenerLine('0.0.0.0', 7001) },
      3: { meminfo: room(100) },
    });
    expect(await findPortObstacles(cluster, docker)).toEqual([
      expect.stringMatching(/^on machine 2 \(root@192.0.2.2\), port 7001 \(Raft of pgunit-replica1\) is in use;/),
    ]);
    expect(await findShortages(cluster, cluster.server, docker)).toEqual([
      expect.stringMatching(/^on machine 3 \(root@192.0.2.3\), \/var\/lib\/docker, .* has 100 MiB free, and 256 MiB/),
    ]);
  });

  it("are no obstacle if the cluster's own server has them, and name another cluster's", async () => {
    const server = (name: string, address: string) => ({
      '/proc/net/tcp': [5432, 7001, 8008].map((port) => listenerLine(address, port)).join(''),
      '{{.Ports}}': `${name}-primary\t${name}\t\t${address}:5432\t8008\n`,
      'container inspect': `[{"Env": ["PGRAFT_LISTEN_ADDRESS=${address}:7001"]}]`,
    });
    const docker = dockerWith({ 1: server(prefix, '192.0.2.1'), 2: server('other', '192.0.2.2') });
    expect(await findPortObstacles(cluster, docker)).toEqual(
      Array(3).fill(expect.stringMatching(/^on machine 2 .* is in use by container other-primary;/)),
    );
  });
});

describe('the leftovers on a machine', () => {
  const machine = threeMachines[1] as Machine;
  const object = (kind: NamedObject['kind'], name: string, cluster = prefix) => ({
    kind,
    name: `${prefix}-${name}`,
    id: name,
    cluster,
  });
  const objects = [
    object('container', 'replica1'),
    object('container', 'replica1-data-protected-0a1b2c', ''),
    object('network', 'network'),
    object('volume', 'replica1-data'),
  ];
  const names = (deployed: string[], own = objects, more: Partial<Known> = {}) =>
    leftoversOf(
      prefix,
      { machine, objects: own },
      { deployed: new Set(deployed), members: [], givenUp: [], ...more },
    ).map(({ id }) => id);

  it('are all that a server has which Terraform has forgotten', () => {
    expect(names([`${prefix}-primary-data`])).toEqual(objects.map(({ id }) => id));
  });

  it('are none if it is deployed, or the state is not known', () => {
    expect(names([`${prefix}-replica1-data`])).toEqual([]);
    expect(names([])).toEqual([]);
  });

  it('are all that a machine has which was lost, also without a state, unless it has stayed a member', () => {
    expect(names([], objects, { members: [1, 3], givenUp: [2] })).toHaveLength(objects.length);
    expect(names([], objects, { members: [1, 3] })).toEqual([]);
    expect(names([`${prefix}-primary-data`], objects, { members: [1, 2, 3], givenUp: [2] })).toEqual([]);
  });

  it('never include the data of the deployed server', () => {
    const both = [...objects, object('volume', 'replica2-data')];
    expect(names([`${prefix}-replica1-data`], both)).toEqual(['replica2-data']);
    expect(names([], both)).toEqual(['replica2-data']);
  });
});
