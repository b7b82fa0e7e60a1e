/** Every step runs as a job that keeps nothing: without .pgraft/, and without the S3 keys unless it says so. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { OwnApp } from '../support/own-app.js';
import { nextStoreKeys, S3Store } from '../support/s3-store.js';
import { docker } from '../support/shell.js';

let app: OwnApp;
let store: S3Store;
let base: object;
let backup: object;
/** The backups.json of the first deploy. */
let first: string;

const folder = () => join(app.directory, '.pgraft', app.prefix);
const saved = () => readFileSync(join(folder(), 'backups.json'), 'utf8');
const inServer = async (...command: string[]) => docker('exec', `${app.prefix}-primary`, 'pgraft-node', ...command);

function declare(props: object): void {
  app.declare(app.prefix, { ...base, ...props });
}

function checkOut(keys?: Readonly<Record<string, string>>): void {
  rmSync(folder(), { recursive: true, force: true });
  Object.assign(app.env, { PGRAFT_S3_KEY: undefined, PGRAFT_S3_SECRET: undefined }, keys);
}

beforeAll(async () => {
  store = await S3Store.open();
  app = await OwnApp.open();
  base = { nodes: 1, ...(await app.clusterPorts()) };
  backup = { schedule: 'never', s3: store.settings };
  Object.assign(app.env, store.env, store.keys);
  declare({ backup });
  await store.during(app.prefix, async () => app.mustDeploy());
  await inServer('backup');
  first = saved();
});
beforeEach(() => {
  checkOut();
});
afterAll(async () => {
  await store.close();
  await app.close();
});

it('reviews a change of the servers as Safe, and deploys it', async () => {
  declare({ backup, postgresSettings: { work_mem: '7MB' } });
  const reviewed = await app.review();
  expect(reviewed.stdout).toContain('Safe');
  expect(reviewed.stdout).not.toContain('Whether the backup store');
  checkOut();
  await app.mustDeploy();
  expect(await app.sql('show work_mem')).toBe('7MB');
  expect(JSON.parse(saved())).toEqual(JSON.parse(first));
});

it('gives the servers new S3 keys only if the store accepts them', async () => {
  expect((await app.command(['backup', '--new-s3-keys'])).stderr).toContain('needs PGRAFT_S3_KEY and PGRAFT_S3_SECRET');
  checkOut({ ...nextStoreKeys, PGRAFT_S3_SECRET: 'wrong' });
  const refused = await app.command(['backup', '--new-s3-keys']);
  expect(refused.stderr).toMatch(/the servers keep their S3 keys.*refuses access/s);
  expect(refused.status).toBe(1);
  expect(await inServer('secret', 'backup')).toContain(store.keys.PGRAFT_S3_SECRET);
  checkOut(nextStoreKeys);
  const changed = await app.command(['backup', '--new-s3-keys']);
  expect(changed.status, changed.output).toBe(0);
  expect(await inServer('secret', 'backup')).toContain(nextStoreKeys.PGRAFT_S3_SECRET);
});

it('keeps the new archive and the new S3 keys when an old backups.json deploys a stopped server', async () => {
  const begun = await app.command(['backup', '--new-archive']);
  expect(begun.status, begun.output).toBe(0);
  const settings = await inServer('secret', 'backup');
  checkOut();
  mkdirSync(folder());
  writeFileSync(join(folder(), 'backups.json'), first);
  await docker('stop', `${app.prefix}-primary`);
  declare({ backup, postgresSettings: { work_mem: '8MB' } });
  await app.mustDeploy();
  expect(await inServer('secret', 'backup')).toBe(settings);
  expect(settings).toContain(nextStoreKeys.PGRAFT_S3_SECRET);
});

it('reads the first archive after backups were turned off', async () => {
  declare({});
  await app.mustDeploy();
  await expect(inServer('secret', 'backup')).rejects.toThrow('has no backup settings');
  checkOut();
  const [{ name }] = JSON.parse(first) as [{ name: string }];
  const listed = await app.command(['backups', '--from', name]);
  expect(listed.stdout, listed.output).toMatch(/^\d{8}-\d{6}F /);
});

it('saves the keys of all archives before a destroy, also from a stopped server', async () => {
  await docker('stop', `${app.prefix}-primary`);
  await store.leave(app.prefix);
  const destroyed = await app.destroy();
  expect(destroyed.status, destroyed.output).toBe(0);
  const [{ name, encryption }] = JSON.parse(first) as [{ name: string; encryption: string }];
  expect(JSON.parse(saved())).toMatchObject([{ name, encryption, closed: true }, { closed: true }]);
});

it('refuses a disaster recovery that would drop a database again, before it creates a server', async () => {
  declare({ backup, restoreFrom: { to: 'latest' }, dropDatabases: ['shop'] });
  checkOut(nextStoreKeys);
  mkdirSync(folder());
  writeFileSync(join(folder(), 'backups.json'), first);
  const refused = await app.deploy();
  expect(refused.output.replaceAll(/\s+/g, ' ')).toContain('which the restored cluster would drop again');
  expect(refused.status).toBe(1);
  expect(await app.servers()).toEqual({});
});
