import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProject } from '../../support/cluster-project.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker } from '../../support/shell.js';
import { ask, count, create, fill, Site } from './site.js';

/** Its archives have no passwords. */
const released = '1c339b6';
const minutes = 60_000;

let project: ClusterProject;
let site: Site;
let oldUrl: string;
let superuser: URL;

const url = async () => project.npm('url', '--driver', 'node-postgres');
const secrets = () => JSON.parse(readFileSync(site.file('secrets.json'), 'utf8')) as Record<string, string>;

beforeAll(async () => {
  project = await ClusterProject.open({ nodes: 1, backup: { schedule: 'never' } });
  site = new Site(project.directory, project.prefix, async (script) => project.run('bash', ['-c', script]));
  await project.checkOut(released);
  await project.useEmbeddedProvider();
  await site.type('A folder');
  await project.mustStart({}, { deadline: 10 * minutes });
  oldUrl = (await url()).stdout;
  superuser = Object.assign(new URL(oldUrl), { username: 'postgres', password: secrets()['superuser_password'] });
  await ask(oldUrl, create);
  await docker('exec', project.container('primary'), 'pgraft-node', 'backup');
  await ask(oldUrl, fill(1, 300));
  await site.archive();
  site.copyKeys();
}, 12 * minutes);
showLogsOfFailed(() => project);
afterAll(async () => {
  await site.close();
  await project.close();
});

it(`comes back from an archive and a backups.json of ${released}, whose passwords stay valid`, async () => {
  await site.loseMachine('cdktf.out');
  project.checkOutThis();
  const restored = await site.type('1. Put back the key', 'A folder', 'Standalone');
  expect(restored.status, restored.output).toBe(0);
  expect(restored.output).toContain('the archive does not have the password of role app');
  expect(await ask(oldUrl, count)).toBe('300');
  expect(await ask(superuser.href, count)).toBe('300');
});

it('has a URL without a password, and says why, until the password is put into secrets.json', async () => {
  const { status, stdout, stderr } = await url();
  expect({ status, stdout }).toEqual({ status: 0, stdout: oldUrl.replace(/app:[^@]+@/, 'app@') });
  expect(stderr).toMatch(/the password of role app is not known here.* It is still valid/);
  const application_password = new URL(oldUrl).password;
  writeFileSync(site.file('secrets.json'), JSON.stringify({ ...secrets(), application_password }));
  expect(await url()).toMatchObject({ stdout: oldUrl, stderr: '' });
});
