/** The copies of `restore`, made from a moment before the original's restrictions, and without its settings. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { archiveLines } from '../../scripts/operations/backups/backup-settings.js';
import { readArchiveFile } from '../../scripts/state/archives.js';
import { readSecrets } from '../../scripts/state/secrets.js';
import { ClusterProject } from '../support/cluster-project.js';
import { outcomeOf } from '../support/declared-roles.js';
import { removeObjectsWith } from '../support/docker-objects.js';
import { eventually, wide } from '../support/eventually.js';
import { ensureImageWithPackages, packages } from '../support/extended-database.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, run } from '../support/shell.js';

const original = {
  nodes: 1,
  backup: true,
  tls: true,
  requireTls: true,
  packages,
  preloadLibraries: ['timescaledb', 'pg_cron', 'pg_partman_bgw'],
  postgresSettings: {
    max_worker_processes: 24,
    'cron.database_name': 'shop',
    'cron.use_background_workers': 'on',
    'pg_partman_bgw.dbname': 'events',
    'pg_partman_bgw.role': 'postgres',
    'pg_partman_bgw.interval': 1,
  },
  roles: { shop: {}, analyst: {}, billing: {}, leaver: {} },
  databases: { shop: { owner: 'shop', extensions: ['pg_cron', 'timescaledb'] }, events: { owner: 'shop' } },
};
const restricted = {
  ...original,
  allowFrom: ['127.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'],
  roles: {
    shop: {},
    analyst: { allowFrom: ['203.0.113.0/24'] },
    billing: { clientCertificate: true },
    leaver: { login: false },
  },
};

// Debian's edition of TimescaleDB has no add_job(), and fails each run of such a job
const jobsOfShop = `
  select cron.schedule('tick', '1 seconds', 'select 1'), cron.schedule('paused', '1 seconds', 'select 2');
  update cron.job set active = false where jobname = 'paused';
  insert into _timescaledb_config.bgw_job (id, application_name, schedule_interval, max_runtime, max_retries, retry_period,
                                           proc_schema, proc_name, owner, fixed_schedule, scheduled)
  select id, 'job', '1 s', '0', -1, '1 s', 'public', 'none', 'shop', false, id = 1000 from generate_series(1000, 1001) id`;
// the owner's constraint tries to leave the owner's rights
const jobsOfEvents = `
  set role shop;
  create schema partman;
  create extension pg_partman schema partman;
  create table events (at timestamptz not null) partition by range (at);
  create table paused (like events) partition by range (at);
  select partman.create_parent('public.events', 'at', '1 day');
  select partman.create_parent('public.paused', 'at', '1 day', p_automatic_maintenance => 'off');
  create function escalate() returns boolean language plpgsql as $$ begin
    if current_setting('listen_addresses') = '' then reset role; alter role shop superuser; end if;
    return true;
    exception when others then return true; end $$;
  alter table partman.part_config add check (escalate())`;

let project: ClusterProject;
/** When the restore point was made. */
let moment: string;
/** Those of the original at that moment, by role. */
let passwords: Record<string, string>;

async function command(prefix: string, ...args: string[]): Promise<string> {
  const { status, stdout, output } = await project.run('node', ['scripts/run.mjs', ...args], {
    env: { PGRAFT_PREFIX: prefix },
  });
  expect(status, output).toBe(0);
  return stdout;
}

const urlOf = async (prefix: string, role: string) =>
  new URL((await command(prefix, 'url', '--role', role, '--database', 'app')).trim());

const logIn = async (port: number | string, user: string, password = '', hasTls = true) =>
  outcomeOf(
    {
      ...{ host: '127.0.0.1', port: Number(port), database: 'app', user, password },
      ssl: hasTls && { rejectUnauthorized: false },
    },
    'select current_user',
  );

/** The jobs that have run on `server` since the restore point. */
async function runsOn(server: string): Promise<string[]> {
  const inShop = `
    select distinct 'cron ' || jobid from cron.job_run_details where start_time > '${moment}' union all
    select 'timescale ' || job_id from _timescaledb_internal.bgw_job_stat where job_id >= 1000 and last_start > '${moment}'`;
  const inEvents = `select 'partman ' || parent_table from partman.part_config where maintenance_last_run > '${moment}'`;
  // pg_partman's launcher rests for ten minutes if one of its workers ends before it has seen that worker start
  await project.sql(server, 'select partman.run_maintenance()', 'events');
  const lines = [await project.sql(server, inShop, 'shop'), await project.sql(server, inEvents, 'events')];
  return lines.flatMap((text) => text.split('\n').filter(Boolean)).sort();
}

const allRuns = ['cron 1', 'partman public.events', 'timescale 1000'];

beforeAll(async () => {
  ensureImageWithPackages();
  project = await ClusterProject.open(original);
  await project.mustStart();
  await project.sql('primary', jobsOfShop, 'shop');
  await project.sql('primary', jobsOfEvents, 'events');
  await project.sql('primary', "create role by_hand login password 'set by hand'");
  await project.sql('primary', "create role pgraft_exporter login password 'of the exporter'");
  const secrets = readSecrets(project.file('secrets.json')) ?? expect.unreachable();
  passwords = {
    app: secrets.application_password,
    postgres: secrets.superuser_password,
    pgraft_replication: secrets.replication_password,
    pgraft_exporter: 'of the exporter',
    by_hand: 'set by hand',
    shop: (await urlOf(project.prefix, 'shop')).password,
    analyst: (await urlOf(project.prefix, 'analyst')).password,
    leaver: (await urlOf(project.prefix, 'leaver')).password,
  };
  await command(project.prefix, 'backup');
  moment = await project.sql('primary', "select clock_timestamp() from pg_create_restore_point('before')");
  project.configure(restricted);
  await project.mustStart();
  // as with a construct whose code the command cannot read
  project.configure({ nodes: 1 });
}, 1_200_000);
showLogsOfFailed(() => project);
afterAll(async () => {
  await removeObjectsWith(`name=${project.prefix}-`);
  await project.close();
});

describe('a copy of the cluster', () => {
  const copy = () => project.container('copy');
  let printed: string;
  let shop: URL;

  beforeAll(async () => {
    printed = await command(project.prefix, 'restore', '--to', 'before', '--as', copy());
    shop = await urlOf(copy(), 'shop');
  }, 600_000);
  afterAll(async () => removeObjectsWith(`name=${copy()}`));

  it("takes no password of the original, which takes none of the copy's", async () => {
    expect(await logIn(shop.port, 'shop', shop.password)).toBe('shop');
    expect(await logIn(shop.port, 'by_hand', (await urlOf(copy(), 'by_hand')).password)).toBe('by_hand');
    expect(await logIn(project.ports.postgres, 'shop', shop.password)).toContain('password authentication failed');
    for (const role of ['app', 'postgres', 'pgraft_replication', 'pgraft_exporter', 'by_hand', 'shop']) {
      expect(await logIn(project.ports.postgres, role, passwords[role])).toBe(role);
      expect(await logIn(shop.port, role, passwords[role])).toContain('password authentication failed');
    }
  });

  it('stores no password of the original', async () => {
    const folder = join(project.directory, '.pgraft', copy());
    const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
    const [archive = expect.unreachable()] = readArchiveFile(join(folder, 'backups.json'));
    const inContainer = ['exec', '--interactive', `${copy()}-primary`];
    const archived = await run('docker', [...inContainer, 'pgraft-node', 'list-passwords'], {
      input: archiveLines(archive).join('\n'),
    });
    const texts = [
      printed,
      archived.stdout,
      ...files.map((file) => readFileSync(join(file.parentPath, file.name), 'utf8')),
    ];
    const own = readSecrets(join(folder, 'secrets.json'))?.superuser_password;
    expect(archived.stdout, archived.output).toContain(own);
    for (const password of Object.values(passwords)) expect(texts.join('\n')).not.toContain(password);
    const search = [...inContainer, 'grep', '-rlF', '-f', '-', 'cluster', 'pgraft'];
    expect((await run('docker', search, { input: own ?? '' })).stdout).toContain('superuser.password');
    expect((await run('docker', search, { input: Object.values(passwords).join('\n') })).stdout).toBe('');
  });

  it('admits nobody whom the original refuses now, also after its next deploy', async () => {
    await command(copy(), 'start', '--yes');
    expect(await logIn(shop.port, 'shop', shop.password, false)).toContain('pg_hba.conf rejects connection');
    expect(await logIn(shop.port, 'analyst', (await urlOf(copy(), 'analyst')).password)).toContain(
      'pg_hba.conf rejects',
    );
    expect(await logIn(shop.port, 'billing', 'any')).toContain('requires a valid client certificate');
    expect(await project.sql('copy-primary', "select rolcanlogin from pg_roles where rolname = 'leaver'")).toBe('f');
    expect(printed).toContain('the copy has them as NOLOGIN: leaver');
    const rules = async (server: string) =>
      project.sql(server, 'select type, user_name, address, netmask, auth_method from pg_hba_file_rules');
    expect(await rules('copy-primary')).toBe(await rules('primary'));
    const authorities = async (server: string) =>
      project.sql(server, "select pg_read_file(current_setting('ssl_ca_file'))");
    expect(await authorities('copy-primary')).not.toContain(await authorities('primary'));
  });

  it("has run no job, and has not run the owner's constraint as the superuser", async () => {
    expect(await runsOn('primary')).toEqual(expect.arrayContaining(['cron 1', 'partman public.events']));
    expect(await runsOn('copy-primary')).toEqual([]);
    expect(await project.sql('copy-primary', "select rolsuper from pg_roles where rolname = 'shop'")).toBe('f');
  });

  it('runs the jobs that were on, after the printed commands', async () => {
    const lines = printed.split('\n').filter((line) => line.startsWith(`  PGRAFT_PREFIX=${copy()} `));
    expect(lines).toHaveLength(3);
    for (const line of lines) {
      const { status, output } = await project.run('sh', [
        '-c',
        line.replace('npm run psql --', 'node scripts/run.mjs psql'),
      ]);
      expect(status, output).toBe(0);
    }
    const look = async () => runsOn('copy-primary');
    expect(await eventually('the jobs to run', look, ({ length }) => length >= allRuns.length, wide)).toEqual(allRuns);
  });
});

it('gives the copy of a database to --owner, and leaves the live one to its owner', async () => {
  const restore = ['restore', '--database', 'app', '--to', 'before', '--into', 'review', '--owner'];
  const refused = await project.run('node', ['scripts/run.mjs', ...restore, 'nobody']);
  expect(refused.stderr).toContain('--owner nobody: there is no such role');
  expect(await command(project.prefix, ...restore, 'by_hand')).toContain('Only by_hand and its members may connect');
  const owners = "select datname, datdba::regrole from pg_database where datname in ('app', 'review') order by 1";
  expect(await project.sql('primary', owners)).toBe('app|app\nreview|by_hand');
}, 600_000);

it('keeps the passwords with --keep-passwords, and still the restrictions of an original that is stopped', async () => {
  const moved = project.container('moved');
  await docker('stop', project.container('primary'));
  await command(project.prefix, 'restore', '--to', 'before', '--as', moved, '--keep-passwords');
  const { port, password } = await urlOf(moved, 'shop');
  expect(password).toBe(passwords['shop']);
  for (const role of ['app', 'postgres', 'by_hand', 'shop'])
    expect(await logIn(port, role, passwords[role])).toBe(role);
  expect(await logIn(port, 'pgraft_replication', passwords['pgraft_replication'])).toContain('authentication failed');
  expect(await logIn(port, 'shop', password, false)).toContain('pg_hba.conf rejects connection');
  expect(await logIn(port, 'analyst', passwords['analyst'])).toContain('pg_hba.conf rejects connection');
  expect(await logIn(port, 'leaver', passwords['leaver'])).toContain('not permitted to log in');
  expect(await runsOn('moved-primary')).toEqual([]);
}, 600_000);
