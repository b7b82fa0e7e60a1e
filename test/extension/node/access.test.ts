/** Access rules on one real server. Its own two addresses are those of clients, and another container's is a pooler's. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AccessPolicy } from '../../../cluster/access.js';
import { escapeIdentifier } from '../../../scripts/access/sql.js';
import { clientAuthority, clientIdentity } from '../../../scripts/catalog/client-certificate.js';
import { serverText } from '../../../scripts/operations/access/send.js';
import type { PoolerOrigin } from '../../../scripts/operations/access/server-rules.js';
import { oddNames } from '../../support/declared-roles.js';
import { eventually } from '../../support/eventually.js';
import { serverCertificate, tlsLines } from '../../support/server-certificate.js';
import { addressFormat } from '../../support/shell.js';
import { docker, NodeContainer, secrets, setUp, tearDown } from './node-container.js';

const server = new NodeContainer('primary', 1);
const replica = new NodeContainer('replica1', 2);
const stored = '/var/lib/postgresql/cluster/access';
const loopback = '127.0.0.1';
const tricky = [...oddNames, 'all', '+app', '@users', '/.*', 'a,b', 'one\ntwo', 'app\n', '# x', 'ends\\', 'sameuser'];
let own: string;
let network: string;

const textOf = (policy: AccessPolicy, poolers?: PoolerOrigin) => serverText({ revision: 1, policy }, poolers);
const send = (text: string, to = server) => to.exec(['pgraft-node', 'access', 'set'], text);

/** For each role whether it gets in. A client that connects to one of the container's addresses has that address. */
function getIn(roles: readonly string[], host: string, { at = server, password = 'pw', more = '' } = {}): boolean[] {
  const script = `for role; do PGUSER="$role" psql -XAtw "dbname=postgres ${more}" -c 'SHOW port' 2>&1 | tr '\\n' ' '; echo; done`;
  const said = at.exec(['env', `PGHOST=${host}`, `PGPASSWORD=${password}`, 'bash', '-c', script, 'bash', ...roles]);
  const lines = said.trimEnd().split('\n');
  for (const line of lines) expect(line).toMatch(/^5432|pg_hba.conf rejects/);
  return lines.map((line) => line.startsWith('5432'));
}

beforeAll(async () => {
  setUp();
  server.create();
  await server.reaches({ phase: 'waiting' });
  server.configure({ initial_cluster: server.member, formation_token: 'token' });
  server.exec(['pgraft-node', 'initialize']);
  const writable = () => server.sql('select writable from pgraft_get_cluster_status()');
  await eventually('a primary', writable, (answer) => answer === 't', 60_000);
  const roles = [...tricky, 'web', 'ops'].map((name) => `create role ${escapeIdentifier(name)} login password 'pw'`);
  server.sql([...roles, "create role cdc login replication password 'pw'", "alter role app password 'pw'"].join(';'));
  own = server.inspect(addressFormat);
  network = server.inspect('{{.HostConfig.NetworkMode}}');
});
afterAll(() => {
  server.dispose();
  replica.dispose();
  tearDown();
});

describe('a rule', () => {
  it('holds for the role of exactly that name, whatever the name', () => {
    send(textOf({ roles: tricky.map((name) => ({ name, allowFrom: [`${loopback}/32`] })) }));
    expect(getIn(tricky, loopback)).toEqual(tricky.map(() => true));
    expect(getIn([...tricky, 'app', 'web'], own)).toEqual([...tricky.map(() => false), true, true]);
  });

  it('of a role replaces the default, also for both kinds of replication', () => {
    send(textOf({ allowFrom: [`${own}/32`], roles: [{ name: 'cdc', allowFrom: ['127.0.0.0/8'] }] }));
    expect([getIn(['web', 'cdc'], own), getIn(['web', 'cdc'], loopback)]).toEqual([
      [true, false],
      [false, true],
    ]);
    for (const more of ['replication=true', 'replication=database'])
      expect([own, loopback].flatMap((host) => getIn(['cdc'], host, { more }))).toEqual([false, true]);
  });

  it("never locks out the cluster's own roles", () => {
    send(textOf({ allowFrom: ['192.0.2.0/24'], roles: [] }));
    expect(getIn(['app'], own)).toEqual([false]);
    expect(getIn(['postgres'], own, { password: secrets.superuser_password })).toEqual([true]);
    const replication = { password: secrets.replication_password, more: 'replication=true' };
    expect(getIn(['pgraft_replication'], own, replication)).toEqual([true]);
  });
});

describe("a pooler's address", () => {
  const pooler = new NodeContainer('rw', 3);
  let ranges: string[];
  beforeAll(() => {
    pooler.create();
    ranges = [`${pooler.inspect(addressFormat)}/32`];
  });
  afterAll(() => {
    pooler.dispose();
  });
  const policy = () => ({ allowFrom: ['192.0.2.0/24'], roles: [{ name: 'ops', allowFrom: ranges }] });
  const named = (container: string, of = network) => ({
    ranges,
    names: { network: of, containers: [container] },
  });

  it('opens nothing by being in a list, and serves the roles with the default without', () => {
    for (const poolers of [named(pooler.hostname), { ranges }]) {
      send(textOf(policy(), poolers));
      expect(getIn(['web', 'ops'], own, { at: pooler })).toEqual([true, false]);
    }
  });

  it('is an ordinary one when another container has it', () => {
    send(textOf(policy(), named('another')));
    expect(getIn(['web', 'ops'], own, { at: pooler })).toEqual([false, true]);
  });

  it('admits nobody when Docker does not name its container', () => {
    send(textOf(policy(), named('another', 'elsewhere')));
    expect(getIn(['web', 'ops'], own, { at: pooler })).toEqual([false, false]);
  });
});

describe('a server', () => {
  const onlyLoopback = textOf({ allowFrom: [`${loopback}/32`], roles: [] });

  it.each([
    ['trust', 'hba=host all,replication all all trust\nend\n', 'is no access rule'],
    ['a part', onlyLoopback.slice(0, -4), 'are not whole'],
    ['a range that PostgreSQL cannot read', 'hba=host all,replication all 10.0.0.0/99 reject\nend\n', 'invalid CIDR'],
    ['text for a CA', 'client_authority=dGV4dA==\nend\n', 'client_authority cannot be read'],
  ])('refuses %s, and keeps its rules', (_, text, cause) => {
    send(onlyLoopback);
    expect(() => send(text)).toThrow(cause);
    server.sql('select pg_reload_conf()');
    expect(server.exec(['pgraft-node', 'access', 'show'])).toBe(onlyLoopback);
    expect(server.sql('select count(*) from pg_hba_file_rules where error is not null')).toBe('0');
    expect([own, loopback].flatMap((host) => getIn(['web'], host))).toEqual([false, true]);
  });

  it('that is cloned has the rules without being sent them', async () => {
    send(onlyLoopback);
    replica.create();
    await replica.reaches({ phase: 'waiting' });
    replica.configure({ initial_cluster: `${server.member},${replica.member}`, formation_token: 'token' });
    replica.exec(['pgraft-node', 'clone', server.hostname, '5432']);
    await replica.reaches({ phase: 'running' }, 90_000);
    expect([replica.hostname, loopback].flatMap((host) => getIn(['web'], host, { at: replica }))).toEqual([
      false,
      true,
    ]);
    replica.dispose();
  });

  it('admits no client while its rules are damaged, and does once they are sent again', async () => {
    send(onlyLoopback);
    server.exec(['sed', '-i', 's|127.0.0.1/32 |0.0.0.0/0 |', stored]);
    docker(['restart', server.hostname]);
    await server.reaches({ phase: 'running' });
    expect([server.hostname, loopback].flatMap((host) => getIn(['web'], host))).toEqual([false, false]);
    expect(server.exec(['pgraft-node', 'access', 'show'])).toBe(`closed\n${onlyLoopback}`);
    send(onlyLoopback);
    expect(getIn(['web'], loopback)).toEqual([true]);
  });

  it('that requires TLS admits an allowed client only with it', () => {
    send(onlyLoopback);
    server.exec(['pgraft-node', 'tls'], tlsLines(serverCertificate(), 'require', 'require'));
    const modes = ['sslmode=disable', 'sslmode=require'];
    expect(modes.flatMap((more) => getIn(['web'], loopback, { more }))).toEqual([false, true]);
    const superuser = { password: secrets.superuser_password, more: 'sslmode=disable' };
    expect(getIn(['postgres'], loopback, superuser)).toEqual([false]);
  });

  it('takes a CA for the clients, and then no password from a role with a certificate', () => {
    send(textOf({ roles: [{ name: 'ops', clientCertificate: true }], clientAuthority: serverCertificate().authority }));
    expect(getIn(['web'], loopback)).toEqual([true]);
    const login = ['env', 'PGPASSWORD=pw', 'psql', '-Xw', `host=${loopback} user=ops dbname=postgres`, '-c', 'select'];
    expect(server.attempt(login).stderr).toContain('connection requires a valid client certificate');
  });

  it("takes none while ALTER SYSTEM names another CA, whose certificates would count in place of the cluster's", () => {
    const text = textOf({ roles: [], clientAuthority: serverCertificate().authority });
    server.sql("alter system set ssl_ca_file = '/etc/ssl/certs/ca-certificates.crt'");
    expect(() => send(text)).toThrow('ALTER SYSTEM RESET ssl_ca_file');
    server.sql('alter system reset ssl_ca_file');
    send(text);
  });
});

describe('a client certificate', () => {
  const certified = ['cdc', oddNames[1] ?? '', '店🛒', 'one\ntwo'];
  const roles = certified.map((name) => ({ name, clientCertificate: true as const }));
  const trusting = async (all: readonly string[]) => {
    const authorities = await Promise.all(all.map(async (secret) => clientAuthority(secret, secret)));
    return textOf({ roles, clientAuthority: authorities.join('') });
  };

  /** Whether `role` gets in with the certificate that `holder` has from `secret`. */
  async function getsIn(role: string, secret: string, { holder = role, more = '' } = {}): Promise<boolean> {
    const { key, certificate } = await clientIdentity(holder, secret);
    server.exec(['sh', '-c', 'umask 077; cat >/tmp/client.pem'], `${key}${certificate}`);
    const options = `host=${loopback} dbname=postgres sslcert=/tmp/client.pem sslkey=/tmp/client.pem ${more}`;
    const login = ['env', `PGUSER=${role}`, 'PGPASSWORD=pw', 'psql', '-XAtw', options, '-c', 'SHOW port'];
    return server.attempt(login).stdout.startsWith('5432');
  }

  beforeAll(() => {
    server.exec(['pgraft-node', 'tls'], tlsLines(serverCertificate(), 'require', 'allow'));
  });

  it('admits its own role alone, whatever the name, also to replicate', async () => {
    send(await trusting(certified));
    for (const role of certified) expect(await getsIn(role, role), role).toBe(true);
    expect(await getsIn('cdc', 'cdc', { more: 'replication=true' })).toBe(true);
    expect(await getsIn('cdc', '店🛒', { holder: '店🛒' })).toBe(false);
  });

  it('is refused once its CA is replaced, and is not asked for when there is none', async () => {
    send(await trusting(['former']));
    expect(await getsIn('cdc', 'former')).toBe(true);
    send(await trusting(['next']));
    expect([await getsIn('cdc', 'former'), await getsIn('cdc', 'next')]).toEqual([false, true]);
    const withPassword = async () => getsIn('web', 'unrelated', { more: 'sslmode=require' });
    expect(await withPassword()).toBe(false);
    expect(await getsIn('web', 'unrelated', { more: 'sslmode=require sslcertmode=disable' })).toBe(true);
    send(textOf({ roles: [] }));
    expect(await withPassword()).toBe(true);
  });
});
