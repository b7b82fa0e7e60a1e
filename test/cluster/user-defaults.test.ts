import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupsVolume } from '../../cluster/topology.js';
import { sessionOptions } from '../../scripts/access/sql.js';
import { ClusterProject } from '../support/cluster-project.js';
import { removeObjectsWith } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, run } from '../support/shell.js';
import { ask, throughPoolers } from './pooler-clients.js';

/** Each stops a session, or changes what it reads. */
const harmful = {
  statement_timeout: '1ms',
  lock_timeout: '1ms',
  idle_session_timeout: '1ms',
  idle_in_transaction_session_timeout: '1ms',
  default_transaction_read_only: 'on',
  default_transaction_isolation: 'serializable',
  search_path: 'shop',
  DateStyle: 'German',
  TimeZone: 'Asia/Kathmandu',
  extra_float_digits: '-15',
  quote_all_identifiers: 'on',
  standard_conforming_strings: 'off',
  client_min_messages: 'debug5',
  session_preload_libraries: 'not_there',
  local_preload_libraries: 'not_there',
};

describe("a user's defaults for the server, a database and a role", () => {
  let project: ClusterProject;
  const { url } = throughPoolers(() => project);
  const sql = async (name: string, ...statements: string[]) =>
    docker(
      ...['exec', '--env', `PGOPTIONS=${sessionOptions}`, project.container(name)],
      ...['psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', ...statements.flatMap((statement) => ['-c', statement])],
    );
  const succeeds = async (script: string, ...args: string[]) => {
    const { status, output } = await project.npm(script, ...args);
    expect(status, output).toBe(0);
    return output;
  };
  const set = (where: string, settings: Readonly<Record<string, string>>) =>
    Object.entries(settings).map(([name, value]) => `alter ${where} set ${name} = '${value}'`);

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: 1, backup: { schedule: 'never' }, pooler: true, exporter: true });
    await project.mustStart();
    await sql(
      'primary',
      ...set('database postgres', { ...harmful, transaction_timeout: '1ms' }),
      ...set('role postgres', { ...harmful, role: 'app' }),
      ...['role pgraft_pooler', 'role pgraft_exporter'].flatMap((role) => set(role, harmful)),
      'revoke connect on database postgres from public',
      ...set('system', { default_transaction_read_only: 'on', idle_session_timeout: '1s' }),
      'select pg_reload_conf()',
      "select pg_terminate_backend(pid) from pg_stat_activity where usename in ('pgraft_pooler', 'pgraft_exporter')",
    );
  }, 10 * 60_000);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await removeObjectsWith(`label=pgraft.cluster=${project.container('copy')}`);
    await run('docker', ['volume', 'rm', '--force', backupsVolume(project.container('copy'))]);
    await project.close();
  });

  it("do not reach the pooler's password lookup, and still reach its clients", async () => {
    expect(await ask(await url(), 'show default_transaction_read_only')).toBe('on');
  });

  it('do not reach the exporter', async () => {
    const published = await docker('port', project.container('exporter'), '9187');
    const metrics = await (await fetch(`http://${published}/probe?target=${project.container('primary')}`)).text();
    expect(metrics).toMatch(/^pg_up 1$/m);
    expect(metrics).toMatch(/^pg_exporter_last_scrape_error 0$/m);
  });

  it('do not reach a backup, the archiving of its WAL, or a rehearsal', async () => {
    await succeeds('backup', '--full');
    await succeeds('backup', '--rehearse');
  });

  it('do not reach the status', async () => {
    const status = async () => (await project.npm('status')).output;
    await eventually('a healthy cluster', status, (page) => page.includes('Cluster is healthy'), 30_000);
  });

  it('do not reach a restore, here to the time that date prints', async () => {
    const time = (await run('date', [], { env: { ...process.env, LC_ALL: 'C', TZ: 'Europe/Berlin' } })).stdout.trim();
    project.configure({ nodes: 1, backup: { schedule: 'never' } });
    expect(await succeeds('restore', '--to', time, '--as', project.container('copy'))).toMatch(/restores to .* UTC/);
    expect(await sql('copy-primary', 'select pg_is_in_recovery()')).toBe('f');
  });

  it('do not reach the hooks of a deploy, or the clone of a new server', async () => {
    project.configure({ nodes: 2, backup: { schedule: 'never' }, pooler: true, exporter: true });
    await project.mustStart();
    expect(await sql('replica1', 'select pg_is_in_recovery()')).toBe('t');
  });
});
