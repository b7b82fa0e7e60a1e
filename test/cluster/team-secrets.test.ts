/** Passwords and the Raft key in a user's own stack, with a secrets.json that is current, outdated or missing. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { generateSecrets, readSecrets } from '../../scripts/state/secrets.js';
import { outcomeOf } from '../support/declared-roles.js';
import { emptyVolumeOf, removeObjectsWith } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { ensureImage } from '../support/image.js';
import { OwnApp } from '../support/own-app.js';
import { docker, run } from '../support/shell.js';
import { askInside, credentialsUrl } from './disaster/construct.js';
import { archivesIn, Site } from './disaster/site.js';

const minutes = 60_000;

let app: OwnApp;
let site: Site;
let props: object;
/** secrets.json after the first deploy. */
let outdated: string;
let shopUrl: string;

const file = () => site.file('secrets.json');
const cached = () => readSecrets(file()) ?? expect.unreachable();
const onServer = async (name: string, secret: string) =>
  docker('exec', `${app.prefix}-${name}`, 'pgraft-node', 'secret', secret);
const inVolume = async (script: string) => {
  const mount = ['--volume', `${app.prefix}-credentials:/run/db`, '--workdir', '/run/db'];
  return docker(
    'run',
    '--rm',
    '--network',
    'none',
    '--user',
    'root',
    ...mount,
    '--entrypoint',
    'sh',
    ensureImage(),
    '-c',
    script,
  );
};

function declare(changes: object): void {
  props = { ...props, ...changes };
  app.write(`new PgraftCluster(stack, '${app.prefix}', ${JSON.stringify(props)}).credentials;`);
}

/** @param text @default - the checkout has none */
function checkOut(text?: string): void {
  if (text === undefined) rmSync(file(), { force: true });
  else writeFileSync(file(), text);
}

async function succeeds(...args: string[]): Promise<string> {
  const { status, stdout, stderr, output } = await app.command(args);
  expect(status, output).toBe(0);
  expect(stderr).not.toContain('password');
  return stdout.trim();
}

const url = async (...options: string[]) => succeeds('url', '--session', ...options);

async function expectApplicationLogsIn(): Promise<void> {
  for (const name of ['url', 'pooler_url'])
    expect(await askInside(app, await credentialsUrl(app, name), 'select current_user')).toBe('app');
}

beforeAll(async () => {
  app = await OwnApp.open();
  site = new Site(app.directory, app.prefix, async (script) =>
    run('bash', ['-c', script], { cwd: app.directory, env: app.env }),
  );
  await site.type('A folder');
  const port = await app.takePorts();
  declare({
    ...(await app.clusterPorts()),
    nodes: 1,
    pooler: { port, sessionPort: port + 2 },
    backup: { schedule: 'never' },
    roles: { shop: {} },
    databases: { shop: { owner: 'shop' } },
  });
  await app.mustDeploy();
  outdated = readFileSync(file(), 'utf8');
  shopUrl = await url('--role', 'shop');
}, 10 * minutes);
afterAll(async () => {
  await site.close();
  await app.close();
});

it('rotates the passwords of app and postgres, and the other roles keep theirs', async () => {
  const former = { ...cached(), url: await url() };
  await succeeds('rotate-password', 'app');
  expect(await succeeds('rotate-password', 'postgres')).toContain('superuser_password');
  const asSuperuser = async (password: string) =>
    outcomeOf(Object.assign(new URL(former.url), { username: 'postgres', password }).href, 'select 1');
  expect(await outcomeOf(former.url, 'select 1')).toContain('password authentication failed');
  expect(await asSuperuser(former.superuser_password)).toContain('password authentication failed');
  expect(await asSuperuser(cached().superuser_password)).toBe('1');
  expect(await onServer('primary', 'superuser')).toBe(cached().superuser_password);
  await expectApplicationLogsIn();
  expect(await outcomeOf(shopUrl, 'select 1')).toBe('1');
});

it('prints the same from every checkout, and refreshes an outdated one', async () => {
  await succeeds('rotate-key');
  const [current, applicationUrl] = [cached(), await url()];
  const earlierCluster = JSON.stringify({ ...generateSecrets(), formed: true, members: [1, 2] });
  for (const text of [undefined, earlierCluster, outdated]) {
    checkOut(text);
    expect(await url()).toBe(applicationUrl);
    checkOut(text);
    expect(await url('--role', 'shop')).toBe(shopUrl);
    checkOut(text);
    expect(await succeeds('status')).not.toContain('password');
  }
  expect(cached()).toEqual(current);
});

it('has a rotation that failed half-way finished by the next, and knows the password meanwhile', async () => {
  const former = await url();
  await inVolume('mkdir url.new');
  expect((await app.command(['rotate-password', 'app'])).stderr).toContain('role app has a new password, but');
  checkOut();
  const between = await url();
  expect(between).not.toBe(former);
  expect(await outcomeOf(between, 'select 1')).toBe('1');
  await inVolume('rmdir url.new');
  await succeeds('rotate-password', 'app');
  await expectApplicationLogsIn();
});

it('changes no password that the archive does not take', async () => {
  const former = await url();
  await run('chmod', ['-R', 'a-w', site.folder]);
  const { status, stderr } = await app.command(['rotate-password', 'app']);
  await run('chmod', ['-R', 'u+w', site.folder]);
  expect(stderr).toContain('role app keeps its password: the archive does not take the new one');
  expect(status).toBe(1);
  expect(await outcomeOf(former, 'select 1')).toBe('1');
});

it(
  'writes no password that does not work, and takes one from a file that was changed by hand',
  { timeout: 10 * minutes },
  async () => {
    const before = { ...cached(), url: await credentialsUrl(app) };
    await app.sql("alter role app password 'by-hand'");
    declare({ postgresSettings: { work_mem: '7MB' } });
    const { status, output } = await app.deploy();
    expect(output.replaceAll(/\s+/g, ' ')).toContain('the credentials were not written');
    expect(status).toBe(1);
    expect(await credentialsUrl(app)).toBe(before.url);

    await docker('exec', `${app.prefix}-primary`, 'sh', '-c', 'echo by-hand >cluster/application.password');
    checkOut();
    declare({ postgresSettings: { work_mem: '8MB' } });
    await app.mustDeploy();
    await expectApplicationLogsIn();
    const { superuser_password, replication_password, raft_key } = before;
    expect(cached()).toMatchObject({
      application_password: 'by-hand',
      superuser_password,
      replication_password,
      raft_key,
    });
    expect(await docker('exec', `${app.prefix}-primary`, 'pgraft-node', 'state')).toContain('configured=yes');
  },
);

it(
  "knows the roles' passwords in a copy that keeps them, although the superuser's was rotated since",
  { timeout: 10 * minutes },
  async () => {
    const copy = `${app.prefix}-copy`;
    await succeeds('backup');
    // the copy takes the first free ports from 100 above these
    const ports = {
      PGRAFT_POSTGRES_PORT: String((await app.takePorts()) - 100),
      PGRAFT_RAFT_PORT: String((await app.takePorts()) - 100),
    };
    const env = { ...app.env, ...ports, PGRAFT_NODES: '1', PGRAFT_PREFIX: app.prefix };
    const program = 'node_modules/pgraft-cluster/pgraft_cluster.mjs';
    const restored = await run('node', [program, 'restore', '--to', 'latest', '--as', copy, '--keep-passwords'], {
      cwd: app.directory,
      env,
    });
    expect(restored.status, restored.output).toBe(0);
    const { stdout, output } = await app.command(['url', '--role', 'shop'], copy);
    expect(await outcomeOf(stdout.trim(), 'select current_user'), output).toBe('shop');
    const passwordIn = (text: string) => /shop:([^@]+)@/.exec(text)?.[1];
    expect(passwordIn(stdout)).toBe(passwordIn(shopUrl));
    await removeObjectsWith(`name=${copy}`);
  },
);

it("knows the roles' passwords after a disaster recovery", { timeout: 10 * minutes }, async () => {
  const [applicationUrl, { superuser_password }] = [await url(), cached()];
  await site.archive();
  site.copyKeys();
  await site.loseMachine();
  await site.type('1. Put back the key', 'A folder');
  declare({ restoreFrom: { to: 'latest' } });
  await app.mustDeploy();
  expect(cached()).toMatchObject({ superuser_password });
  checkOut();
  expect(await url()).toBe(applicationUrl);
  expect(await url('--role', 'shop')).toBe(shopUrl);
  await expectApplicationLogsIn();
});

it('gives new servers the secrets in force, from an outdated checkout', { timeout: 10 * minutes }, async () => {
  await succeeds('rotate-key');
  outdated = readFileSync(file(), 'utf8');
  await succeeds('rotate-key');
  await succeeds('rotate-password', 'app');
  const { raft_key, application_password } = cached();
  checkOut(outdated);
  declare({ nodes: 3 });
  await app.mustDeploy();
  expect(await onServer('replica2', 'raft')).toBe(raft_key);
  expect(await onServer('replica2', 'application')).toBe(application_password);
  await expectApplicationLogsIn();
});

it('gives a new password to a server that was away', { timeout: 10 * minutes }, async () => {
  const away = `${app.prefix}-replica2`;
  await docker('stop', away);
  await succeeds('rotate-password', 'app');
  const { application_password } = cached();
  await docker('start', away);
  const health = async () => (await app.command(['status'])).status;
  await eventually('a healthy cluster', health, (status) => status === 0, 2 * minutes);
  checkOut();
  declare({ postgresSettings: { work_mem: '9MB' } });
  await app.mustDeploy();
  expect(await onServer('replica2', 'application')).toBe(application_password);
  await expectApplicationLogsIn();
});

it(
  'recovers from a server that missed a rotation, into an archive with all passwords',
  { timeout: 10 * minutes },
  async () => {
    const name = (server: string) => `${app.prefix}-${server}`;
    const [survivor, ...lost] = [name('replica2'), name('primary'), name('replica1')] as const;
    const { superuser_password: former } = cached();
    await succeeds('rotate-password', 'postgres');
    const applicationUrl = await url();
    await docker('stop', survivor);
    await succeeds('rotate-password', 'app');
    await docker('kill', ...lost);
    for (const container of lost) await emptyVolumeOf(container);
    await docker('start', survivor, ...lost);
    rmSync(site.file(''), { recursive: true });
    const advice = async () => (await app.command(['recover'])).output;
    await eventually('the advice', advice, (text) => /recover (-- )?replica2/.test(text), 2 * minutes);
    expect(await succeeds('recover', 'replica2')).not.toContain('warning');
    expect(await url()).toBe(applicationUrl);
    await expectApplicationLogsIn();
    const list = 'pgraft-node secret backup | pgraft-node list-passwords';
    expect((await docker('exec', survivor, 'sh', '-c', list)).split('\n')).toContain(former);
  },
);

it('saves the keys of the archives in a destroy whose state has no Veto', { timeout: 10 * minutes }, async () => {
  const archives = archivesIn(site.file('backups.json'));
  const { stdout } = await app.inStack(['state', 'list']);
  expect((await app.inStack(['state', 'rm', /^.*veto$/m.exec(stdout)?.[0] ?? ''])).status).toBe(0);
  rmSync(site.file(''), { recursive: true });
  const destroyed = await app.destroy();
  expect(destroyed.status, destroyed.output).toBe(0);
  const saved: unknown = JSON.parse(readFileSync(site.file('backups.json'), 'utf8'));
  expect(saved).toMatchObject(archives.map((name) => ({ name, closed: true })));
});
