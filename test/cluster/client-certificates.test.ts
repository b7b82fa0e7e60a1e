/** Roles that log in by a certificate, in a user's own stack with poolers, from the first deploy to a disaster recovery. */
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { roleVolume, type RoleLogin } from '../../cluster/role-credentials.js';
import { clientIdentity, type ClientIdentity } from '../../scripts/catalog/client-certificate.js';
import { oddNames, outcomeOf } from '../support/declared-roles.js';
import { eventually } from '../support/eventually.js';
import { ensureImage } from '../support/image.js';
import { OwnApp } from '../support/own-app.js';
import { docker, dockerLines, run } from '../support/shell.js';
import { Site } from './disaster/site.js';

const odd = oddNames[1] ?? '';
const logins = {
  root: { role: 'billing', database: 'billing' },
  user: { role: 'billing', database: 'billing', uid: 1234 },
  odd: { role: odd, database: 'app' },
  changing: { role: 'changing', database: 'app' },
};

let app: OwnApp;
let site: Site;
let props: object;
let firstOutput = '';
const ports = { servers: [] as number[], session: 0, pools: [] as number[] };

function declare(changing: object = {}, ops: object = {}): void {
  const certified = { clientCertificate: true };
  const roles = { billing: certified, [odd]: certified, changing, ops: { ...certified, ...ops } };
  const all = { ...props, roles, databases: { billing: { owner: 'billing' } } };
  app.write(`const db = new PgraftCluster(stack, '${app.prefix}', ${JSON.stringify(all)});
    for (const { role, database, uid } of ${JSON.stringify(Object.values(logins))}) db.credentialsFor(role, database, { uid });`);
}

async function url(role: string, ...options: string[]): Promise<string> {
  const database = role === 'billing' ? [] : ['--database', 'app'];
  const { status, stdout, output } = await app.command(['url', '--role', role, ...database, ...options]);
  expect(status, output).toBe(0);
  return stdout.trim();
}

async function identityOf(role: string): Promise<ClientIdentity> {
  const { searchParams } = new URL(await url(role, '--session'));
  const read = (name: string) => readFileSync(searchParams.get(name) ?? '', 'utf8');
  return { certificate: read('sslcert'), key: read('sslkey') };
}

type Proof = Partial<ClientIdentity> & { readonly password?: string; readonly isPlain?: boolean };

/** The addresses at which `role` gets in. */
async function waysIn(role: string, { certificate: cert, key, password = 'none', isPlain }: Proof): Promise<string[]> {
  const ssl = isPlain !== true && { rejectUnauthorized: false, ...(cert !== undefined && { cert, key }) };
  const all = [
    ...ports.servers.map((port) => ['server', port] as const),
    ['session', ports.session] as const,
    ...ports.pools.map((port) => ['pool', port] as const),
  ];
  const login = { host: '127.0.0.1', user: role, database: 'app', password, ssl, connectionTimeoutMillis: 20_000 };
  const outcomes = await Promise.all(all.map(async ([, port]) => outcomeOf({ ...login, port }, 'select user')));
  return all.filter((_, index) => outcomes[index] === role).map(([way]) => way);
}

const byCertificate = ['server', 'server', 'server', 'session'];
const byPassword = [...byCertificate, 'pool', 'pool'];

async function inContainer(login: RoleLogin, user: string, script: string): Promise<string> {
  const volume = `${roleVolume(app.prefix, login)}:/run/db:ro`;
  const options = ['--rm', '--user', user, '--network', `${app.prefix}-network`, '--volume', volume];
  return docker('run', ...options, '--entrypoint', 'sh', ensureImage(), '-ec', script);
}

async function expectCredentials(login: RoleLogin, user = 'root'): Promise<void> {
  const script = `for file in url session_url; do psql "$(cat /run/db/$file)" -Atc 'select user'; done`;
  expect(await inContainer(login, user, script)).toBe(`${login.role}\n${login.role}`);
}

async function openSession(role: string) {
  const client = new pg.Client(await url(role, '--session')).on('error', () => undefined);
  await client.connect();
  return client;
}

beforeAll(async () => {
  app = await OwnApp.open();
  site = new Site(app.directory, app.prefix, async (script) =>
    run('bash', ['-c', script], { cwd: app.directory, env: app.env }),
  );
  const [port, own] = [await app.takePorts(), await app.clusterPorts()];
  Object.assign(ports, {
    servers: [0, 1, 2].map((id) => own.postgresPort + id),
    session: port + 2,
    pools: [port, port + 1],
  });
  props = { ...own, tls: true, pooler: { port, sessionPort: ports.session }, backup: { schedule: 'never' } };
  await site.type('A folder');
  declare();
  firstOutput = (await app.mustDeploy()).output;
}, 600_000);
afterAll(async () => {
  await site.close();
  await app.close();
});

it('lets a client in with its certificate, at the servers and the session address alone', async () => {
  for (const role of ['billing', odd]) expect(await waysIn(role, await identityOf(role))).toEqual(byCertificate);
  expect((await run('psql', [await url('billing'), '-XAtc', 'select user'])).stdout).toBe('billing\n');
  const pooled = await app.command(['url', '--role', 'billing', '--pooler']);
  expect(pooled).toMatchObject({ status: 1, stdout: '' });
  expect(pooled.stderr).toMatch(/client certificate.*--session/);
  expect((await app.command(['url', '--role', 'billing', '--driver', 'prisma'])).stderr).toContain('node-postgres');
});

it("lets nobody in without it: with none, another role's, or one of another CA or of the servers' CA", async () => {
  const { authority, authorityKey } = JSON.parse(readFileSync(site.file('tls.json'), 'utf8')) as Record<string, string>;
  const directory = mkdtempSync(join(app.directory, 'issued-'));
  writeFileSync(join(directory, 'ca'), `${authority}${authorityKey}`);
  const request = 'req -x509 -newkey rsa:2048 -noenc -subj /CN=billing -CA ca -keyout key -out crt';
  expect(await run('openssl', request.split(' '), { cwd: directory })).toMatchObject({ status: 0 });
  const [certificate = '', key = ''] = ['crt', 'key'].map((name) => readFileSync(join(directory, name), 'utf8'));
  const others = [await identityOf(odd), await clientIdentity('billing', 'another'), { certificate, key }];
  for (const proof of [{}, { isPlain: true }, ...others]) expect(await waysIn('billing', proof)).toEqual([]);
});

it('gives the key to the user of a container, and neither a password nor a pool', async () => {
  await expectCredentials(logins.root);
  await expectCredentials(logins.root, '4321:0');
  await expectCredentials(logins.user, '1234:1234');
  await expectCredentials(logins.odd);
  expect((await inContainer(logins.root, 'root', 'ls /run/db')).split('\n')).toEqual([
    'ca.crt',
    'client.crt',
    'client.key',
    'session_url',
    'url',
  ]);
});

it('has nothing to do in a second deploy, and no key in the state, the plan or a log', async () => {
  expect((await app.plan()).stdout).toContain('No changes.');
  const logs = await Promise.all(Object.keys(await app.servers()).map(async (name) => run('docker', ['logs', name])));
  const files = ['plan.json', 'terraform.platform.tfstate'].map((file) =>
    readFileSync(join(app.directory, file), 'utf8'),
  );
  const texts = [firstOutput, ...logs.map(({ output }) => output), ...files].join();
  expect(texts).not.toContain((await identityOf('billing')).key.split('\n')[1]);
  expect(texts).not.toMatch(/certificate\.[\w-]{43}/);
});

it('withdraws a certificate on every server, also if its holder has set a password, and leaves the others', async () => {
  const [former, other, printed] = [
    await identityOf('billing'),
    await identityOf(odd),
    await url('billing', '--session'),
  ];
  const session = await openSession('billing');
  try {
    await session.query("alter role current_user password 'chosen'");
    const { status, output } = await app.command(['rotate-password', 'billing', '--end-sessions']);
    expect(status, output).toBe(0);
    expect(output).toContain('new client certificate');
    await expect(session.query('select')).rejects.toThrow();
  } finally {
    await session.end();
  }
  expect(await waysIn('billing', former)).toEqual([]);
  expect(await outcomeOf(printed, 'select user')).toBe('billing');
  expect(await waysIn(odd, other)).toEqual(byCertificate);
  await expectCredentials(logins.user, '1234:1234');
});

it('withdraws a certificate on every server while a pooler is down', async () => {
  const [former, pooler] = [await identityOf('billing'), `${app.prefix}-ro`];
  await docker('stop', pooler);
  const { status, output } = await app.command(['rotate-password', 'billing']);
  await docker('start', pooler);
  expect([status, output]).toEqual([1, expect.stringContaining(pooler)]);
  expect(await waysIn('billing', former)).toEqual([]);
  expect(await waysIn('billing', await identityOf('billing'))).toEqual(byCertificate);
  expect(await app.command(['start'])).toMatchObject({ status: 0 });
}, 300_000);

it('changes a role from a password to a certificate and back, and neither works again', async () => {
  const passwordOf = async () => ({ password: new URL(await url('changing', '--session')).password });
  const first = await passwordOf();
  expect(await waysIn('changing', first)).toEqual(byPassword);
  const session = await openSession('changing');
  try {
    declare({ clientCertificate: true });
    expect((await app.review()).output).toMatch(/Careful[^]*changing logs in only by a client certificate/);
    await app.mustDeploy();
    await expect(session.query('select')).rejects.toThrow();
  } finally {
    await session.end();
  }
  const identity = await identityOf('changing');
  expect(await waysIn('changing', first)).toEqual([]);
  expect(await waysIn('changing', identity)).toEqual(byCertificate);
  await expectCredentials(logins.changing);

  declare();
  await app.mustDeploy();
  for (const proof of [first, identity]) expect(await waysIn('changing', proof)).toEqual([]);
  expect(await waysIn('changing', await passwordOf())).toEqual(byPassword);
  expect(await inContainer(logins.changing, 'root', 'ls /run/db')).not.toContain('client');
}, 600_000);

it('accepts no password that the role sets for itself, and start gives it a certificate again', async () => {
  const own = await url('billing', '--session');
  expect(await outcomeOf(own, "alter role billing password 'chosen'; select 1")).toBe('1');
  for (const isPlain of [true, false]) expect(await waysIn('billing', { password: 'chosen', isPlain })).toEqual([]);
  const { status, output } = await app.command(['start']);
  expect(status, output).toBe(0);
  await expectCredentials(logins.user, '1234:1234');
}, 300_000);

it('needs the address too, and is withdrawn for good by login: false', async () => {
  const first = await identityOf('ops');
  expect(await waysIn('ops', first)).toEqual(byCertificate);
  for (const ops of [{ allowFrom: ['192.0.2.0/24'] }, { login: false }, {}]) {
    declare({}, ops);
    await app.mustDeploy();
    expect(await waysIn('ops', first), JSON.stringify(ops)).toEqual([]);
  }
  expect(await waysIn('ops', await identityOf('ops'))).toEqual(byCertificate);
}, 900_000);

it("makes the same key in a checkout that has nothing, also after a new superuser's password", async () => {
  const { key } = await identityOf('billing');
  expect(await app.command(['rotate-password', 'postgres'])).toMatchObject({ status: 0 });
  const [directory, aside] = [site.file(''), join(app.directory, 'aside')];
  renameSync(directory, aside);
  try {
    expect((await identityOf('billing')).key).toBe(key);
    expect(await outcomeOf(await url('billing', '--session'), 'select user')).toBe('billing');
  } finally {
    rmSync(directory, { recursive: true, force: true });
    renameSync(aside, directory);
  }
});

it('keeps a certificate valid through a failover and the loss of that volume', async () => {
  const [identity, printed, primary] = [
    await identityOf('billing'),
    await url('billing', '--session'),
    await app.primary(),
  ];
  await docker('exec', primary, 'pgraft-node', 'backup');
  const volume = await docker(
    'inspect',
    '--format',
    '{{range .Mounts}}{{if eq .Destination "/var/lib/postgresql"}}{{.Name}}{{end}}{{end}}',
    primary,
  );
  await docker('rm', '--force', primary);
  await docker('volume', 'rm', volume);
  await eventually(
    'a new primary',
    async () => outcomeOf(printed, 'select pg_is_in_recovery()'),
    (seen) => seen === 'false',
    60_000,
  );
  await app.mustDeploy();
  expect(await waysIn('billing', identity)).toEqual(byCertificate);
}, 600_000);

it('keeps it valid through a disaster recovery, also if it is newer than the backup', async () => {
  const former = await identityOf('billing');
  expect(await app.command(['rotate-password', 'billing'])).toMatchObject({ status: 0 });
  const identity = await identityOf('billing');
  await docker('exec', await app.primary(), 'pgbackrest', '--stanza=pgraft', 'check');
  site.copyKeys();
  await site.loseMachine();
  await docker(
    'volume',
    'rm',
    ...(await dockerLines('volume', 'ls', '--quiet', '--filter', `name=${app.prefix}-credentials-`)),
  );
  await site.type('1. Put back the key', 'A folder');
  props = { ...props, restoreFrom: { to: 'latest' } };
  declare();
  await app.mustDeploy();
  expect(await waysIn('billing', identity)).toEqual(byCertificate);
  for (const proof of [{}, former]) expect(await waysIn('billing', proof)).toEqual([]);
  await expectCredentials(logins.user, '1234:1234');
}, 600_000);
