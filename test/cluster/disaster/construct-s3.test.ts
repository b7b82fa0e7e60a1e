import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as moved from '../../support/architecture.js';
import { eventually, wide } from '../../support/eventually.js';
import { OwnApp } from '../../support/own-app.js';
import { major } from '../../support/postgres-version.js';
import { S3Store } from '../../support/s3-store.js';
import { docker, run, type Ended } from '../../support/shell.js';
import { guidePolicy, insidePath, path } from './bucket-policy.js';
import { askInside, credentialsUrl, declare } from './construct.js';
import { archivesIn, count, create, fill, Site } from './site.js';

const key = await generateIdentity();

let app: OwnApp;
let store: S3Store;
let site: Site;
let props: object;
let backup: { schedule: string; s3: object; recipients: string[] };
let url: string;
let refusedFirst: Ended;

/** The request that a recovery begins with, which a policy for only `<path>/*` refuses. */
const refusal = `the store refuses access (HeadObject on /backups${path})`;

const besideArchives = (pattern: RegExp) => readdirSync(join(store.bucket, path)).filter((name) => pattern.test(name));

/** Terraform and the status wrap long lines. */
const oneLine = ({ output }: Ended) => output.replaceAll(/[\s│]+/g, ' ');

beforeAll(async () => {
  store = await S3Store.open({ proxied: true });
  app = await OwnApp.open();
  const env = { ...app.env, ...store.env, ...store.keys, PGRAFT_AGE_KEY: key };
  site = new Site(app.directory, app.prefix, async (script) =>
    store.during(app.prefix, async () => run('bash', ['-c', script], { cwd: app.directory, env })),
  );
  backup = { schedule: 'never', s3: { ...store.settings, path }, recipients: [await identityToRecipient(key)] };
  props = { nodes: 1, backup, ...(await app.clusterPorts()) };
  declare(app, props, { restores: false });
  Object.assign(app.env, store.env, store.keys);
  store.proxy.set({ policy: insidePath });
  refusedFirst = await store.during(app.prefix, async () => app.deploy());
  // it stays in the code through the loss of the cluster
  props = { ...props, beginEmpty: 'the first day' };
  declare(app, props, { restores: false });
  store.proxy.set({ policy: guidePolicy });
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

it('refuses a first deploy whose keys allow backups, but not the listing that a recovery needs', () => {
  expect(refusedFirst.status).toBe(1);
  expect(oneLine(refusedFirst)).toContain(
    `cannot be listed, and may have some: the backup store cannot be used: ${refusal}`,
  );
});

describe('a cluster whose keys have lost a right that only a recovery needs', () => {
  const status = async () => app.command(['status']);

  beforeAll(() => {
    store.proxy.set({ policy: insidePath });
  });
  afterAll(() => {
    store.proxy.set({ policy: guidePolicy });
  });

  it('fails a rehearsal, which does not call the backup damaged', async () => {
    const rehearsed = await app.command(['backup', '--rehearse']);
    expect(rehearsed.status).toBe(1);
    expect(rehearsed.stderr).toMatch(/but a recovery of the lost cluster would fail/);
    expect(rehearsed.stderr).toContain(refusal);
    expect((await status()).output).not.toContain('Damaged');
  });

  it('is unhealthy', async () => {
    const shown = await eventually('the problem', status, (ended) => oneLine(ended).includes(refusal), wide);
    expect(shown.status).toBe(1);
  });

  it('can still be deployed, and seals its key for a new recipient', async () => {
    const recipients = [...backup.recipients, await identityToRecipient(await generateIdentity())];
    // the changed setting makes the deploy try the store again
    props = { ...props, backup: { ...backup, recipients }, postgresSettings: { work_mem: '6MB' } };
    declare(app, props, { restores: false });
    expect(oneLine(await app.mustDeploy())).toContain(
      `warning: a recovery of this cluster from its backup store would fail: ${refusal}`,
    );
    expect(besideArchives(/\.age$/)).toHaveLength(2);
  });

  it('is healthy again once the right is back', async () => {
    store.proxy.set({ policy: guidePolicy });
    await eventually('a healthy cluster', status, (ended) => ended.status === 0, wide);
  });
});

it("backs up, expires, verifies and rehearses with the guide's policy", async () => {
  store.proxy.forget();
  // too large for one request
  await askInside(app, url, 'create table noise as select gen_random_uuid() from generate_series(1, 500000)');
  for (const option of ['--full', '--verify', '--rehearse']) {
    const { status, output } = await app.command(['backup', option]);
    expect(status, output).toBe(0);
  }
  const keepOne = ['--repo1-retention-full-type=count', '--repo1-retention-full=1'];
  await docker('exec', `${app.prefix}-primary`, 'pgbackrest', '--stanza=pgraft', ...keepOne, 'expire');
  await site.archive();
  const requests = store.proxy.requests();
  expect(requests.filter(({ status }) => status === 403)).toEqual([]);
  expect(requests.map(({ operation }) => operation)).toEqual(
    expect.arrayContaining(['UploadPart', 'DeleteObject', 'DeleteObjects']),
  );
});

it('does not begin empty on an empty machine, but comes back with a private key, and an application with its old URL reads all rows', async () => {
  await askInside(app, url, moved.createWords);
  // the machine had got the data from this architecture, and had all but finished its own rebuild
  const progress = `former = '${moved.ownArchitecture}', rebuilt = '${await askInside(app, url, moved.indexFiles)}'`;
  const record = `${moved.recordArchitecture(moved.otherArchitecture)}, ${progress}; ${moved.refuseLateChange}`;
  await docker('exec', `${app.prefix}-primary`, 'psql', '-c', record);
  await site.archive();
  await store.leave(app.prefix);
  await site.loseMachine('cdktf.out', 'terraform.platform.tfstate');
  declare(app, props, { restores: false });
  await app.terraform('init', '-input=false');
  const forgotten = await store.during(app.prefix, async () => app.deploy());
  expect(oneLine(forgotten)).toMatch(
    /has used up the value of beginEmpty\. To restore it from its backups, set restoreFrom/,
  );
  expect(await app.servers()).toEqual({});
  declare(app, props, { restores: true });
  const deployed = await site.type('A construct');
  expect(deployed.status, deployed.output).toBe(0);
  expect(await askInside(app, url, count)).toBe('300');
  expect(await credentialsUrl(app)).toBe(url);
  expect(besideArchives(/\.(age|json)$/)).toHaveLength(5);
  expect(store.proxy.requests().filter(({ status }) => status === 403)).toEqual([]);
  const state = readFileSync(join(app.directory, 'terraform.platform.tfstate'), 'utf8');
  expect(`${state}${deployed.output}`).not.toContain(key);
});

it('has rebuilt the indexes that depend on the architecture, because the lost machine had another', async () => {
  expect(await askInside(app, url, moved.rebuiltIndexes)).toBe(moved.movedIndexes(major));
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

it('names the missing right in the first deploy of a standby cluster', async () => {
  const west = `${app.prefix}-west`;
  const standby = { nodes: 1, standbyOf: { cluster: app.prefix, s3: backup.s3 }, ...(await app.clusterPorts()) };
  store.proxy.set({ policy: insidePath });
  app.write(`new PgraftCluster(stack, '${west}', ${JSON.stringify(standby)});`, { stack: 'west' });
  const deployed = await store.during(west, async () => app.deploy());
  expect(deployed.status).toBe(1);
  expect(oneLine(deployed)).toContain(refusal);
});
