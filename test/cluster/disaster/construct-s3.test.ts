import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { OwnApp } from '../../support/own-app.js';
import { S3Store } from '../../support/s3-store.js';
import { docker, run } from '../../support/shell.js';
import { askInside, credentialsUrl, declare } from './construct.js';
import { archivesIn, count, create, fill, Site } from './site.js';

const key = await generateIdentity();

let app: OwnApp;
let store: S3Store;
let site: Site;
let props: object;
let url: string;

beforeAll(async () => {
  store = await S3Store.open();
  app = await OwnApp.open();
  const env = { ...app.env, ...store.env, ...store.keys, PGRAFT_AGE_KEY: key };
  site = new Site(app.directory, app.prefix, async (script) =>
    store.during(app.prefix, async () => run('bash', ['-c', script], { cwd: app.directory, env })),
  );
  const backup = { schedule: 'never', s3: store.settings, recipients: [await identityToRecipient(key)] };
  props = { nodes: 1, backup, ...(await app.clusterPorts()) };
  declare(app, props, { restores: false });
  Object.assign(app.env, store.env, store.keys);
  await store.during(app.prefix, async () => app.mustDeploy());
  url = await credentialsUrl(app);
  await askInside(app, url, create);
  await docker('exec', `${app.prefix}-primary`, 'pgraft-node', 'backup');
  await askInside(app, url, fill(1, 300));
  await site.archive();
});
afterAll(async () => {
  await store.close();
  await site.close();
  await app.close();
});

it('comes back on an empty machine with a private key, and an application with its old URL reads all rows', async () => {
  await store.leave(app.prefix);
  await site.loseMachine('cdktf.out', 'terraform.platform.tfstate');
  declare(app, props, { restores: true });
  const deployed = await site.type('A construct');
  expect(deployed.status, deployed.output).toBe(0);
  expect(await askInside(app, url, count)).toBe('300');
  expect(await credentialsUrl(app)).toBe(url);
  expect(readdirSync(store.bucket).filter((name) => /\.(age|json)$/.test(name))).toHaveLength(4);
  const state = readFileSync(join(app.directory, 'terraform.platform.tfstate'), 'utf8');
  expect(`${state}${deployed.output}`).not.toContain(key);
});

it('keeps newer data when restoreFrom stays in the code and the server is recreated', async () => {
  await askInside(app, url, fill(301, 400));
  await docker('rm', '--force', `${app.prefix}-primary`);
  declare(app, { ...props, postgresSettings: { work_mem: '7MB' } }, { restores: true });
  expect((await app.mustDeploy()).output).not.toContain('restores from');
  expect(await askInside(app, url, count)).toBe('400');
});

it('keeps live data, its password and its archives when .pgraft is lost and restoreFrom is in the code', async () => {
  const archives = archivesIn(site.file('backups.json'));
  rmSync(join(app.directory, '.pgraft', app.prefix), { recursive: true });
  declare(app, { ...props, postgresSettings: { work_mem: '8MB' } }, { restores: true });
  expect((await app.mustDeploy()).output).not.toContain('restores from');
  expect(await askInside(app, url, count)).toBe('400');
  expect(archivesIn(site.file('backups.json'))).toEqual(archives);
});

it('refuses the command, which would make a cluster that the stack does not know', async () => {
  const refused = await app.command(['restore', '--to', 'latest', '--as', app.prefix]);
  expect(refused.status).toBe(1);
  expect(refused.stderr).toContain('give the construct restoreFrom');
});
