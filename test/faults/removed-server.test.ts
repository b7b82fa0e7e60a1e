import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { major } from '../support/postgres-version.js';
import { openSession, type Login } from '../support/primary-connection.js';
import { application, FaultCluster, superuser, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill, restart, start } from './verbs/containers.js';
import { addMember, removeMember } from './verbs/membership.js';
import { partition } from './verbs/network.js';
import { whole } from './verify.js';

const deadline = 30_000;
const notMember = 'this server is no longer a member of its cluster';
const refused = { code: '57P03', message: notMember };

describe('a removed server serves no applications', () => {
  let cluster: FaultCluster;
  let server: FaultServer;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3);
    await whole(cluster, 2 * deadline);
    [server] = cluster.others(await cluster.primary()) as [FaultServer];
  });
  saveLogsOfFailed('removed-server', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  const open = async (login: Login) =>
    openSession(server.endpoint, login, { patience: { connect: 5_000, statement: deadline } });
  /** Resolves once the session is open. `ended` gives the SQLSTATE with which it ends. */
  const sleeper = async () => {
    const { client } = await open(application);
    const codeOf = (error: unknown) => (error as { code?: string }).code;
    return { ended: client.query('SELECT pg_sleep(60)').catch(codeOf) };
  };
  const knowsOfRemoval = async () =>
    eventually(
      'it to know of its removal',
      async () => server.status().catch(() => undefined),
      (status) => status?.message === notMember,
      deadline,
    );
  const http = async (path: string) =>
    server.exec(
      'bash',
      '-c',
      `exec 3<>/dev/tcp/127.0.0.1/8008; printf 'GET ${path} HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`,
    );
  const addAgain = async () => {
    await addMember(cluster, server);
    await whole(cluster, deadline);
    expect(await server.query('SELECT 1 AS one', [], application)).toEqual([{ one: 1 }]);
    expect(await http('/health')).toMatch(/^HTTP\/1.1 200/);
  };

  it('ends their sessions and refuses new ones, and keeps those of administrators', async () => {
    const { ended } = await sleeper();
    const administrator = await open(superuser);
    await removeMember(cluster, server);
    expect(await ended).toBe('57P01');
    await expect(open(application)).rejects.toMatchObject(refused);
    await expect(open({ ...superuser, database: 'app' })).rejects.toMatchObject(refused);
    expect((await administrator.client.query('SELECT 1 AS one')).rows).toEqual([{ one: 1 }]);
    administrator.destroy();
    expect(await server.exec('psql', '-XAt', '--dbname', 'app', '--command', 'SELECT 1')).toBe('1');
  });

  it('says so in its status and its health checks', async () => {
    await knowsOfRemoval();
    for (const path of ['/health', '/replica', '/read-only', '/readiness'])
      expect(await http(path), path).toMatch(/^HTTP\/1.1 503[^]*"state":"removed"/);
    expect(await http('/liveness')).toMatch(/^HTTP\/1.1 200/);
  });

  it('refuses them from the first login after a restart, until it is added again', async () => {
    await restart(server).inject();
    const login = async () => server.query('SELECT 1', [], application).then(() => 'admitted', String);
    const isStarted = (seen: string) => seen === 'admitted' || seen.includes(notMember);
    expect(await eventually('it to start', login, isStarted, deadline, 10)).toContain(notMember);
    await addAgain();
  });

  it('also if it was cut off at the time', async () => {
    const { ended } = await sleeper();
    const cut = partition(cluster, server, 'to and from');
    await cut.inject();
    await removeMember(cluster, server);
    await cut.heal();
    expect(await ended).toBe('57P01');
    await expect(open(application)).rejects.toMatchObject(refused);
    await addAgain();
  });

  it('also if it was down at the time', async () => {
    await kill(server).inject();
    await removeMember(cluster, server);
    await start(server);
    await knowsOfRemoval();
    await expect(open(application)).rejects.toMatchObject(refused);
    await addAgain();
  });

  it('serves them again after a reinit', async () => {
    const incarnation = async () => server.exec('cat', `${major}/main/pgraft.incarnation`).catch(() => '');
    const before = await incarnation();
    await server.exec('pgraft-node', 'reinit');
    await eventually('new data', incarnation, (now) => now !== '' && now !== before, deadline);
    await whole(cluster, deadline);
    expect(await server.query('SELECT 1 AS one', [], application)).toEqual([{ one: 1 }]);
  });
});
