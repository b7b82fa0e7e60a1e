import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { readContainers } from '../../../../scripts/access/docker.js';
import { mergeLines, readLogLine } from '../../../../scripts/access/follow-logs.js';
import { readState } from '../../../../scripts/access/node-state.js';
import { pickNode, pickPrimary } from '../../../../scripts/access/view.js';
import { nameOfApplication, readNode } from '../../../../scripts/access/read-node.js';
import type { Sql } from '../../../../scripts/access/sql.js';
import { readCluster } from '../../../../scripts/access/read.js';
import { ownOutputDirectory, stacksDirectory, terraformEnvironment } from '../../../../scripts/lib/terraform.js';
import { fakeCluster } from '../fake-cluster.js';
import { container, failed, fakeDocker, healthyView, state, stateLines, withNode } from '../fakes.js';
import { byParts } from '../fake-joint-query.js';

describe('readContainers', () => {
  const networks = new Map([['pgraft-network', 'new']]);
  const inspected = (changes: object) => [
    {
      Id: 'abc',
      Name: '/pgraft-replica1',
      State: {
        Status: 'running',
        ExitCode: 0,
        StartedAt: '2026-01-02T03:04:05Z',
        FinishedAt: '0001-01-01T00:00:00Z',
        Health: { Status: 'healthy' },
      },
      Config: { Labels: { 'pgraft.cluster': 'pgraft', 'pgraft.node': '2' } },
      HostConfig: { PortBindings: { '5432/tcp': [{ HostIp: '127.0.0.1', HostPort: '5433' }] } },
      NetworkSettings: { Networks: { 'pgraft-network': {} } },
      ...changes,
    },
  ];

  it('reads what docker inspect prints', () => {
    expect(readContainers(inspected({}), networks).containers).toEqual([
      container(2, { id: 'abc', postgres: { host: '127.0.0.1', port: 5433 } }),
    ]);
  });

  it.each([
    ['0.0.0.0', '127.0.0.1'],
    ['', '127.0.0.1'],
    ['192.0.2.7', '192.0.2.7'],
    ['::', '::1'],
  ])('reaches what is published on %j at %s', (HostIp, host) => {
    const HostConfig = { PortBindings: { '5432/tcp': [{ HostIp, HostPort: '5433' }] } };
    expect(readContainers(inspected({ HostConfig }), networks).containers[0]?.postgres).toEqual({ host, port: 5433 });
  });

  it('has the variables that a server on a machine is declared with, and not those of its image', () => {
    const declared = ['PGRAFT_NAME=replica1', 'PGPORT=5432'];
    const Config = { Labels: { 'pgraft.cluster': 'pgraft', 'pgraft.node': '2' }, Env: [...declared, 'LANG=C.UTF-8'] };
    expect(readContainers(inspected({ Config }), networks).containers[0]?.environment).toEqual(declared);
  });

  it('has a stopped container since it stopped, without a health', () => {
    const State = { Status: 'exited', ExitCode: 137, StartedAt: 'then', FinishedAt: 'now' };
    expect(readContainers(inspected({ State }), networks).containers[0]).toMatchObject({
      status: 'exited',
      since: 'now',
      health: undefined,
    });
  });

  it.each([
    ['exited', 'new', networks, undefined],
    ['exited', 'old', networks, true],
    ['exited', 'old', new Map<string, string>(), true],
    ['running', undefined, networks, undefined],
    ['running', undefined, new Map<string, string>(), true],
  ])('tells whether a container has lost its network: %s on %s (%#)', (Status, NetworkID, existing, lost) => {
    const State = { Status, StartedAt: 'then', FinishedAt: 'now' };
    const NetworkSettings = { Networks: NetworkID === undefined ? {} : { 'pgraft-network': { NetworkID } } };
    expect(readContainers(inspected({ State, NetworkSettings }), existing).containers[0]?.lostNetwork).toBe(lost);
  });

  it('says so when docker answers in another form', () => {
    expect(() => readContainers(inspected({ State: {} }), networks)).toThrow(
      'cannot read the answer of docker inspect',
    );
  });
});

describe('readState', () => {
  it('reads the lines of pgraft-node state, values with = in them and unknown keys too', () => {
    const text = `${stateLines(state({ phase: 'refused', message: 'work_mem=x is bad' }))}later=yes\n`;
    expect(readState(text)).toEqual({ asked: true, state: state({ phase: 'refused', message: 'work_mem=x is bad' }) });
  });

  it.each([
    ['crashing', 'starting', 'PostgreSQL ended with status 1 after 40 ms; it is started again as a standby'],
    [
      'replaying',
      'starting',
      'replays its WAL, now at segment 000000010000000000000003: PostgreSQL ended with status 1',
    ],
    ['copying', 'rejoining', 'copies the data of pgraft-primary:5432, primary of term 3'],
    ['searching', 'rejoining', 'looks for the confirmed primary of term 7 or newer'],
    ['searching', 'waiting', 'there is no data yet: waits for a confirmed primary, to copy its data'],
    ['', 'running', 'PostgreSQL ended with status 1 after 40 ms'],
  ] as const)(
    'takes the reason "%s" (%s) from the message of an image that has no such key',
    (reason, phase, message) => {
      const older = stateLines(state({ phase, message })).replace('reason=\n', '');
      expect(readState(older)).toMatchObject({ state: { reason, message } });
    },
  );

  it('goes by the key where there is one, and not by a reason that it does not know', () => {
    const message = 'PostgreSQL ended with status 1';
    for (const reason of ['copying', '']) {
      const text = stateLines({ ...state({ phase: 'starting', message }), reason });
      expect(readState(text)).toMatchObject({ state: { reason } });
    }
    const later = stateLines({ ...state({ phase: 'starting', message }), reason: 'dancing' });
    expect(readState(later)).toMatchObject({ asked: true, state: { reason: '' } });
  });

  it('takes an answer that it cannot read for none', () => {
    expect(readState('data=perhaps\n')).toMatchObject({
      asked: false,
      problem: expect.stringContaining('data') as string,
    });
  });
});

describe('readCluster', () => {
  const sources = { prefix: 'pgraft', provider: 'registry' } as const;
  const whole = { data: 'present', phase: 'running' } as const;

  it('is undefined when nothing carries the label', async () => {
    const docker = fakeDocker([], () => failed('no'));
    expect(await readCluster({ ...sources, docker, sql: undefined })).toBeUndefined();
  });

  it('asks every server', async () => {
    const { docker, sql } = fakeCluster([whole, whole]);
    const view = await readCluster({ ...sources, docker, sql });
    expect(view?.nodes.map(({ raft }) => raft.available && raft.state)).toEqual(['leader', 'follower']);
    expect(view?.members.map(({ id }) => id)).toEqual([1, 2]);
  });

  it('has servers of which only the volume or the membership is left as missing', async () => {
    const { docker, sql } = fakeCluster([whole, whole]);
    const objects = { containers: [container(1)], volumes: ['pgraft-replica2-data', 'strange'], networks: [] };
    const view = await readCluster({ ...sources, docker, sql }, { objects });
    expect(view?.nodes.map(({ id, docker: { status } }) => [id, status])).toEqual([
      [1, 'running'],
      [2, 'missing'],
      [3, 'missing'],
    ]);
  });

  it('asks the entry point of a server whose PostgreSQL does not answer, and no stopped one', async () => {
    const { docker, sql } = fakeCluster([whole, { phase: 'cloning', message: '3 %' }]);
    const containers = [container(1, { status: 'paused' }), container(2)];
    const view = await readCluster({ ...sources, docker, sql }, { objects: { containers, volumes: [], networks: [] } });
    expect(view?.nodes[0]?.postgres).toEqual({ accepting: false, problem: 'the container is paused' });
    expect(view?.nodes[0]?.entryPoint).toBeUndefined();
    expect(view?.nodes[1]?.entryPoint).toMatchObject({ asked: true, state: { phase: 'cloning' } });
  });

  it('has the answer of an entry point for which a busy machine needs 3 s', async () => {
    const { docker, sql } = fakeCluster([whole, { phase: 'cloning', message: '3 %' }]);
    const busy: typeof docker = {
      ...docker,
      exec: async (name, command, options) =>
        options.deadline < 3_000 ? failed('it took too long') : docker.exec(name, command, options),
    };
    const objects = { containers: [container(2)], volumes: [], networks: [] };
    const view = await readCluster({ ...sources, docker: busy, sql }, { objects });
    expect(view?.nodes[0]?.entryPoint).toMatchObject({ asked: true, state: { phase: 'cloning' } });
  });
});

describe('nameOfApplication', () => {
  it.each([
    ['replica1', 'replica1'],
    ['replica1_0a1b2c', 'replica1'],
    ['replica2-77ff', 'replica2'],
    ['primary.0a', 'primary'],
    ['pg_basebackup', 'pg'],
    ['replica12', 'replica12'],
    ['pgraft_node_1_incomplete', 'primary'],
    ['pgraft_node_3_incomplete', 'replica2'],
  ])('%s is of %s', (given, expected) => {
    expect(nameOfApplication(given)).toBe(expected);
  });
});

describe('readNode', () => {
  it('tells standbys from servers that are being copied, and whole ones from those that are being completed', async () => {
    const stream = (name: string, state: string) => ({ application_name: name, state, sync_state: 'async' });
    const rows = [
      stream('pgraft_node_3_incomplete', 'streaming'),
      stream('replica1_0a1b2c3d', 'streaming'),
      stream('replica3_clone', 'backup'),
    ];
    const sql: Sql = {
      query: (_, text) => Promise.resolve(text.includes('pg_stat_replication') ? rows : [{ in_recovery: false }]),
      close: () => undefined,
    };
    const { postgres } = await readNode(byParts(sql), { host: 'h', port: 1 }, 100);
    const lags = { state: 'streaming', syncState: 'async', flushLagBytes: 0, replayLagBytes: 0 };
    expect(postgres).toMatchObject({
      streams: [
        { name: 'replica2', incomplete: true, ...lags },
        { name: 'replica1', ...lags },
      ],
    });
  });

  it.each([
    ['one statement', undefined, 1, { postgres: { accepting: true }, raft: { available: true } }],
    ['a second if pgraft fails', '55000', 2, { postgres: { accepting: true }, raft: { problem: 'it fails' } }],
    ['no second to a server that is starting', '57P03', 1, { postgres: { accepting: false, problem: 'it fails' } }],
    ['no second over a broken connection', 'EPIPE', 1, { postgres: { accepting: false } }],
  ])('sends %s', async (_, code, statements, answer) => {
    const sql = byParts({
      query: async (__, text) =>
        code !== undefined && text.includes('pgraft_get_nodes')
          ? Promise.reject(Object.assign(new Error('it fails'), { code }))
          : [{ in_recovery: true }],
      close: () => undefined,
    });
    const counted = vi.spyOn(sql, 'query');
    expect(await readNode(sql, { host: 'h', port: 1 }, 100)).toMatchObject(answer);
    expect(counted).toHaveBeenCalledTimes(statements);
  });
});

describe('the log', () => {
  it('is merged by time, and lines of one server keep their order', () => {
    const at = (time: string, node: string, text: string) => readLogLine(node, `2026-01-02T03:04:${time}Z ${text}`, '');
    const lines = [
      at('05.000000002', 'primary', 'a2'),
      at('05.000000002', 'primary', 'a3'),
      at('05.000000001', 'replica1', 'b1'),
      at('05.000000002', 'replica1', 'b2'),
    ];
    expect(mergeLines(lines).map(({ text }) => text)).toEqual(['b1', 'a2', 'a3', 'b2']);
  });

  it('keeps a line without a time with the one before it', () => {
    expect(readLogLine('primary', 'error from daemon', 'T1')).toEqual({
      time: 'T1',
      node: 'primary',
      text: 'error from daemon',
    });
  });
});

describe('picking a server', () => {
  const view = healthyView(3);

  it.each(['replica1', 'pgraft-replica1', '2'])('knows %s', (given) => {
    expect(pickNode(view.nodes, given).id).toBe(2);
  });

  it('names those that there are when it is none of them', () => {
    expect(() => pickNode(view.nodes, 'replica9')).toThrow('choose one of primary, replica1, replica2');
  });

  it('takes the one that accepts writes, and says so when none does', () => {
    expect(pickPrimary(view).container).toBe('pgraft-primary');
    const stopped = withNode(view, 1, { postgres: { accepting: false, problem: 'stopped' } });
    expect(() => pickPrimary(stopped)).toThrow('no server accepts writes now');
  });
});

describe('the stacks', () => {
  it('of another cluster than the default one have a directory of its own', () => {
    expect(stacksDirectory('pgraft', 'pgraft')).toBe('cdktf.out');
    expect(stacksDirectory('two', 'pgraft')).toBe('.pgraft/two/cdktf.out');
  });

  it('have that, too, where the usual one was used for another state: the checkout was moved', () => {
    const root = mkdtempSync(join(tmpdir(), 'pgraft-moved-'));
    const usual = join(root, 'cdktf.out');
    const own = join(root, '.pgraft/pgraft/cdktf.out');
    for (const directory of [usual, own]) {
      const note = join(directory, 'stacks/cluster/.terraform/terraform.tfstate');
      mkdirSync(dirname(note), { recursive: true });
      writeFileSync(note, JSON.stringify({ backend: { config: { path: '/former/state' } } }));
    }
    expect(ownOutputDirectory(root, 'pgraft', 'pgraft')).toBe(own);
    expect(existsSync(own)).toBe(false);
    rmSync(usual, { recursive: true });
    expect(ownOutputDirectory(root, 'pgraft', 'pgraft')).toBe(usual);
    rmSync(root, { recursive: true });
  });

  it('hear nothing of what the shell has for other projects', () => {
    const others = { TF_WORKSPACE: 'staging', TF_CLI_ARGS_apply: '-target=x', TF_DATA_DIR: '/tmp/x', TF_LOG: 'debug' };
    const shell = { ...others, HOME: '/nowhere' };
    expect(terraformEnvironment('tofu', shell)).toEqual({
      FORCE_COLOR: '0',
      CHECKPOINT_DISABLE: '1',
      TERRAFORM_BINARY_NAME: 'tofu',
      TF_WORKSPACE: '',
      TF_CLI_ARGS_apply: '',
      TF_DATA_DIR: '',
    });
  });
});
