import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { readPressures } from '../../scripts/status/pressure.js';
import { remarksOf } from '../../scripts/status/remarks.js';
import { primaryOf } from '../../scripts/access/view.js';
import { eventually } from '../support/eventually.js';
import { secrets } from '../support/node-container.js';
import { queryOnce } from '../support/query.js';
import { docker } from '../support/shell.js';
import { FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { openScripts, type Scripts } from './scripts-on.js';
import { kill, start } from './verbs/containers.js';
import { whole } from './verify.js';
import { asSuperuser, shareCheckpoint, writeAlone } from './write-alone.js';

const recovery = 60_000;
/** The primary looks at what the others log in with every ten seconds. */
const upkeep = 20_000;
const connections = 20;
const peer = { user: 'pgraft_replication', password: secrets.replication_password, database: 'postgres' };

describe('whatever was done to it in ordinary use, a cluster of three', () => {
  let cluster: FaultCluster;
  let scripts: Scripts;

  beforeAll(async () => {
    const settings = {
      shared_buffers: '32MB',
      max_connections: connections,
      max_prepared_transactions: 5,
      archive_mode: 'on',
      archive_command: 'true',
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name} = '${value}'`);
    cluster = await FaultCluster.form(3, { settings: lines.join('\n') });
    scripts = openScripts(cluster);
    await whole(cluster, recovery);
  });
  saveLogsOfFailed('way-in', () => cluster);
  afterEach(async () => {
    await whole(cluster, recovery);
  });
  afterAll(() => {
    scripts.close();
    cluster.remove();
  });

  /** As our scripts see it: sessions of other programs may be of no use. */
  const primaryNow = async () => {
    const look = async () => primaryOf(await scripts.view())?.id ?? 0;
    const id = await eventually('a primary', look, (seen) => seen > 0, recovery);
    return cluster.servers[id - 1] as FaultServer;
  };
  const status = async () => (await scripts.npm('status')).stdout;
  const becomesHealthy = async (deadline: number) =>
    eventually('a healthy cluster', status, (page) => page.includes('Cluster is healthy: 3 of 3 servers up'), deadline);
  /** The primary dies with WAL that nobody else has, and is started again. */
  const forkPrimary = async () => {
    const primary = await primaryNow();
    await shareCheckpoint(primary);
    await writeAlone(primary);
    await asSuperuser(primary, 'CHECKPOINT');
    await kill(primary).inject();
    await primaryNow();
    await start(primary);
    return primary;
  };

  it('has a status, and takes an old primary back, with other settings of the database and the role', async () => {
    const primary = await primaryNow();
    const settings = [
      "search_path = 'shop'",
      'default_transaction_read_only = on',
      "default_transaction_isolation = 'serializable'",
      "statement_timeout = '1ms'",
      "session_preload_libraries = 'not_there'",
    ];
    await asSuperuser(primary, ...settings.map((setting) => `ALTER DATABASE postgres SET ${setting}`));
    await asSuperuser(primary, "ALTER ROLE postgres SET role = 'app'");
    try {
      expect(await status()).toContain('Cluster is healthy: 3 of 3 servers up');
      const session = await scripts.npm('psql', '--', '--tuples-only', '--command', 'SELECT 6 * 7');
      expect(session.stdout.trim()).toBe('42');
      expect(session.stderr).toContain('refuses logins with its settings');
      const old = await forkPrimary();
      await becomesHealthy(recovery);
      expect(await old.log()).toContain('pg_rewind: Done!');
    } finally {
      await asSuperuser(await primaryNow(), 'ALTER DATABASE postgres RESET ALL', 'ALTER ROLE postgres RESET ALL');
    }
  });

  it('has a status, and takes an old primary back, while sessions that come again use up the connections', async () => {
    const session = 'while [ ! -e /tmp/enough ]; do psql -X -d app -U app -c "SELECT pg_sleep(600)"; sleep 1; done';
    const all = `for i in $(seq ${connections + 5}); do (${session}) >/dev/null 2>&1 & done; wait`;
    const password = ['--env', `PGPASSWORD=${secrets.application_password}`];
    const count = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'";
    // a condition on the name might come second, and end the one that asks
    const end = "SELECT count(CASE WHEN usename = 'app' THEN pg_terminate_backend(pid) END) FROM pg_stat_activity";
    for (const { container } of cluster.servers) {
      await docker('exec', '--detach', ...password, container, 'sh', '-c', all);
    }
    for (const server of cluster.servers) {
      const look = async () => asSuperuser(server, count).catch(() => '0');
      await eventually('the connections to be used up', look, (sessions) => Number(sessions) >= 15, 30_000);
    }
    await becomesHealthy(5_000);
    await forkPrimary();
    await becomesHealthy(recovery);
    for (const server of cluster.servers) {
      await server.exec('touch', '/tmp/enough');
      const look = async () => asSuperuser(server, end);
      await eventually('the sessions to end', look, (sessions) => sessions === '0', 30_000);
    }
  });

  it('gives its servers their login and the extension back, and says how to set the password of postgres', async () => {
    const primary = await primaryNow();
    await asSuperuser(
      primary,
      "ALTER ROLE postgres PASSWORD 'old'",
      "ALTER ROLE pgraft_replication PASSWORD 'old' NOLOGIN VALID UNTIL '2001-01-01'",
      'REVOKE ALL ON DATABASE postgres FROM PUBLIC, pgraft_replication',
      'DROP SCHEMA public CASCADE',
    );
    const page = await status();
    expect(page).toContain('Cluster is healthy: 3 of 3 servers up');
    expect(page).toContain('the password of role postgres was changed');
    expect(await scripts.npm('url')).toMatchObject({ status: 0, stderr: '' });
    await asSuperuser(primary, "ALTER ROLE app PASSWORD 'another'");
    expect((await scripts.npm('url')).stderr).toContain('the password of role app was changed');
    await asSuperuser(primary, 'DROP EXTENSION pgraft');
    const login = async () => {
      const text = 'SELECT role FROM pgraft_get_cluster_status()';
      const [row] = await queryOnce<{ role: string }>(primary.endpoint, peer, text, [], 5_000).catch(() => []);
      return row?.role;
    };
    await eventually('the others to be let in', login, (role) => role === 'primary', upkeep);
    const [standby] = cluster.others(primary);
    if (standby === undefined) throw new Error('there are two standbys');
    await docker('restart', standby.container);
    await becomesHealthy(recovery);
    const password = secrets.superuser_password.replaceAll("'", "''");
    const application = secrets.application_password.replaceAll("'", "''");
    await asSuperuser(
      primary,
      `ALTER ROLE postgres PASSWORD '${password}'`,
      `ALTER ROLE app PASSWORD '${application}'`,
      'CREATE SCHEMA public',
    );
    const mended = await status();
    expect(mended).toContain('=== Health ===');
    expect(mended).not.toContain('the password of role postgres');
  });

  it('says that archiving fails, and which prepared transaction was forgotten', async () => {
    const primary = await primaryNow();
    await asSuperuser(primary, "ALTER SYSTEM SET archive_command = 'false'", 'SELECT pg_reload_conf()');
    await asSuperuser(
      primary,
      'BEGIN',
      'CREATE TABLE held (i int)',
      "PREPARE TRANSACTION 'forgotten'",
      'SELECT pg_switch_wal()',
    );
    const page = await eventually('status to say it', status, (seen) => seen.includes('archiving fails'), recovery);
    expect(page).toMatch(/^Cluster is not healthy/m);
    expect(page).toMatch(/^- .*: archiving fails, last .* ago: .* of WAL wait in pg_wal/m);
    const view = await scripts.view();
    const sql = scripts.live.sql;
    if (sql === undefined) throw new Error('the password is known');
    const pressures = await readPressures(sql, cluster.servers, 5_000);
    expect(pressures.map(({ id }) => id)).toEqual([1, 2, 3]);
    const tomorrow = new Date(Date.now() + 86_400_000).toISOString();
    expect(remarksOf({ ...view, pressures, takenAt: tomorrow })).toContainEqual(
      expect.stringContaining(`${primary.container}: the prepared transaction 'forgotten' is 1d`),
    );
    await asSuperuser(
      primary,
      "ROLLBACK PREPARED 'forgotten'",
      'ALTER SYSTEM RESET archive_command',
      'SELECT pg_reload_conf()',
    );
    await becomesHealthy(recovery);
  });
});
