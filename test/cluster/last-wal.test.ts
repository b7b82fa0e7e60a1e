/** A cluster whose line is deleted is stopped without any hook. Its backups must have every acknowledged write. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupsVolume } from '../../cluster/topology.js';
import { readSecrets } from '../../scripts/state/secrets.js';
import { ClusterProject } from '../support/cluster-project.js';
import { removeObjectsWith } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, run } from '../support/shell.js';
import { WriteLoad } from '../support/write-load.js';

const names = ['primary', 'replica1', 'replica2'];

describe('the backups have the last write', () => {
  let project: ClusterProject;
  const copies: string[] = [];
  const stop = async (servers: readonly string[]) => docker('stop', ...servers.map((name) => project.container(name)));
  const command = async (prefix: string, ...args: string[]) => {
    const env = { PGRAFT_PREFIX: prefix, PGRAFT_NODES: '1' };
    const { status, output } = await project.run('node', ['scripts/run.mjs', ...args], { env });
    expect(status, output).toBe(0);
  };
  /** The servers of a copy are `<name>-primary` in the project. It has one. */
  const restore = async (from: string, name: string) => {
    copies.push(project.container(name));
    await command(from, 'restore', '--to', 'latest', '--as', project.container(name));
  };
  const awaitBackup = async (name: string) => {
    const list = async () => docker('exec', project.container(name), 'pgraft-node', 'backups');
    await eventually('the first backup', list, (info) => info.includes('"label"'), 120_000);
  };

  const startAgain = async () => {
    await docker('start', ...names.map((name) => project.container(name)));
    await eventually(
      'a healthy cluster',
      async () => project.npm('status'),
      ({ status }) => status === 0,
      90_000,
    );
  };

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: 3, backup: true });
    await project.mustStart();
    await awaitBackup('primary');
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    for (const copy of copies) {
      await removeObjectsWith(`label=pgraft.cluster=${copy}`);
      await run('docker', ['volume', 'rm', '--force', backupsVolume(copy)]);
    }
    await project.close();
  });

  it('when three servers are stopped at once', async () => {
    await project.sqlAtPrimary('create table late as select 1 as n', 'app');
    await stop(names);
    await restore(project.prefix, 'a');
    expect(await project.sql('a-primary', 'select n from late', 'app')).toBe('1');
  });

  it('when the only server is stopped', async () => {
    await awaitBackup('a-primary');
    await project.sql('a-primary', 'create table later as select 2 as n', 'app');
    await stop(['a-primary']);
    await restore(project.container('a'), 'b');
    expect(await project.sql('b-primary', 'select n from later', 'app')).toBe('2');
    await stop(['b-primary']);
  });

  it('when the three go on, and then the primary has stepped down before it is stopped', async () => {
    await startAgain();
    const primary = await project.primary();
    await project.sql(primary, 'insert into late values (3)', 'app');
    await stop(names.filter((name) => name !== primary));
    const isStandby = async () => project.sql(primary, 'select pg_is_in_recovery()').catch(() => '');
    await eventually('the primary to step down', isStandby, (answer) => answer === 't', 60_000);
    await stop([primary]);
    await restore(project.prefix, 'c');
    expect(await project.sql('c-primary', 'select sum(n) from late', 'app')).toBe('4');
  });

  it('when all three are stopped while clients write', async () => {
    await startAgain();
    const password = readSecrets(project.file('secrets.json'))?.application_password ?? '';
    const endpoints = names.map((_, index) => ({ host: '127.0.0.1', port: project.ports.postgres + index }));
    const load = await WriteLoad.begin({ endpoints, login: { user: 'app', password, database: 'app' }, pace: 10 });
    try {
      await eventually(
        'writes',
        () => load.acknowledged,
        (count) => count > 100,
        30_000,
      );
      await stop(names);
    } finally {
      await load.end();
    }
    await restore(project.prefix, 'd');
    const ids = new Set((await project.sql('d-primary', 'select id from writes', 'app')).split('\n').map(Number));
    expect(load.acknowledgedWrites().filter(({ id }) => !ids.has(id))).toEqual([]);
  });
});
