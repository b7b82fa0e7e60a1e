/** Declared roles in a user's own stack, with TLS, poolers and backups, from the first deploy to a disaster recovery. */
import { readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { roleVolume } from '../../cluster/role-credentials.js';
import { example, expectRightsOfExample, oddNames, outcomeOf, type Ask } from '../support/declared-roles.js';
import { eventually } from '../support/eventually.js';
import { ensureImage } from '../support/image.js';
import { OwnApp } from '../support/own-app.js';
import { docker, dockerLines, run } from '../support/shell.js';
import { Site } from './disaster/site.js';

const odd = oddNames.slice(1, 5);
const logins = [
  { role: 'shop', database: 'shop' },
  { role: 'analyst', database: 'shop' },
  ...odd.slice(0, 3).map((name) => ({ role: name, database: name })),
];

let app: OwnApp;
let site: Site;
let props: object;
let firstOutput = '';
/** At the session address, by role. */
const urls = new Map<string, string>();

function declare(moreRoles: object = {}): void {
  const named = (value: (name: string) => object) => Object.fromEntries(odd.map((name) => [name, value(name)]));
  const roles = { ...example.roles, ...named(() => ({})), ...moreRoles };
  const databases = { ...example.databases, ...named((owner) => ({ owner })) };
  // an object literal would take __proto__ for its prototype
  app.write(`const db = new PgraftCluster(stack, '${app.prefix}', JSON.parse(${JSON.stringify(JSON.stringify({ ...props, roles, databases }))}));
    for (const { role, database } of ${JSON.stringify(logins)}) db.credentialsFor(role, database);`);
}

async function url(role: string, ...options: string[]): Promise<string> {
  const { status, stdout, output } = await app.command(['url', '--role', role, ...options]);
  expect(status, output).toBe(0);
  return stdout.trim();
}

const urlOf = (role: string) => urls.get(role) ?? expect.unreachable();
const passwordIn = (text: string) => new URL(text).password;

const ask: Ask = async (role, database, text) =>
  outcomeOf(Object.assign(new URL(urlOf(role)), { pathname: database }).href, text);

/** Runs `script` in an application's container that has the credentials of `role`. */
async function inContainer(role: string, script: string): Promise<string> {
  const volume = roleVolume(app.prefix, logins.find((login) => login.role === role) ?? expect.unreachable());
  const options = ['--rm', '--network', `${app.prefix}-network`, '--volume', `${volume}:/run/db:ro`];
  return docker('run', ...options, '--entrypoint', 'sh', ensureImage(), '-ec', script);
}

async function expectCredentials(role: string, database: string): Promise<void> {
  const script = `for file in url session_url pooler_url; do psql "$(cat /run/db/$file)" -Atc 'select current_user, current_database()'; done`;
  expect(await inContainer(role, script)).toBe(Array(3).fill(`${role}|${database}`).join('\n'));
}

beforeAll(async () => {
  app = await OwnApp.open();
  site = new Site(app.directory, app.prefix, async (script) =>
    run('bash', ['-c', script], { cwd: app.directory, env: app.env }),
  );
  const port = await app.takePorts();
  props = {
    ...(await app.clusterPorts()),
    tls: true,
    pooler: { port, sessionPort: port + 2 },
    backup: { schedule: 'never' },
    postgresSettings: { log_statement: 'ddl' },
  };
  await site.type('A folder');
  declare();
  firstOutput = (await app.mustDeploy()).output;
  for (const role of ['app', ...Object.keys(example.roles)])
    urls.set(role, await url(role, '--session', ...(role === 'cdc' ? ['--database', 'shop'] : [])));
}, 600_000);
afterAll(async () => {
  await site.close();
  await app.close();
});

it('lets each role do what is declared and no more, also in the pool', async () => {
  await expectRightsOfExample(ask, 'deployed');
  const pooled = await url('analyst', '--pooler');
  expect(await outcomeOf(pooled, 'select name from deployed.t')).toBe('tea');
  const asApp = (await url('app', '--pooler')).replace('/app?', '/shop?');
  expect(await outcomeOf(asApp, 'select 1')).toContain('SASL authentication failed');
});

it('lets only the role with replication open a replication connection', async () => {
  const script = (role: string) =>
    `psql "$(sed 's#//[^@]*@#//${role}:${passwordIn(urlOf(role))}@#' /run/db/url)&replication=database" -Atc IDENTIFY_SYSTEM 2>&1 || true`;
  expect(await inContainer('shop', script('cdc'))).toMatch(/\|shop$/);
  expect(await inContainer('shop', script('shop'))).toContain('permission denied to start WAL sender');
});

it("gives a container one role's credentials and no other's", async () => {
  for (const { role, database } of logins) await expectCredentials(role, database);
  const files = await inContainer('analyst', 'cat /run/db/*');
  const readable = [...urls].filter(([, text]) => files.includes(passwordIn(text)));
  expect(readable.map(([role]) => role)).toEqual(['analyst']);
});

it('prints URLs for odd names, and refuses those that would not work', async () => {
  for (const name of odd) expect(await outcomeOf(await url(name, '--pooler'), 'select current_database()')).toBe(name);
  const refused = await app.command(['url', '--role', 'shop', '--database', '__proto__']);
  expect(refused).toMatchObject({ status: 1, stdout: '' });
  expect(refused.stderr).toContain('role shop may not connect to database __proto__');
});

it('has nothing to do in a second deploy, and no password in the state, the plan or a log', async () => {
  expect((await app.plan()).stdout).toContain('No changes.');
  const logs = await Promise.all(Object.keys(await app.servers()).map(async (name) => run('docker', ['logs', name])));
  const files = ['plan.json', 'terraform.platform.tfstate', 'cdktf.out/stacks/platform/cdk.tf.json'];
  const texts = [
    firstOutput,
    ...logs.map(({ output }) => output),
    ...files.map((file) => readFileSync(join(app.directory, file), 'utf8')),
  ].join();
  expect(texts).toContain('create database "shop"');
  expect([...urls].filter(([, text]) => texts.includes(passwordIn(text)))).toEqual([]);
});

it('adopts a role without replacing a server, and says that it does not know its password', async () => {
  const servers = await app.servers();
  await app.sql("create role old login password 'by-hand'");
  declare({ old: { readOnly: ['shop'] } });
  expect((await app.mustDeploy()).output).toContain('old may read shop');
  expect(await app.servers()).toEqual(servers);
  const { stdout, stderr } = await app.command(['url', '--role', 'old', '--session']);
  expect(stderr).toContain('the password of role old is not known here');
  expect(await outcomeOf(stdout.trim().replace('old@', 'old:by-hand@'), 'table deployed')).toBe('7');
});

it('rotates a password, also in the pool and in the volume, and leaves the others', async () => {
  const former = await url('analyst', '--pooler');
  expect(await outcomeOf(former, 'select 1')).toBe('1');
  for (const role of ['analyst', odd[2] ?? '']) {
    const { status, output } = await app.command(['rotate-password', role]);
    expect(status, output).toBe(0);
  }
  urls.set('analyst', await url('analyst', '--session'));
  expect(await outcomeOf(former, 'select 1')).toContain('SASL authentication failed');
  expect(await inContainer('analyst', 'cat /run/db/password')).toBe(passwordIn(urlOf('analyst')));
  for (const { role, database } of logins) await expectCredentials(role, database);
  expect((await app.command(['rotate-password', 'pgraft_replication'])).stderr).toContain('belongs to the cluster');
});

it('knows the passwords without its own directory', async () => {
  const [directory, aside] = [site.file(''), join(app.directory, 'aside')];
  renameSync(directory, aside);
  try {
    expect(await url('analyst', '--session')).toBe(urlOf('analyst'));
  } finally {
    await run('rm', ['-rf', directory]);
    renameSync(aside, directory);
  }
});

it('keeps rights and passwords through a failover', async () => {
  const primary = `${app.prefix}-${await app.sql('show cluster_name')}`;
  await docker('exec', primary, 'pgraft-node', 'backup');
  await docker('kill', primary);
  await eventually(
    'a new primary',
    async () => ask('app', 'app', 'create table probe (); drop table probe; select 1'),
    (seen) => seen === '1',
    60_000,
  );
  await expectRightsOfExample(ask, 'promoted');
  expect(await url('analyst', '--session')).toBe(urlOf('analyst'));
});

it('keeps them through a disaster recovery', async () => {
  await docker('exec', `${app.prefix}-${await app.sql('show cluster_name')}`, 'pgbackrest', '--stanza=pgraft', 'check');
  site.copyKeys();
  await site.loseMachine();
  await docker(
    'volume',
    'rm',
    ...(await dockerLines('volume', 'ls', '--quiet', '--filter', `name=${app.prefix}-credentials-`)),
  );
  await site.type('1. Put back the key', 'A folder');
  props = { ...props, restoreFrom: { to: 'latest' } };
  declare({ old: { readOnly: ['shop'] } });
  expect((await app.mustDeploy()).output).not.toContain('creates role');
  expect(await ask('analyst', 'shop', 'table promoted')).toBe('7');
  await expectRightsOfExample(ask, 'restored');
  for (const role of ['shop', 'analyst']) expect(await url(role, '--session')).toBe(urlOf(role));
  await expectCredentials('analyst', 'shop');
  expect((await app.plan()).stdout).toContain('No changes.');
}, 600_000);
