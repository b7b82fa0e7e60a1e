/** The one real cluster of `npm test`, from its deploy to its destroy. The other tiers go into each step. */
import { afterAll, beforeAll, describe, expect, it, onTestFailed } from 'vitest';
import { backupsVolume, nodeName } from '../../cluster/topology.js';
import { ClusterProject } from '../support/cluster-project.js';
import { removeObjectsWith } from '../support/docker-objects.js';
import { eventually, happensWithin } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { ensureImage } from '../support/image.js';
import { readUrl } from '../support/primary-connection.js';
import { docker, run } from '../support/shell.js';
import { expectAgreement, expectStarted } from '../support/size.js';
import { WriteLoad } from '../support/write-load.js';
import { findStale } from '../support/write-record.js';

const size = { nodes: 3, meaning: '3 of 3 servers up' };
/** Milliseconds. The only time to which the gate holds the product; the benchmarks have the others. */
const failoverLimit = 3_000;
const deadline = 60_000;
/** On a fresh machine this hook builds the image. */
const buildDeadline = 15 * 60_000;

describe('a cluster of three with backups', () => {
  let project: ClusterProject;
  let load: WriteLoad | undefined;
  const restored = () => `${project.prefix}-c`;
  /** Acknowledged rows that this container's server lacks. */
  const lostOn = async (container: string) => {
    const acknowledged = load?.acknowledgedWrites().map(({ id }) => id) ?? [];
    expect(acknowledged).not.toEqual([]);
    const rows = await docker(
      'exec',
      container,
      'psql',
      '-U',
      'postgres',
      '-d',
      'app',
      '-XAtc',
      'select id from writes',
    );
    const kept = new Set(rows.split('\n').map(Number));
    return acknowledged.filter((id) => !kept.has(id));
  };

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: size.nodes, backup: true });
  }, buildDeadline);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await load?.end();
    await removeObjectsWith(`label=pgraft.cluster=${restored()}`);
    await run('docker', ['volume', 'rm', '--force', backupsVolume(restored())]);
    await project.close();
  });

  it('is deployed by npm start, shows its status page on the loopback, and makes its first backup', async () => {
    const started = await project.start();
    expectStarted(started, size);
    expect(started.stdout).toMatch(/^Status page: http:\/\/127\.0\.0\.1:\d+\/$/m);
    const page = new URL(/^Status page: (.+)$/m.exec(started.stdout)?.[1] ?? '');
    const answer = await fetch(page, { headers: { accept: 'text/html' } });
    expect(await answer.text()).toMatch(/^<!doctype html>/i);
    expect(await docker('port', project.container('replica2'), '8008')).toBe(`127.0.0.1:${Number(page.port) + 2}`);
    expect((await project.npm('status')).stdout).toMatch(/Last backup: .* ago/);
    await expectAgreement(project, size);
  });

  it('takes writes again within 3 s of docker kill of its primary, and loses none', async () => {
    const writing = await WriteLoad.begin({ ...readUrl((await project.npm('url')).stdout), pace: 20 });
    load = writing;
    const writes = async (what: string, count: number) =>
      eventually(
        what,
        () => writing.acknowledged,
        (seen) => seen >= count,
        deadline,
      );
    await writes('the clients to write', 100);
    const killed = await project.primary();
    const byAnother = async () =>
      Promise.resolve(writing.acknowledgedWrites().find(({ server }) => nodeName(server) !== killed));
    // after a failure, the restore needs all servers and no writer
    onTestFailed(async () => {
      await writing.end();
      await docker('start', project.container(killed));
    });
    await Promise.all([
      happensWithin('another server acknowledges', failoverLimit, byAnother),
      docker('kill', project.container(killed)),
    ]);
    await writes('the clients to go on', writing.acknowledged + 100);
    await writing.end();

    await docker('start', project.container(killed));
    const status = async () => project.npm('status');
    await eventually('a healthy cluster', status, (ended) => ended.status === 0, deadline);
    expect(findStale(writing.acknowledgedWrites())).toEqual([]);
    expect(await lostOn(project.container(await project.primary()))).toEqual([]);
    const lostOnKilled = async () => lostOn(project.container(killed));
    await eventually('the killed server to have every row', lostOnKilled, (lost) => lost.length === 0, deadline);
  });

  it('is restored to a moment after that failover, with every acknowledged row', async () => {
    const moment = await project.sqlAtPrimary("select to_char(clock_timestamp(), 'YYYY-MM-DD HH24:MI:SS.USOF')");
    await project.sqlAtPrimary('delete from writes', 'app');
    const made = await project.npm('restore', '--to', moment, '--as', restored());
    expect(made.status, made.output).toBe(0);
    expect(await lostOn(`${restored()}-primary`)).toEqual([]);
    expect(await docker('port', `${restored()}-primary`)).not.toMatch(/^8008\//m);
    expect(await project.sqlAtPrimary('select count(*) from writes', 'app')).toBe('0');
  });

  it('is destroyed, and only its backups stay, with the mark that lets it be created again', async () => {
    const gone = await project.npm('destroy', '--yes');
    expect(gone.status, gone.output).toBe(0);
    expect(await project.objects()).toEqual([]);
    expect((await run('docker', ['volume', 'inspect', backupsVolume(project.prefix)])).status).toBe(0);
    const inVolume = ['--volume', `${backupsVolume(project.prefix)}:/backups:ro`, '--entrypoint', 'sh', ensureImage()];
    const mark = await run('docker', ['run', '--rm', '--network', 'none', ...inVolume, '-c', 'cat /backups/*.ended']);
    expect(mark.output).toBe('destroyed\n');
  });
});
