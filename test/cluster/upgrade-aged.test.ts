import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readSecrets } from '../../scripts/state/secrets.js';
import { ClusterProject } from '../support/cluster-project.js';
import { byDepth } from '../support/depth.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { wrongDatabaseLogins, wrongLogins } from '../support/pooler-logins.js';
import { docker, run } from '../support/shell.js';

/** Its primaries link two names in pg_wal to one file, and its poolers admit locked roles. */
const released = '1c339b6';
const names = ['primary', 'replica1', 'replica2'];
const switchovers = 5;
const minutes = 60_000;
const megabytesOfWal = byDepth({ small: 160, full: 2_048 });
const segments = megabytesOfWal / 4;
/** They recycle WAL as often as the default limits do, with less of it. */
const smallLimits = { max_wal_size: '32MB', min_wal_size: '32MB', wal_keep_size: '48MB', autovacuum: 'off' };
const context = {
  nodes: 3,
  backup: true,
  pooler: true,
  ...byDepth({ small: { postgresSettings: smallLimits }, full: {} }),
};
const timeout = 10 * minutes + segments * 2_000;

describe(`a cluster of ${released} with backups and poolers, after ${switchovers} switchovers and ${segments} segments of WAL,`, () => {
  let project: ClusterProject;
  let beforeUpgrade: { readonly time: string; readonly rows: string };

  const sumOfRows = 'select count(*), sum(hashtext(ledger::text)) from ledger';
  const restored = () => `${project.prefix}-c`;
  const succeeds = async (script: string, ...args: string[]) => {
    const { status, stdout, output } = await project.npm(script, ...args);
    expect(status, output).toBe(0);
    return stdout;
  };
  const logins = async () =>
    wrongLogins({ port: project.ports.postgres + 1000 }, async (text) => project.sqlAtPrimary(text));

  /** Each segment is replayed and archived before the next begins: the old version could overwrite it otherwise. */
  const writeWal = async () => {
    const port = project.ports.postgres + names.indexOf(await project.primary());
    const password = readSecrets(project.file('secrets.json'))?.superuser_password;
    const client = new pg.Client({ host: '127.0.0.1', port, user: 'postgres', database: 'app', password });
    const waiting = `select name from pg_ls_archive_statusdir() where name like '%.ready' union all
                     select application_name from pg_stat_replication where replay_lsn < pg_current_wal_flush_lsn()`;
    const look = async () => (await client.query<{ name: string }>(waiting)).rows;
    await client.connect();
    try {
      for (let segment = 1; segment <= segments; segment += 1) {
        await client.query('update ledger set line = repeat(md5(random()::text), 30) where id % 10 = $1', [
          segment % 10,
        ]);
        if (segment % 5 === 0) await client.query('checkpoint');
        await client.query('select pg_switch_wal()');
        await eventually('the archive and the standbys to have it', look, (rows) => rows.length === 0, minutes);
      }
    } finally {
      await client.end();
    }
  };

  beforeAll(async () => {
    project = await ClusterProject.open(context);
    await project.checkOut(released);
    const started = await project.start({}, { deadline: 10 * minutes });
    expect(started.status, started.output).toBe(0);
    await project.sqlAtPrimary(
      "create table ledger as select g as id, '' as line from generate_series(1, 10000) as g",
      'app',
    );
    const status = async () => (await project.npm('status')).stdout;
    await eventually('the first backup', status, (page) => /Last backup: .* ago/.test(page), 2 * minutes);
    for (let count = 1; count <= switchovers; count += 1)
      await succeeds('switchover', names[count % names.length] ?? '');
    await writeWal();
    // a checkpoint may have removed the linked names instead of recycling them; each promotion links two more
    await succeeds('switchover');
    beforeUpgrade = {
      rows: await project.sqlAtPrimary(sumOfRows, 'app'),
      time: await project.sqlAtPrimary("select to_char(clock_timestamp(), 'YYYY-MM-DD HH24:MI:SS.USOF')"),
    };
    project.checkOutThis();
  }, timeout);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.run('node', ['scripts/run.mjs', 'destroy', '--yes'], { env: { PGRAFT_PREFIX: restored() } });
    await project.close();
    await run('docker', ['volume', 'rm', '--force', `${restored()}-backups`]);
  });

  it('has the faults of that version', async () => {
    const { status, stdout } = await project.npm('verify');
    expect(stdout).toContain('WAL segments share a file');
    expect(status).toBe(1);
    expect(await logins()).toContain('a role expired, password md5: admitted');
  });

  it(
    'is taken over by npm start, which compares the servers once, before it replaces any',
    async () => {
      const { status, stdout, output } = await project.start({}, { deadline: 10 * minutes });
      expect(status, output).toBe(0);
      const steps = stdout.match(/^✓ (the servers hold the same data|pgtest\S+ is healthy)/gm);
      expect(steps?.map((step) => step.includes('same data'))).toEqual([true, false, false, false]);
      expect(stdout).toContain('Cluster is healthy: 3 of 3 servers up');
    },
    12 * minutes,
  );

  it('then refuses locked roles', async () => {
    expect(await logins()).toEqual([]);
    expect(
      await wrongDatabaseLogins({ port: project.ports.postgres + 1000 }, async (text) => project.sqlAtPrimary(text)),
    ).toEqual([]);
  });

  it('then admits clients at each address after REVOKE CONNECT and a switchover', async () => {
    await project.sqlAtPrimary('revoke all on database postgres, template1, app from public');
    await succeeds('switchover');
    await eventually(
      'a healthy cluster',
      async () => project.npm('status'),
      ({ status }) => status === 0,
      minutes,
    );
  });

  it(
    'then passes npm run verify, also after as much WAL again',
    async () => {
      expect(await succeeds('verify')).toContain('Verification passed: 3 servers');
      await writeWal();
      expect(await succeeds('verify')).toContain('Verification passed: 3 servers');
    },
    timeout,
  );

  it(
    'is restored from the backup and the WAL that the old version archived',
    async () => {
      await succeeds('restore', '--to', beforeUpgrade.time, '--as', restored());
      const psql = ['psql', '-U', 'postgres', '-d', 'app', '-XAt', '-c', sumOfRows];
      expect(await docker('exec', `${restored()}-primary`, ...psql)).toBe(beforeUpgrade.rows);
      const verified = await project.run('node', ['scripts/run.mjs', 'verify'], { env: { PGRAFT_PREFIX: restored() } });
      expect(verified.status, verified.output).toBe(0);
    },
    timeout,
  );
});
