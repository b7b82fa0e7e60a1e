import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, dockerLines, run } from '../support/shell.js';
import { ask, throughPoolers } from './pooler-clients.js';

const homes = { rw: '/var/lib/pgraft-pooler', ro: '/var/lib/pgraft-pooler', exporter: '/var/lib/pgraft-exporter' };
const companions = ['rw', 'ro', 'exporter'] as const;
const servers = ['primary', 'replica1', 'replica2'];

describe('npm run status and npm start on a cluster with poolers and an exporter', () => {
  let project: ClusterProject;
  const { url } = throughPoolers(() => project);
  const containers = (names: readonly string[]) => names.map((name) => project.container(name));
  const status = async () => project.npm('status');
  const healthy = async () => eventually('a healthy cluster', status, (ended) => ended.status === 0, 60_000);

  async function expectServing(): Promise<void> {
    expect(await ask(await url(), 'select count(*)::int from kept')).toBe(1);
    expect(await ask(await url('--read-only'), 'select pg_is_in_recovery()')).toBe(true);
    const [published = ''] = await dockerLines('port', project.container('exporter'), '9187');
    const metrics = await fetch(`http://${published}/probe?target=${project.container('primary')}`);
    expect(await metrics.text()).toMatch(/^pg_up 1$/m);
  }

  async function expectRepaired(): Promise<void> {
    const { stdout } = await project.mustStart();
    expect(stdout).toMatch(/^Cluster is healthy/m);
    await expectServing();
    expect(stdout).toMatch(/-rw : port \d+ for writes, leads to /);
    expect(stdout).toMatch(/-exporter : port \d+, metrics for Prometheus/);
    const after = await status();
    expect(after.status).toBe(0);
    const verdictIn = (page: string) => page.match(/^(Cluster is|-) .*/gm);
    expect(verdictIn(stdout)).toEqual(verdictIn(after.stdout));
  }

  async function expectAllNamed(): Promise<void> {
    const ended = await status();
    expect(ended.status, ended.output).toBe(1);
    for (const container of containers(companions)) {
      expect(ended.stdout).toMatch(new RegExp(`^- ${container}: .*npm start configures it again`, 'm'));
    }
    expect(ended.stdout).not.toContain('metrics for Prometheus');
  }

  /** Their next start finds the files as a power cut leaves unsynced ones. */
  async function emptyFiles(files: Readonly<Record<(typeof companions)[number], string>>): Promise<void> {
    for (const name of companions) {
      await docker('exec', project.container(name), 'bash', '-c', `cd ${homes[name]} && truncate -s 0 ${files[name]}`);
    }
    await docker('kill', ...containers(companions));
    await docker('start', ...containers(companions));
  }

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: 3, memory: 256, pooler: true, exporter: true });
    await project.mustStart();
    await ask(await url(), 'select 1', 'create table kept as select 1 as id');
  }, 10 * 60_000);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('need no repair after a kill of the poolers and the exporter', async () => {
    await docker('kill', ...containers(companions));
    const { stdout } = await project.mustStart();
    expect(stdout).not.toContain('configured again');
    await expectServing();
  });

  it('name and repair them when all their files are empty', async () => {
    const pooler = 'users pgpass cluster state pgbouncer.ini';
    await emptyFiles({ rw: pooler, ro: pooler, exporter: 'login.yml servers haproxy.cfg process' });
    await expectAllNamed();
    await expectRepaired();
  });

  it('name and repair them when one file of each is empty', async () => {
    await emptyFiles({ rw: 'pgpass', ro: 'cluster', exporter: 'haproxy.cfg' });
    await expectAllNamed();
    await expectRepaired();
  });

  it('name and repair them when their roles have other passwords, as after the restore of a dump', async () => {
    await project.sqlAtPrimary("alter role pgraft_pooler password 'x'; alter role pgraft_exporter password 'x'");
    await docker('restart', ...containers(companions));
    await expectAllNamed();
    await expectRepaired();
  });

  it('name and repair a network that was removed while the cluster was stopped', async () => {
    const network = await docker('network', 'inspect', '--format', '{{.Id}}', `${project.prefix}-network`);
    await docker('stop', ...containers([...companions, ...servers]));
    await docker('network', 'rm', network);
    const { stdout } = await status();
    expect(stdout).toMatch(/-primary: the container is exited .*its network was removed; npm start recreates both/);
    expect(stdout).not.toContain('docker start');
    await expectRepaired();
  });

  it('tell of repeated failovers and blame the memory limit, and of no switchover', async () => {
    const failovers = async () => {
      const { stdout } = await project.npm('status', '--json');
      return (JSON.parse(stdout) as { failovers?: readonly unknown[] }).failovers?.length;
    };
    await healthy();
    const before = await failovers();
    const greedy = "select cardinality(array_agg(repeat('x', 1000) || g)) from generate_series(1, 900000) g";
    for (let round = 0; round < 3; round += 1) {
      const primary = await project.primary();
      const ended = await run('docker', ['exec', project.container(primary), 'psql', '-Xc', greedy]);
      expect(ended.output).toContain('server closed the connection');
      await healthy();
      expect(await project.primary()).not.toBe(primary);
    }
    expect((await project.npm('switchover')).status).toBe(0);
    const remark = /^- \d+ failovers since .* ago: 3 because the primary ran out of memory.*raise the setting memory/m;
    expect((await healthy()).stdout).toMatch(remark);
    expect(await failovers()).toBe((before ?? 0) + 3);
    expect((await project.mustStart()).stdout).toMatch(remark);
  });
});
