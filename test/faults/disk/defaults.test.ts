/** Buffers and WAL limits of real servers, on disks of a known size. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { findServerObstacles } from '../../../scripts/operations/checks/obstacles.js';
import { readSettingDifferences } from '../../../scripts/status/setting-differences.js';
import { openSql } from '../../../scripts/access/sql.js';
import { eventually } from '../../support/eventually.js';
import { secrets } from '../../support/node-container.js';
import { docker } from '../../support/shell.js';
import { FaultCluster, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { openScripts } from '../scripts-on.js';
import { kill, restart, start } from '../verbs/containers.js';
import { removeMember } from '../verbs/membership.js';
import { whole } from '../verify.js';
import { asSuperuser, writeAlone } from '../write-alone.js';

const deadline = 60_000;

describe('three servers without settings, on disks of 10 GB,', () => {
  let cluster: FaultCluster;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { settings: '', disk: 10_240 });
    await whole(cluster, deadline);
  });
  saveLogsOfFailed('defaults', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  const shown = async (server: FaultServer, name: string) => asSuperuser(server, `SHOW ${name}`);
  const comesToShow = async (server: FaultServer, name: string, value: string) =>
    eventually(
      `${name} of ${server.name}`,
      async () => shown(server, name),
      (seen) => seen === value,
      30_000,
    );
  const deploySettings = (server: FaultServer, lines: string) => server.node.exec(['pgraft-node', 'settings'], lines);
  const writeWal = async (server: FaultServer, megabytes: number) =>
    asSuperuser(
      server,
      `SELECT count(pg_logical_emit_message(true, 'bulk', repeat('x', 1 << 20))) FROM generate_series(1, ${megabytes})`,
    );
  const differences = async () => {
    const sql = openSql(secrets.superuser_password);
    return readSettingDifferences(sql, cluster.servers, deadline).finally(() => {
      sql.close();
    });
  };

  it('size their WAL by a third of the disk, unless the cluster settings or ALTER SYSTEM say otherwise', async () => {
    const primary = await cluster.primary();
    expect(await shown(primary, 'max_wal_size')).toBe('256MB');
    expect(await shown(primary, 'max_slot_wal_keep_size')).toBe('1GB');
    deploySettings(primary, "max_wal_size = '3GB'\n");
    await asSuperuser(primary, "ALTER SYSTEM SET wal_keep_size = '5GB'", 'SELECT pg_reload_conf()');
    await comesToShow(primary, 'max_wal_size', '3GB');
    await comesToShow(primary, 'wal_keep_size', '5GB');
    expect((await differences()).map(({ name }) => name)).toEqual(['max_wal_size', 'wal_keep_size']);
    await asSuperuser(primary, 'ALTER SYSTEM RESET wal_keep_size');
    deploySettings(primary, '');
  });

  it('let a stream be silent for 10 s, or as long as the cluster settings say', async () => {
    const primary = await cluster.primary();
    for (const name of ['wal_sender_timeout', 'wal_receiver_timeout']) {
      expect(await shown(primary, name)).toBe('10s');
      deploySettings(primary, `${name} = '45s'\n`);
      await comesToShow(primary, name, '45s');
    }
    deploySettings(primary, '');
  });

  it('force no checkpoint under bulk writes', async () => {
    const primary = await cluster.primary();
    deploySettings(primary, "max_wal_size = '1GB'\n");
    await comesToShow(primary, 'max_wal_size', '1GB');
    await asSuperuser(primary, 'CHECKPOINT');
    const since = new Date();
    await writeWal(primary, 300);
    expect(await primary.log(since)).not.toContain('checkpoint starting');
    deploySettings(primary, '');
  });

  it('rewind a primary that made a checkpoint alone, long after the last common one', async () => {
    const primary = await cluster.primary();
    await comesToShow(primary, 'max_wal_size', '256MB');
    await asSuperuser(primary, 'CHECKPOINT');
    await writeWal(primary, 60);
    await writeAlone(primary);
    await asSuperuser(primary, 'CHECKPOINT');
    await kill(primary).inject();
    await cluster.primary();
    const since = new Date();
    await start(primary);
    await whole(cluster, deadline);
    expect(await primary.log(since)).toContain('rewinding from last common checkpoint');
    expect(await primary.log(since)).not.toContain('clones instead');
  });

  it('size their buffers by the memory limit from the next start, which status does not take for a difference', async () => {
    const [standby] = cluster.others(await cluster.primary()) as [FaultServer];
    await docker('update', '--memory', '400m', '--memory-swap', '400m', standby.container);
    await restart(standby).inject();
    await whole(cluster, deadline);
    expect(await shown(standby, 'shared_buffers')).toBe('100MB');
    expect(await differences()).toEqual([]);
  });

  it('get no memory limit in place that their buffers would exceed', async () => {
    const [, standby] = cluster.others(await cluster.primary()) as [FaultServer, FaultServer];
    await docker('update', '--memory', '1024m', '--memory-swap', '1024m', standby.container);
    await restart(standby).inject();
    await whole(cluster, deadline);
    const scripts = openScripts(cluster);
    const { containers } = await scripts.live.docker.objects(scripts.live.prefix);
    const running = containers.filter(({ node }) => node === standby.id).map((one) => ({ ...one, definition: 'same' }));
    const deploy = async (memory: number, definition: string) => {
      const server = { image: '', buildArguments: {}, environment: [], memory };
      const declared = { server, definitions: { [standby.id]: definition }, reloadable: '', limits: {} };
      const { refusals, unanswered } = await findServerObstacles(running, declared, scripts.live.docker);
      return [...refusals, ...unanswered].join();
    };
    try {
      expect(await deploy(256, 'same')).toContain('runs with shared_buffers = 256MB');
      expect(await deploy(256, 'replaced')).toBe('');
      expect(await deploy(512, 'same')).toBe('');
    } finally {
      scripts.close();
    }
  });

  it('take a larger share of the disk when a member goes, without a restart', async () => {
    const primary = await cluster.primary();
    const started = await asSuperuser(primary, 'SELECT pg_postmaster_start_time()');
    await removeMember(cluster, cluster.others(primary)[0] as FaultServer);
    await comesToShow(primary, 'max_wal_size', '512MB');
    expect(await asSuperuser(primary, 'SELECT pg_postmaster_start_time()')).toBe(started);
  });
});
