import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ClusterProject } from '../../support/cluster-project.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { ask, count, create, filesIn, fill, Site } from './site.js';

let project: ClusterProject;
let site: Site;

beforeAll(async () => {
  project = await ClusterProject.open({ nodes: 1, backup: { schedule: 'never' }, tls: true, requireTls: true });
  site = new Site(project.directory, project.prefix, async (script) => project.run('bash', ['-c', script]));
  await site.type('A folder');
  await project.mustStart();
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await site.close();
  await project.close();
});

it('a restored cluster has the CA of the lost one, which the store keeps encrypted', async () => {
  const url = (await project.npm('url', '--driver', 'node-postgres')).stdout;
  const authority = readFileSync(site.file('ca.crt'), 'utf8');
  await ask(url, create);
  await ask(url, fill(1, 100));
  expect((await project.npm('backup')).status).toBe(0);
  await site.archive();
  site.copyKeys();
  expect(Object.values(filesIn(site.folder)).filter((content) => content.includes('tls-authority'))).toEqual([]);
  await site.loseMachine();

  const restored = await site.type('1. Put back the key', 'A folder', 'Standalone');

  expect(restored.status, restored.output).toBe(0);
  expect(readFileSync(site.file('ca.crt'), 'utf8')).toBe(authority);
  expect(await ask(url, count)).toBe('100');
});
