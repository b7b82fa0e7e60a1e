import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { hookCluster } from '../../cluster/container-definition.js';
import { checkSettings } from '../../cluster/settings/checks.js';
import { openDocker } from '../../scripts/access/docker.js';
import { asSuperuser, openSql, sessionOptions } from '../../scripts/access/sql.js';
import { systemClock } from '../../scripts/lib/clock.js';
import { readSecrets } from '../../scripts/state/secrets.js';
import { configureExporter, configurePoolers } from '../../scripts/operations/clients/companions.js';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { namesPrinted } from '../support/metric-names.js';
import { wrongDatabaseLogins } from '../support/pooler-logins.js';
import { docker, dockerLines } from '../support/shell.js';
import { silentReport } from '../unit/scripts/fakes.js';
import { ask, throughPoolers } from './pooler-clients.js';

const servers = ['primary', 'replica1'];
const views = `pg_database, pg_roles, pg_user, pg_group, pg_auth_members, pg_settings, pg_class, pg_proc, pg_namespace,
  pg_tablespace, pg_locks, pg_replication_slots, pg_stat_activity, pg_stat_replication, pg_stat_database,
  pg_stat_database_conflicts, pg_stat_archiver, pg_stat_bgwriter, pg_stat_checkpointer`;
const functions = `version(), current_setting(text), current_setting(text, bool), set_config, pg_sleep, inet_server_addr,
  pg_show_all_settings, pg_stat_get_activity, pg_lock_status, pg_database_size(name), pg_database_size(oid),
  pg_terminate_backend, pg_cancel_backend`;
const inEachDatabase = `
  revoke all on schema public from public;
  revoke all on ${views} from public;
  revoke all on function ${functions} from public;
  alter default privileges revoke execute on functions from public`;

describe('a cluster whose users have revoked the rights of PUBLIC', () => {
  let project: ClusterProject;
  let metricsBefore: string[];
  const { url } = throughPoolers(() => project);
  const status = async () => project.npm('status');
  const healthy = async () => eventually('a healthy cluster', status, (ended) => ended.status === 0, 60_000);

  async function metricsOf(name: string): Promise<string> {
    const [published = ''] = await dockerLines('port', project.container('exporter'), '9187');
    return (await fetch(`http://${published}/probe?target=${project.container(name)}`)).text();
  }

  async function expectServing(): Promise<void> {
    expect((await healthy()).stdout).toMatch(/-rw : port \d+ for sessions, leads to /);
    const session = (await project.npm('url', '--session')).stdout.trim();
    expect(session).toMatch(/^postgresql:/);
    expect(await ask(session, 'select pg_is_in_recovery()')).toBe(false);
    expect(await ask(await url(), 'select pg_is_in_recovery()')).toBe(false);
    expect(await ask(await url('--read-only'), 'select pg_is_in_recovery()')).toBe(true);
    const metrics = await Promise.all(servers.map(metricsOf));
    for (const one of metrics) {
      expect(one).toMatch(/^pg_up 1$/m);
      expect(one.match(/^(pg_exporter_last_scrape_error 1|pg_scrape_collector_success.* 0)$/gm)).toBeNull();
    }
    expect(namesPrinted(metrics.join('\n'))).toEqual(expect.arrayContaining(metricsBefore));
  }

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: servers.length, pooler: true, exporter: true });
    await project.mustStart();
    metricsBefore = namesPrinted(await metricsOf('primary'));
    await project.sql('primary', 'revoke all on database postgres, template1, app from public');
    for (const database of ['postgres', 'template1', 'app']) await project.sql('primary', inEachDatabase, database);
  }, 10 * 60_000);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('serves clients and Prometheus after a switchover', async () => {
    const moved = await project.npm('switchover');
    expect(moved.status, moved.output).toBe(0);
    await expectServing();
  });

  it('grants the poolers and the exporter their rights at the same moment, as a deploy does', async () => {
    const { prefix, ports, context } = project;
    const secrets = readSecrets(project.file('secrets.json'));
    const open = () => {
      const sql = openSql(secrets?.superuser_password ?? '');
      const close = () => {
        sql.close();
      };
      onTestFinished(close);
      return { prefix, secrets, sql, close, docker: openDocker(), clock: systemClock };
    };
    const cluster = hookCluster(checkSettings({ ...context, prefix, postgresPort: ports.postgres }, 'test'), 'image');
    const primary = await project.primary();
    const endpoint = { host: '127.0.0.1', port: ports.postgres + servers.indexOf(primary) };
    // both wait for this transaction, and go on together
    const { sql } = open();
    await sql.query(endpoint, 'begin; grant temporary on database postgres to app', { deadline: 10_000 });
    const both = Promise.all(
      [configurePoolers, configureExporter].map(async (one) => one(cluster, open(), silentReport())),
    );
    const waiting = async () => project.sql(primary, 'select count(*) from pg_locks where not granted');
    await eventually('both to wait', waiting, (count) => count === '2', 10_000);
    await sql.query(endpoint, 'rollback', { deadline: 10_000 });
    await both;
    await expectServing();
  });

  it('is unhealthy when the poolers ask for a password and accept none, and npm start repairs that', async () => {
    // a new function, which the default privileges concern
    await project.sqlAtPrimary(`drop function pgraft_pooler.login; create function pgraft_pooler.login(role text)
      returns table (name text, secret text) language sql as 'select role, gen_random_uuid()::text';
      grant execute on function pgraft_pooler.login to pgraft_pooler`);
    const { status, stdout } = await project.npm('status');
    expect(stdout).toMatch(/^- \S+-rw: clients cannot log in.*SASL authentication failed/m);
    expect(status).toBe(1);
    await project.mustStart();
    await expectServing();
  });

  it("is healthy although a user's library ends the sessions in database postgres", async () => {
    await project.sqlAtPrimary("alter role pgraft_pooler set local_preload_libraries = 'not_there'");
    const ended = await status();
    await project.sqlAtPrimary('alter role pgraft_pooler reset local_preload_libraries');
    expect(ended.status, ended.output).toBe(0);
  });

  it.each([
    ['role all', 'local_preload_libraries'],
    ['system', 'session_preload_libraries'],
  ])('is unhealthy when a library ends the sessions of everybody: alter %s set %s', async (where, name) => {
    const primary = project.container(await project.primary());
    const psql = ['exec', '--env', `PGOPTIONS=${sessionOptions}`, primary, ...asSuperuser];
    const alter = async (how: string) =>
      docker(...psql, '-c', `alter ${where} ${how}`, '-c', 'select pg_reload_conf()');
    await alter(`set ${name} = not_there, nor_this`);
    const ended = await status();
    await alter(`reset ${name}`);
    expect(ended.stdout).toMatch(new RegExp(`^- ${primary}: a login with ${name} = .* fails: .*not_there"`, 'm'));
    expect(ended.status).toBe(1);
    await healthy();
  });

  it('is healthy with a library for everybody that loads', async () => {
    await project.sqlAtPrimary('alter role all set session_preload_libraries = auto_explain, plpgsql');
    const ended = await status();
    await project.sqlAtPrimary('alter role all reset session_preload_libraries');
    expect(ended.status, ended.output).toBe(0);
  });

  it('refuses a role that has lost a database also at the pooler for reads', async () => {
    const primary = await project.primary();
    const sql = async (text: string) => project.sql(primary, text);
    await sql('grant connect on database postgres to public');
    expect(await wrongDatabaseLogins({ port: Number(new URL(await url('--read-only')).port) }, sql)).toEqual([]);
  });

  it('is healthy without the role app and its database, and status prints no password and keeps no session', async () => {
    await project.sqlAtPrimary('drop database app with (force)');
    await project.sqlAtPrimary('drop role app');
    const { stdout } = await healthy();
    const stored = await docker('exec', project.container('rw'), 'cut', '-d:', '-f5', '/var/lib/pgraft-pooler/pgpass');
    expect(stored).toMatch(/^\w{48}$/);
    expect(stdout + (await project.npm('status', '--json')).output).not.toContain(stored);
    const left = "select count(*) from pg_stat_activity where query = 'begin; select 1'";
    for (const name of servers) expect(await project.sql(name, left)).toBe('0');
  });
});
