/** Real servers with TLS, and with the environment that they have on machines of their own. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { docker, secrets } from '../../support/node-container.js';
import { serverCertificate, tlsLines } from '../../support/server-certificate.js';
import { ServerGroup, type Server } from './server-group.js';

const deadline = 60_000;
const expired = serverCertificate({ expired: true });
const encryptedStreams = `SELECT count(*) FROM pg_stat_replication JOIN pg_stat_ssl USING (pid) WHERE ssl AND state = 'streaming'`;

let group: ServerGroup;
beforeEach(() => {
  group.showLogsOnFailure();
});

const answers = (server: Server, query: string, wanted: string) =>
  eventually(
    `${server.name} to answer ${wanted} to ${query}`,
    () => server.sql(query),
    (seen) => seen === wanted,
    deadline,
  );

/** What psql prints for a login of the application over TCP. */
function login(server: Server, sslmode: string): string {
  const password = `PGPASSWORD=${secrets.application_password}`;
  const target = `host=127.0.0.1 user=app dbname=app sslmode=${sslmode}`;
  const { stdout, stderr } = server.attempt(['env', password, 'psql', '-XAt', target, '-c', "SELECT 'served'"]);
  return stdout + stderr;
}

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
    await answers(group.primary, streaming, '2');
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
    await answers(next, encryptedStreams, '2');
    await answers(group.primary, 'SELECT count(*) FROM kept', '4');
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
    await answers(first, encryptedStreams, '1');
    expect(first.sql('SELECT current_term, leader_id, num_nodes FROM pgraft_get_cluster_status()')).toBe('1|2|2');
    expect(login(first, 'disable')).toContain('pg_hba.conf rejects connection');
  });

  it('serve no application after a start, until they hear from a leader (R32)', async () => {
    expect(login(second, 'require')).toBe('served\n');
    docker(['kill', first.hostname, second.hostname]);
    docker(['start', second.hostname]);
    await answers(second, 'SELECT pg_is_in_recovery()', 't');
    expect(login(second, 'require')).toContain('no leader has confirmed since the start');
    docker(['start', first.hostname]);
    await eventually(
      'a login',
      () => login(second, 'require'),
      (said) => said === 'served\n',
      deadline,
    );
  });
});
