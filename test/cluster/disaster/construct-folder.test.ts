import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { OwnApp } from '../../support/own-app.js';
import { docker, run } from '../../support/shell.js';
import { askInside, credentialsUrl, declare } from './construct.js';
import { archivesIn, checksumsIn, count, create, fill, Site } from './site.js';

let app: OwnApp;
let site: Site;
let props: object;
let [url, origin] = ['', ''];

beforeAll(async () => {
  app = await OwnApp.open();
  site = new Site(app.directory, app.prefix, async (script) =>
    run('bash', ['-c', script], { cwd: app.directory, env: app.env }),
  );
  props = { nodes: 1, backup: { schedule: 'never' }, ...(await app.clusterPorts()) };
  await site.type('A folder');
  declare(app, props, { restores: false });
  await app.mustDeploy();
  url = await credentialsUrl(app);
  await askInside(app, url, create);
  await docker('exec', `${app.prefix}-primary`, 'pgraft-node', 'backup');
  site.copyKeys();
  origin = join(site.folder, archivesIn(site.keys)[0] ?? '');
});
afterAll(async () => {
  await site.close();
  await app.close();
});

it('stores a password that was changed on the server, without any command', async () => {
  const stored = () => readdirSync(origin).filter((name) => /^password-[\w-]+$/.test(name)).length;
  expect(stored()).toBe(2);
  await askInside(app, url, `${fill(1, 300)}; alter role app password 'rotated'`);
  await docker('exec', `${app.prefix}-primary`, 'sh', '-c', 'echo rotated >cluster/application.password');
  url = url.replace(/app:[^@]+@/, 'app:rotated@');
  await site.archive();
  await eventually('the new password in the archive', stored, (files) => files === 3, 120_000);
});

it('has a review that says that restoreFrom does nothing while there is data', async () => {
  declare(app, props, { restores: true });
  const { stdout } = await app.review();
  expect(stdout).toContain('**Safe**');
  expect(stdout).toContain('restoreFrom does nothing, because the cluster has data.');
  await app.mustDeploy();
  expect(await askInside(app, url, count)).toBe('300');
});

it('comes back on an empty machine whose state has survived, where only plain cdktf trusts a restoreFrom that stayed', async () => {
  const identity = async () =>
    docker('exec', `${app.prefix}-primary`, 'grep', '-o', '"id":.*', 'cluster/records/identity.json');
  const id = await identity();
  await site.loseMachine();
  const untouched = checksumsIn(origin);
  expect((await app.review()).stdout).toContain('The deploy refuses: the backups of cluster');
  await site.type('1. Put back the key', 'A folder');
  const { stdout } = await app.command(['plan', '--from', 'plan.json']);
  expect(stdout).toContain(`**Dangerous**: restores cluster ${app.prefix} with 1 server from archive ${app.prefix}-`);
  expect(stdout).toContain('restoreFrom is left from an earlier deploy');
  const stopped = await site.type('A construct');
  expect(stopped.status, stopped.output).toBe(3);
  expect(await app.servers()).toEqual({});
  const deployed = await run('npx', ['cdktf', 'deploy', '--auto-approve'], { cwd: app.directory, env: app.env });
  expect(deployed.status, deployed.output).toBe(0);
  expect(await askInside(app, url, count)).toBe('300');
  expect(await credentialsUrl(app)).toBe(url);
  expect(await identity()).toBe(id);
  expect(checksumsIn(origin)).toEqual(untouched);
  expect((await app.plan()).stdout).toContain('No changes.');
});
