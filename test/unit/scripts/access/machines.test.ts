import { describe, expect, it } from 'vitest';
import type { Machine } from '../../../../cluster/hosts.js';
import { containerName } from '../../../../cluster/topology.js';
import { UnreachableError } from '../../../../scripts/access/docker-errors.js';
import { answering, answeringObjects } from '../../../../scripts/access/docker.js';
import { answeringEngines, firstServerId, hasImage } from '../../../../scripts/access/engines.js';
import { isListenedOn, readListeners } from '../../../../scripts/access/machine-facts.js';
import { readCluster } from '../../../../scripts/access/read.js';
import { recoverFromServers, SecretsUnansweredError } from '../../../../scripts/access/recover-secrets.js';
import { reachOf } from '../../../../scripts/access/ssh-command.js';
import { dockerOver, listenerLine, machinesIn, prefix, threeMachines, type Answer } from '../fake-machines.js';

function inspected({ id, address }: Machine) {
  const Labels = {
    'pgraft.cluster': prefix,
    'pgraft.node': String(id),
    'pgraft.endpoint': `${address}:5432`,
    'pgraft.health': '8008',
  };
  return {
    Id: `id-${id}`,
    Name: `/${containerName(prefix, id)}`,
    State: { Status: 'running', StartedAt: 'then', FinishedAt: 'never' },
    Config: { Labels },
    HostConfig: {},
    NetworkSettings: { Networks: { host: { NetworkID: 'of-host' } } },
  };
}

const servingExcept =
  (...dead: number[]): Answer =>
  (machine, command) => {
    if (dead.includes(machine.id)) return undefined;
    if (command.startsWith('container inspect')) return JSON.stringify([inspected(machine)]);
    return command.startsWith('ps ') ? `server\tid-${machine.id}\n` : '';
  };

describe('the engines of hosts', () => {
  const asked: number[] = [];
  const docker = dockerOver(machinesIn({ 1: 'lost', 2: 'leaving', 3: 'active', 4: 'active' }), ({ id }) => {
    asked.push(id);
    return id === 2 ? { exitCode: 1, stderr: 'Error: No such image: image:1' } : '';
  });

  it('are those of the active machines, then of the leaving ones', () => {
    expect(docker.engines.map(({ machine }) => machine?.id)).toEqual([3, 4, 2]);
    expect(firstServerId(docker)).toBe(3);
  });

  it('are found by a name or an address', () => {
    const names = ['replica3', 'replica1-data', 'rw-4', 'network'].map((name) => `${prefix}-${name}`);
    expect(names.map((name) => docker.engineOf(name).machine?.id)).toEqual([4, 2, 4, 3]);
    expect(docker.engineAt({ host: '192.0.2.4', port: 5432 }).name).toBe('machine 4 (root@192.0.2.4)');
  });

  it('never ask a lost or undeclared machine, nor take its server for absent', async () => {
    const exec = async (name: string) => docker.exec(`${prefix}-${name}`, ['true'], { deadline: 1_000 });
    await expect(exec('primary')).rejects.toThrow('machine 1 (root@192.0.2.1) is marked lost');
    await expect(docker.stop([`${prefix}-primary`])).rejects.toThrow(UnreachableError);
    await expect(exec('replica8')).rejects.toThrow('machine 9, which is not in hosts');
    expect(asked).not.toContain(1);
  });

  it('want no image on a machine that leaves', async () => {
    expect(await hasImage('image:1', docker)).toBe(true);
  });
});

describe('a cluster with a dead machine', () => {
  const docker = dockerOver(threeMachines, servingExcept(1));
  const read = async (of = docker) => readCluster({ prefix, docker: of, sql: undefined }, { askEntryPoint: false });

  it('is not listed for those who need all of it', async () => {
    await expect(docker.objects(prefix)).rejects.toThrow('machine 1 (root@192.0.2.1) does not answer');
  });

  it("shows the others' servers at their addresses, and the dead one's as unreachable", async () => {
    const view = await read();
    expect(view?.nodes).toMatchObject([
      {
        id: 1,
        unreachable: true,
        docker: { status: 'unreachable' },
        postgres: { problem: 'machine 1 (root@192.0.2.1) does not answer' },
      },
      { id: 2, endpoint: { host: '192.0.2.2', port: 5432 }, docker: { status: 'running', onNetwork: true } },
      { id: 3 },
    ]);
    expect(view?.nodes[1]?.docker.lostNetwork).toBeUndefined();
    expect(view?.machines?.map(({ problem }) => problem !== undefined)).toEqual([true, false, false]);
  });

  it('is not taken for absent when the other machines are empty', async () => {
    const empty = dockerOver(threeMachines, ({ id }) => (id === 1 ? undefined : ''));
    expect((await read(empty))?.nodes).toMatchObject([{ id: 1, unreachable: true }]);
    await expect(recoverFromServers(empty, prefix, { deadline: 1_000 })).rejects.toThrow(SecretsUnansweredError);
  });

  it('is an error once no machine answers', async () => {
    await expect(read(dockerOver(threeMachines, servingExcept(1, 2, 3)))).rejects.toThrow(UnreachableError);
  });

  it('leaves the others for work that any machine can do', async () => {
    const rests = [await answeringEngines(docker), answering(docker, await answeringObjects(prefix, docker))];
    for (const { engines } of rests) expect(engines.map(({ machine }) => machine?.id)).toEqual([2, 3]);
  });
});

describe("a machine's listeners", () => {
  const six = (address: string, port: string) => `   0: ${address}:${port} ${'0'.repeat(32)}:0000 0A 00000000\n`;
  const listeners = readListeners(
    listenerLine('127.0.0.1', 5432) +
      listenerLine('192.0.2.1', 22).replace(' 0A ', ' 01 ') +
      six('0'.repeat(32), '1B59') +
      six(`${'0'.repeat(24)}01000000`, '1F48') +
      six(`${'0'.repeat(16)}FFFF0000010200C0`, '0050'),
  );

  it('are those that take IPv4', () => {
    expect(listeners).toEqual([
      { host: '127.0.0.1', port: 5432 },
      { host: '0.0.0.0', port: 7001 },
      { host: '192.0.2.1', port: 80 },
    ]);
  });

  it.each([
    ['192.0.2.1', 5432, false],
    ['0.0.0.0', 5432, true],
    ['192.0.2.1', 7001, true],
  ])('are in the way of %s:%d: %s', (host, port, expected) => {
    expect(isListenedOn(listeners, { host, port })).toBe(expected);
  });
});

describe('what ssh prints about a port', () => {
  it('tells a firewall from a closed port, and waits for the whole line', () => {
    const line = 'channel 0: open failed: connect failed: No route to host';
    expect(reachOf(line)).toBeUndefined();
    expect(reachOf(`${line}\r\n`)).toEqual({ kind: 'rejected', cause: 'No route to host' });
  });
});
