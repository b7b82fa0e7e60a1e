/** Backups with recipients: every step after a loss has only the code, the store and a private key. */
import { copyFileSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker } from '../support/shell.js';
import { archivesIn, ask, blockOf, checksumsIn, count, create, filesIn, fill, Site } from './disaster/site.js';

const [kept, removed] = [await generateIdentity(), await generateIdentity()];
const context = async (...keys: string[]) => ({
  nodes: 1,
  preloadLibraries: ['pg_stat_statements', 'auto_explain'],
  backup: {
    schedule: 'never',
    ...(keys.length > 0 && { recipients: await Promise.all(keys.map(async (key) => identityToRecipient(key))) }),
  },
});

let project: ClusterProject;
let site: Site;
let url: string;
/** Oldest first. */
let archives: string[];

const keyFile = () => join(dirname(site.folder), 'age-key.txt');
const withKey = async (key: string, ...args: string[]) =>
  project.run('node', ['scripts/run.mjs', ...args], { env: { PGRAFT_AGE_KEY: key } });
const backUp = async () => docker('exec', project.container('primary'), 'pgraft-node', 'backup');
const remarks = async () => {
  const { status, stdout } = await project.npm('status', '--json');
  expect(status, stdout).toBe(0);
  return (JSON.parse(stdout) as { remarks: string[] }).remarks.join();
};

async function loseAll(): Promise<void> {
  await site.loseDocker();
  for (const path of [join('.pgraft', project.prefix), 'cdktf.out'])
    rmSync(join(project.directory, path), { recursive: true, force: true });
  await site.type('A folder');
}

beforeAll(async () => {
  project = await ClusterProject.open(await context());
  site = new Site(project.directory, project.prefix, async (script) => {
    const giveKey = blockOf('1. Put back the key', 'sh').replace('/media/safe/age-key.txt', keyFile());
    return project.run('bash', ['-c', `${giveKey}${script}`]);
  });
  writeFileSync(keyFile(), `# created: 2026-12-01T09:30:00Z\r\n${kept}\r\n`);
  await site.type('A folder');
  await project.mustStart();
  url = (await project.npm('url', '--driver', 'node-postgres')).stdout;
  await ask(url, create);
  await ask(url, fill(1, 100));
  await backUp();
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await site.close();
  await project.close();
});

it('is healthy with a warning, until the first recipients get the keys of all archives', async () => {
  expect((await project.npm('backup', '--new-archive')).status).toBe(0);
  archives = archivesIn(site.file('backups.json'));
  expect(await remarks()).toContain(`no durable copy`);
  project.configure(await context(kept, removed));
  await project.mustStart();
  expect(archivesIn(site.file('backups.json'))).toEqual(archives);
  const sealed = readdirSync(site.folder).filter((name) => name.endsWith('.age'));
  expect(sealed.map((name) => name.split('.')[0])).toEqual(archives);
  expect(await remarks()).not.toContain('durable');
});

it('begins a new archive when a recipient is removed, who then reads only the earlier ones', async () => {
  project.configure(await context(kept));
  await project.mustStart();
  archives = archivesIn(site.file('backups.json'));
  expect(archives).toHaveLength(3);
  await backUp();
  await ask(url, fill(101, 300));
  await site.archive();
  await loseAll();
  expect((await withKey(removed, 'backups', '--from', archives[0] ?? '')).stdout).toMatch(/^\d{8}-\d{6}F /);
  const refused = await withKey(removed, 'restore', '--to', 'latest', '--as', project.container('copy'));
  expect(refused.stderr).toContain(`the store has a newer archive, ${archives[2] ?? ''}`);
  expect(refused.status).toBe(1);
});

it('is rehearsed by the guide without a write to the store', async () => {
  await loseAll();
  const untouched = checksumsIn(site.folder);
  const rehearsed = await site.type('Rehearse');
  expect(rehearsed.status, rehearsed.output).toBe(0);
  expect(await ask(url, count)).toBe('300');
  expect(checksumsIn(site.folder)).toEqual(untouched);
});

it('comes back with the private key alone, which is in no file, container or output afterwards', async () => {
  await loseAll();
  const restored = await withKey(kept, 'restore', '--to', 'latest', '--as', project.prefix);
  expect(restored.status, restored.output).toBe(0);
  expect(await ask(url, count)).toBe('300');
  expect(await remarks()).not.toContain('durable');
  const primary = project.container('primary');
  const files = ['.pgraft', join('cdktf.out', 'stacks')].map((path) => filesIn(join(project.directory, path)));
  const traces = [
    ...[...files, filesIn(site.folder)].flatMap((some) => Object.values(some)),
    ...[restored.output, await project.logs(), await docker('inspect', primary)],
    await docker('exec', primary, 'sh', '-c', 'find cluster -type f -exec cat {} +'),
  ];
  expect(traces.filter((trace) => trace.includes(kept))).toEqual([]);
});

it('follows the line past that restore', async () => {
  await backUp();
  await ask(url, fill(301, 400));
  await site.archive();
  await loseAll();
  const restored = await site.type('Standalone');
  expect(restored.status, restored.output).toBe(0);
  expect(await ask(url, count)).toBe('400');
});

it('names no fork along that line, and one while another line is in the store', async () => {
  expect((await project.npm('backups')).output).not.toContain('fork');
  const other = `${project.prefix}-20200101-000000`;
  const [first = ''] = archives;
  const record = join(site.folder, `${other}.json`);
  writeFileSync(record, '{"continues":null}');
  // without a record, it would continue the other by name
  writeFileSync(join(site.folder, `${first}.json`), '{"continues":null}');
  const { status, stderr } = await project.npm('backups');
  expect(status, stderr).toBe(0);
  expect(stderr).toContain(`warning: the archives of cluster ${project.prefix} fork`);
  expect(stderr).toContain(`move ${other}* out of the backup store`);
  renameSync(record, join(dirname(site.folder), `${other}.json`));
  expect((await project.npm('backups')).output).not.toContain('fork');
});

it('refuses latest at a fork, with the last commit of each end', async () => {
  const before = Date.now();
  await ask(url, fill(401, 500));
  await site.archive();
  const [source = '', first = '', second = ''] = archivesIn(site.file('backups.json')).slice(-3);
  const recordOf = (name: string) => join(site.folder, `${name}.json`);
  expect(JSON.parse(readFileSync(recordOf(first), 'utf8'))).toEqual({
    continues: { archive: source, after: expect.stringMatching(/^[0-9A-F]{24}$/) as string },
  });
  await loseAll();
  // as if both had been restored from that archive
  copyFileSync(recordOf(first), recordOf(second));
  for (const as of [project.container('copy'), project.prefix]) {
    const { status, stderr } = await withKey(kept, 'restore', '--to', 'latest', '--as', as);
    const lastCommitOf = (name: string) => Date.parse(new RegExp(`${name}: last commit (.*)`).exec(stderr)?.[1] ?? '');
    expect(lastCommitOf(first), stderr).toBeLessThan(before);
    expect(lastCommitOf(second), stderr).toBeGreaterThanOrEqual(before);
    expect(status).toBe(1);
  }
});
