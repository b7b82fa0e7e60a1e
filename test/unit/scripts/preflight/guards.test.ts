import { createServer, type AddressInfo } from 'node:net';
import { describe, expect, it, vi } from 'vitest';
import { clusterTopology } from '../../../../cluster/topology.js';
import { openEngines } from '../../../../scripts/access/engines.js';
import {
  findPoolerObstacles,
  isFree,
  nameObstacles,
  portObstacles,
  publishedPorts,
  removalCommands,
  reservedObstacles,
  unmanagedObstacles,
} from '../../../../scripts/preflight/guards.js';
import { fakeEngine } from '../fakes.js';

const topology = clusterTopology({
  nodes: 3,
  prefix: 'pgraft',
  postgresPort: 5432,
  raftPort: 7001,
  bindAddress: '127.0.0.1',
});

describe('portObstacles', () => {
  it('says which port is for what, who has it, and which variable to change', () => {
    expect(
      portObstacles(
        [
          { port: 5433, holder: 'container other-db' },
          { port: 7003, holder: undefined },
        ],
        topology,
      ),
    ).toEqual([
      'port 5433 (PostgreSQL of pgraft-replica1) is in use by container other-db; stop that, or choose other ports with PGRAFT_POSTGRES_PORT',
      'port 7003 (Raft of pgraft-replica2) is in use; stop that, or choose other ports with PGRAFT_RAFT_PORT',
    ]);
  });
});

describe('findPoolerObstacles', () => {
  /** The poolers of a stopped cluster were created with `own`. A protected cluster without servers has `reserved`. */
  async function obstacles(own: string, reserved: string): Promise<string[]> {
    const docker = openEngines(fakeEngine(() => ''));
    vi.spyOn(docker.engines[0], 'rows').mockImplementation(async (args) => {
      if (args.includes('label=pgraft.protects'))
        return Promise.resolve([['holder', 'id', 'other', 'v', reserved, 'running']]);
      if (args.includes('label=pgraft.cluster=pgraft')) return [['pgraft-rw']];
      return args.includes('inspect') ? [[own]] : [];
    });
    const poolers = [
      { name: 'rw', container: 'pgraft-rw', leads: 'primary', port: 26432, sessionPort: 26777 } as const,
    ];
    const found = await findPoolerObstacles({ ...topology, poolers }, docker);
    return found.filter((message) => message.includes('protectData'));
  }

  it('refuses a new port that a protected cluster keeps', async () => {
    expect(await obstacles('26432 ', '26432,26777')).toEqual([
      expect.stringContaining('cluster other has protectData and keeps its ports (26777)'),
    ]);
  });

  it('lets the poolers keep the ports that they have, also while they are stopped', async () => {
    expect(await obstacles('26432 26777 ', '5432,26432,26777')).toEqual([]);
  });
});

describe('reservedObstacles', () => {
  it('name each other protected cluster that has some of the ports, and the props of a construct', () => {
    const reserved = new Map([
      ['pgraft', [5432, 7001]],
      ['old', [5433, 5434, 9000]],
      ['apart', [6000]],
    ]);
    expect(reservedObstacles(reserved, { ...topology, ownStack: true })).toEqual([
      'cluster old has protectData and keeps its ports (5433, 5434), also while it has no servers; if the prefix was changed, ' +
        'set it back to old, else choose other ports with the prop postgresPort',
    ]);
  });
});

describe('nameObstacles', () => {
  it('names only objects that have our names but not our label', () => {
    const obstacles = nameObstacles(
      [
        { kind: 'container', name: 'pgraft-primary', id: 'id of pgraft-primary', cluster: '' },
        { kind: 'container', name: 'pgraft-replica1', id: 'id of pgraft-replica1', cluster: 'pgraft' },
        { kind: 'container', name: 'pgraft-replica8', id: 'id of pgraft-replica8', cluster: '' },
        { kind: 'network', name: 'pgraft-network', id: 'id of pgraft-network', cluster: 'another' },
        { kind: 'volume', name: 'pgraft-replica2-data', id: 'id of pgraft-replica2-data', cluster: '' },
        { kind: 'volume', name: 'pgraft-primary', id: 'id of pgraft-primary', cluster: '' },
      ],
      topology,
    );
    expect(obstacles.map((text) => /there is a (\w+ [\w-]+)/.exec(text)?.[1])).toEqual([
      'container pgraft-primary',
      'network pgraft-network',
      'volume pgraft-replica2-data',
    ]);
    expect(obstacles[0]).toContain('"docker container rm pgraft-primary"');
  });
});

describe('unmanagedObstacles', () => {
  const object = (kind: 'container' | 'network' | 'volume', name: string) => ({
    kind,
    name,
    id: name,
    cluster: 'pgraft',
  });

  it('are none where Terraform knows everything', () => {
    expect(unmanagedObstacles([])).toEqual([]);
  });

  it('advise adopt in a stack of the user only if no state has the cluster', () => {
    const unmanaged = [object('volume', 'pgraft-primary-data')];
    expect(unmanagedObstacles(unmanaged)[0]).toContain('npm run adopt');
    const [inStack] = unmanagedObstacles(unmanaged, { ownStack: true });
    expect(inStack).toContain('this stack was renamed');
    expect(inStack).toMatch(/If no state has the cluster, .* adopt/);
    expect(inStack).not.toContain('PGRAFT_PREFIX');
  });

  it('name labelled objects that are not in the state, their likely origin, and how to remove them', () => {
    const [obstacle] = unmanagedObstacles([
      object('network', 'pgraft-network'),
      object('volume', 'pgraft-primary-data'),
    ]);
    expect(obstacle).toContain(
      'network pgraft-network, volume pgraft-primary-data are labelled as part of cluster pgraft',
    );
    expect(obstacle).toContain('it belongs to another checkout, or that state was lost');
    expect(obstacle).toContain('run: docker volume rm pgraft-primary-data && docker network rm pgraft-network');
  });
});

describe('removalCommands', () => {
  it('come in the order that Docker asks for', () => {
    expect(
      removalCommands([
        { kind: 'network', name: 'n' },
        { kind: 'volume', name: 'v' },
        { kind: 'container', name: 'a' },
        { kind: 'container', name: 'b' },
      ]),
    ).toEqual(['docker container rm --force a b', 'docker volume rm v', 'docker network rm n']);
  });
});

describe('publishedPorts', () => {
  it.each([
    ['', []],
    ['5432/tcp', []],
    ['127.0.0.1:5432->5432/tcp, 127.0.0.1:7001->7001/tcp', [5432, 7001]],
    ['0.0.0.0:7001-7003->7001-7003/tcp, :::8080->80/tcp', [7001, 7002, 7003, 8080]],
  ])('reads %j', (text, expected) => {
    expect(publishedPorts(text)).toEqual(expected);
  });
});

describe('isFree', () => {
  it('distinguishes a busy port from a free one', async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    expect(await isFree(port, '127.0.0.1')).toBe(false);
    await new Promise((resolve) => server.close(resolve));
    expect(await isFree(port, '127.0.0.1')).toBe(true);
  });
});
