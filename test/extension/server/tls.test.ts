/** Real servers with TLS, and with the environment that they have on machines of their own. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker, secrets } from '../../support/node-container.js';
import { serverCertificate, tlsLines } from '../../support/server-certificate.js';
import { ServerGroup, type Server } from './server-group.js';
import { expectTermination, failAndHang, stopClient } from './stopped-client.js';

const deadline = 60_000;
const password = `PGPASSWORD=${secrets.application_password}`;
const unconfirmed = 'no leader has confirmed lately';
const expired = serverCertificate({ expired: true });
const encryptedStreams = `SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl AND state = 'streaming' AND sync_state = 'quorum'`;

let group: ServerGroup;
beforeEach(() => {
  group.showLogsOnFailure();
});

/** What psql prints for a login of the application over TCP. */
function login(server: Server, sslmode: string): string {
  const target = `host=127.0.0.1 user=app dbname=app sslmode=${sslmode}`;
  const { stdout, stderr } = server.attempt(['env', password, 'psql', '-XAt', target, '-c', "SELECT 'served'"]);
  return stdout + stderr;
}

const serves = (server: Server) =>
  eventually(
    'a login',
    () => login(server, 'require'),
    (said) => said === 'served\n',
    deadline,
  );

describe('three running servers that get an expired certificate (R33)', { timeout: 3 * deadline }, () => {
  const send = (input: string) => {
    for (const server of group.servers) server.exec(['pgraft-node', 'tls'], input);
  };
  beforeAll(async () => {
    group = await ServerGroup.create(['primary', 'replica1', 'replica2']);
    await group.form();
  }, 3 * deadline);
  afterAll(() => {
    group.remove();
  });

  it('leave the settings of TLS to the user until then', () => {
    group.primary.sql('ALTER SYSTEM SET ssl = off');
    expect(() => group.primary.exec(['pgraft-node', 'tls'], tlsLines(expired))).toThrow('ALTER SYSTEM RESET ssl');
    group.primary.sql('ALTER SYSTEM RESET ssl');
  });

  it('take each step without an election, and stream with channel binding from the second on', async () => {
    for (const links of ['accept', 'dial', 'require']) {
      send(tlsLines(expired, links, 'allow'));
      await group.write();
      await group.healthy(deadline);
      for (const standby of group.standbys) {
        const bound = standby.sql("SELECT conninfo LIKE '%channel_binding=require%' FROM pg_stat_wal_receiver");
        expect(bound, links).toBe(links === 'accept' ? 'f' : 't');
      }
    }
    expect(group.primary.sql(encryptedStreams)).toBe('2');
    expect((await group.primary.status()).current_term).toBe(1);
  });

  it('refuse clients in plain text as soon as the command returns', () => {
    expect(login(group.primary, 'disable')).toBe('served\n');
    send(tlsLines(expired));
    expect(login(group.primary, 'disable')).toContain('pg_hba.conf rejects connection');
    expect(login(group.primary, 'require')).toBe('served\n');
  });

  it.each(['ssl = off', "ssl_cert_file = 'other'", `"SSL_key_file" = 'other'`])('refuse ALTER SYSTEM SET %s', (set) => {
    const { stderr } = group.primary.attempt(['psql', '-X', '-U', 'postgres', '-c', `ALTER SYSTEM SET ${set}`]);
    expect(stderr).toContain('It belongs to a cluster that has TLS');
  });

  it.each([
    ['before its termination is reported', stopClient, 0],
    ['while an error is reported', failAndHang, 1],
  ])('end a session whose client has stopped reading %s', async (_, hang, index) => {
    const standby = group.standbys[index] as Server;
    const logged = standby.log().length;
    await hang(standby);
    await expectTermination(standby);
    expect(standby.log().slice(logged)).not.toContain('terminating any other active server processes');
  });

  it('clone a standby', async () => {
    const [standby = group.primary] = group.standbys;
    const before = standby.applicationName();
    standby.exec(['pgraft-node', 'reinit']);
    await eventually(
      'new data',
      () => standby.applicationName(),
      (name) => name !== before,
      deadline,
    );
    const streaming = `SELECT count(*) FROM pg_stat_replication WHERE application_name <> '${before}' AND sync_state = 'quorum'`;
    await group.primary.answers(streaming, '2');
    expect(standby.sql('SELECT count(*) FROM kept')).toBe('3');
  });

  it('fail over, and take back the old primary although its stored certificate is damaged', async () => {
    group.primary.exec(['sed', '-i', 's/^certificate=L/certificate=M/', '/var/lib/postgresql/cluster/tls']);
    group.primary.removeContainer();
    const findPrimary = () =>
      group.standbys.find((server) => server.sql('SELECT writable FROM pgraft_get_cluster_status()') === 't');
    const next = (await eventually('a new primary', findPrimary, Boolean, deadline)) ?? group.primary;
    next.sql('INSERT INTO kept VALUES (4)');
    group.primary.create();
    await next.answers(encryptedStreams, '2');
    await group.primary.answers('SELECT count(*) FROM kept', '4');
    expect(group.primary.log()).toContain('a self-signed certificate is used');
  });
});

describe('servers 2 and 3 alone, with the ports and rules of several machines', { timeout: 3 * deadline }, () => {
  const variables = ['PGPORT=5440', 'PGRAFT_TLS=required', 'PGRAFT_CONFIRM_MEMBERSHIP=yes'];
  let first: Server;
  let second: Server;
  beforeAll(async () => {
    group = await ServerGroup.create(['primary', 'replica1', 'replica2'], () =>
      variables.flatMap((one) => ['--env', one]),
    );
    [first, second] = group.standbys as [Server, Server];
  }, deadline);
  afterAll(() => {
    group.remove();
  });

  it('form a cluster whose first primary has the lowest id', async () => {
    for (const server of [first, second]) {
      server.exec(['pgraft-node', 'tls'], tlsLines(expired, 'accept', 'allow'));
      server.configure({ initial_cluster: `,${first.member},${second.member}`, formation_token: 'f0'.repeat(16) });
    }
    first.exec(['pgraft-node', 'initialize']);
    await first.reaches({ phase: 'running' });
    second.exec(['pgraft-node', 'clone', first.hostname, '5440']);
    await first.answers(encryptedStreams, '1');
    expect(first.sql('SELECT current_term, leader_id, num_nodes FROM pgraft_get_cluster_status()')).toBe('1|2|2');
    expect(login(first, 'disable')).toContain('pg_hba.conf rejects connection');
  });

  it('serve no application after a start, until they hear from a leader (R32)', async () => {
    await serves(second);
    docker(['kill', first.hostname, second.hostname]);
    docker(['start', second.hostname]);
    await second.answers('SELECT pg_is_in_recovery()', 't');
    expect(login(second, 'require')).toContain(unconfirmed);
    docker(['start', first.hostname]);
    await serves(second);
  });

  it('end the sessions of applications 10 s after they last heard from a leader, and serve again with one (R32)', async () => {
    // A primary without a majority ends its sessions sooner, when it steps down.
    const findPrimary = () => [first, second].find((server) => server.sql(encryptedStreams) === '1');
    const primary = (await eventually('a primary with a standby', findPrimary, Boolean, deadline)) ?? first;
    const standby = primary === first ? second : first;
    await serves(standby);
    const session = `psql -X 'host=127.0.0.1 user=app dbname=app' -c 'SELECT pg_sleep(600)' &>/dev/null &`;
    const sessions = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' AND wait_event = 'PgSleep'";
    standby.exec(['env', password, 'bash', '-c', session]);
    await standby.answers(sessions, '1');
    const since = performance.now();
    docker(['pause', primary.hostname]);
    try {
      await standby.answers(sessions, '0');
      expect(performance.now() - since).toBeGreaterThan(10_000);
      expect(login(standby, 'require')).toContain(unconfirmed);
    } finally {
      docker(['unpause', primary.hostname]);
    }
    await serves(standby);
  });
});
