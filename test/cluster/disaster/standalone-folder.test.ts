import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Secrets } from '../../../scripts/state/secrets.js';
import { ClusterProject } from '../../support/cluster-project.js';
import { holdersOf } from '../../support/docker-objects.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker, dockerLines } from '../../support/shell.js';
import { archivesIn, ask, checksumsIn, count, create, filesIn, fill, Site } from './site.js';

const context = { nodes: 2, backup: { schedule: 'never' }, protectData: true, postgresSettings: { work_mem: '7MB' } };
const rotated = "n3w pa'ss/wörd";

let project: ClusterProject;
let site: Site;
let [firstUrl, secondUrl, beforeRotation, origin] = ['', '', '', ''];
let untouched: string[];

const url = async () => project.npm('url', '--driver', 'node-postgres');
const noPasswordWarning: unknown = expect.not.stringContaining('password');
const servers = async () => dockerLines('ps', '--quiet', '--filter', `label=pgraft.cluster=${project.prefix}`);

beforeAll(async () => {
  project = await ClusterProject.open(context);
  site = new Site(project.directory, project.prefix, async (script) => project.run('bash', ['-c', script]));
  await site.type('A folder');
  await project.mustStart();
  firstUrl = (await url()).stdout;
  await ask(firstUrl, create);
  await docker(
    'exec',
    project.container('primary'),
    'psql',
    '-U',
    'postgres',
    '-c',
    "alter system set log_statement = 'ddl'",
  );
  await docker('exec', project.container('primary'), 'pgraft-node', 'backup');
  const backedUp = Date.now();
  await ask(firstUrl, fill(1, 100));
  await eventually("the second after the backup's end", Date.now, (now) => now > backedUp + 1_000, 10_000);
  beforeRotation = await ask(firstUrl, 'select clock_timestamp()::text');
  await ask(firstUrl, `alter role app password $$${rotated}$$`);
  const secrets = JSON.parse(readFileSync(site.file('secrets.json'), 'utf8')) as object;
  writeFileSync(site.file('secrets.json'), JSON.stringify({ ...secrets, application_password: rotated }));
  await project.npm('backup');
  secondUrl = (await url()).stdout;
  await ask(secondUrl, fill(101, 300));
  await site.archive();
  site.copyKeys();
  origin = archivesIn(site.keys)[0] ?? '';
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await site.close();
  await project.close();
});

it('has no password in the store as plain text', () => {
  const stored = Object.entries(filesIn(site.folder)).filter(([path]) => path.includes('/password-'));
  expect(stored).toHaveLength(3);
  for (const password of [rotated, new URL(firstUrl).password])
    expect(stored.filter(([, content]) => content.includes(password))).toEqual([]);
});

it('overwrites neither a running cluster, nor the protected volumes of one without servers', async () => {
  const refusal = { status: 1, stderr: expect.stringContaining('which is never overwritten') as string };
  expect(await site.type('Standalone')).toMatchObject(refusal);
  expect(await ask(secondUrl, count)).toBe('300');
  await docker('rm', '--force', ...(await servers()));
  await docker('rm', '--force', ...(await holdersOf(project.prefix)).filter((name) => name.includes('-primary-')));
  await docker('volume', 'rm', project.container('primary-data'));
  const refused = await site.type('Standalone');
  expect(refused).toMatchObject(refusal);
  expect(refused.stderr).toContain(project.container('replica1-data'));
});

it('does not begin empty on an empty machine, as the review says, also when npm start is repeated', async () => {
  await site.loseMachine('cdktf.out');
  untouched = checksumsIn(join(site.folder, origin));
  await site.type('A folder');
  // a destroyed copy, whose name begins alike and whose archive is later
  const ofCopy = join(site.folder, `${project.prefix}-copy-29990101-000000`);
  mkdirSync(join(ofCopy, 'archive'), { recursive: true });
  writeFileSync(`${ofCopy}.ended`, 'destroyed\n');
  const refusal = new RegExp(`has its archive ${origin}\\. .*--as ${project.prefix}\\. .*npm start -- --begin-empty`);
  expect((await project.npm('plan')).stdout.replaceAll(/\s+/g, ' ')).toMatch(refusal);
  for (const refused of [await project.start(), await project.start()]) {
    expect(refused.status, refused.output).toBe(1);
    expect(refused.stderr).toMatch(refusal);
    expect(refused.stderr).not.toContain('resumes from there');
  }
  expect(await project.objects()).toEqual([]);
});

it('comes back there, and an application with its old URL reads all rows', async () => {
  const restored = await site.type('1. Put back the key', 'Standalone');
  expect(restored.status, restored.output).toBe(0);
  expect(restored.output).not.toContain('warning');
  expect(await ask(secondUrl, count)).toBe('300');
  expect(await ask(secondUrl, 'show work_mem')).toBe('7MB');
  expect(await url()).toMatchObject({ stdout: secondUrl, stderr: noPasswordWarning });
  expect(await holdersOf(project.prefix)).toHaveLength(3);
  const { replication_password } = JSON.parse(readFileSync(site.file('secrets.json'), 'utf8')) as Secrets;
  expect((await project.run('docker', ['logs', project.container('primary')])).output).not.toContain(
    replication_password,
  );
});

it('is left as it is by the next npm start', async () => {
  const before = await servers();
  await project.mustStart();
  expect(readFileSync(site.file('cdktf.log'), 'utf8')).toContain('No changes.');
  expect(await servers()).toEqual(before);
});

it('backs up to a new archive in the same folder, and leaves the old one as it was', async () => {
  await ask(secondUrl, fill(301, 400));
  expect((await project.npm('backup')).status).toBe(0);
  const [, next = ''] = archivesIn(site.file('backups.json'));
  expect(checksumsIn(join(site.folder, next)).join()).toContain('backup.manifest');
  expect(checksumsIn(join(site.folder, origin))).toEqual(untouched);
});

it('takes no older data for the latest because backups.json is outdated', async () => {
  await site.loseDocker();
  const refused = await site.type('1. Put back the key', 'A folder', 'Standalone');
  expect(refused.status).toBe(1);
  expect(refused.stderr).toContain('the store has a newer archive');
  expect(await project.objects()).toEqual([]);
});

it('creates no empty cluster when npm start follows that failed restore', async () => {
  const started = await project.start();
  expect(started.status).toBe(1);
  expect(started.output).toContain('the store has a newer archive');
  expect(await servers()).toEqual([]);
});

it('can be run again, and has the password of the restored moment, also where state and secrets have outlived the volumes', async () => {
  const restored = await project.npm('restore', '--to', beforeRotation, '--from', origin, '--as', project.prefix);
  expect(restored.status, restored.output).toBe(0);
  expect(await ask(firstUrl, count)).toBe('100');
  expect(await url()).toMatchObject({ stdout: firstUrl, stderr: noPasswordWarning });
  expect(checksumsIn(join(site.folder, origin))).toEqual(untouched);
});

it('is created again after a destroy of its stopped servers, which marks only the archive in use', async () => {
  project.configure({ nodes: 1, backup: context.backup });
  // this ends protectData more quickly than a deploy
  await docker('rm', '--force', ...(await holdersOf(project.prefix)));
  await docker('stop', ...(await servers()));
  const inUse = archivesIn(site.file('backups.json')).at(-1) ?? '';
  const destroyed = await project.npm('destroy', '--yes');
  expect(destroyed.status, destroyed.output).toBe(0);
  expect(readFileSync(join(site.folder, `${inUse}.ended`), 'utf8')).toBe('destroyed\n');
  expect(existsSync(join(site.folder, `${origin}.ended`))).toBe(false);
  await project.mustStart();
});

it('begins empty only with the flag after a destroy that has found its data lost', async () => {
  await site.loseDocker();
  await site.type('A folder');
  const destroyed = await project.npm('destroy', '--yes');
  expect(destroyed.status, destroyed.output).toBe(0);
  expect(destroyed.output).toMatch(/no backups are marked as destroyed.*npm start -- --begin-empty/);
  expect((await project.start()).stderr).toContain('must not begin empty');
  const started = await project.run('node', ['scripts/run.mjs', 'start', '--begin-empty']);
  expect(started.status, started.output).toBe(0);
  expect(await project.sqlAtPrimary("select to_regclass('orders') is null", 'app')).toBe('t');
});
