import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { restoringLabel } from '../../../cluster/topology.js';
import { ClusterProject } from '../../support/cluster-project.js';
import { closely, eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { S3Store } from '../../support/s3-store.js';
import { docker, dockerLines } from '../../support/shell.js';
import { archivesIn, ask, checksumsIn, count, create, fill, Site } from './site.js';

let project: ClusterProject;
let store: S3Store;
let site: Site;
let url: string;
let shell = 0;

const restoring = async () =>
  dockerLines('ps', '--quiet', '--filter', `label=${restoringLabel}=${project.container('primary-data')}`);

/** `pid` and all processes below it. */
function family(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean);
  return [pid, ...children.map(Number).flatMap(family)];
}

beforeAll(async () => {
  store = await S3Store.open();
  project = await ClusterProject.open({ nodes: 1, backup: { schedule: 'never', s3: store.settings } });
  const started = (pid: number) => (shell = pid);
  site = new Site(project.directory, project.prefix, async (script) =>
    store.during(project.prefix, async () => project.run('bash', ['-c', script], { env: store.env, started })),
  );
  await store.during(project.prefix, async () => project.mustStart({ ...store.env, ...store.keys }));
  url = (await project.npm('url', '--driver', 'node-postgres')).stdout;
  await ask(url, create);
  await docker('exec', project.container('primary'), 'pgraft-node', 'backup');
  await ask(url, fill(1, 300));
  await site.archive();
  site.copyKeys();
});
showLogsOfFailed(() => project);
afterAll(async () => {
  await store.close();
  for (const container of await restoring()) await docker('rm', '--force', container);
  await site.close();
  await project.close();
});

it('comes back on an empty machine, and an application with its old URL reads all rows', async () => {
  await store.leave(project.prefix);
  await site.loseMachine('cdktf.out');
  const origin = join(store.bucket, archivesIn(site.keys)[0] ?? '');
  const untouched = checksumsIn(origin);
  const restored = await site.type('1. Put back the key', 'Standalone', '4. Copy the key again');
  expect(restored.status, restored.output).toBe(0);
  expect(await ask(url, count)).toBe('300');
  expect(await project.npm('url', '--driver', 'node-postgres')).toMatchObject({ stdout: url, stderr: '' });
  await docker('exec', project.container('primary'), 'pgraft-node', 'backup');
  await ask(url, fill(301, 400));
  await site.archive();
  expect(checksumsIn(origin)).toEqual(untouched);
});

it('comes back a second time, and npm start resumes a restore that was killed', async () => {
  await store.leave(project.prefix);
  await site.loseMachine('cdktf.out');
  const killed = site.type('1. Put back the key', 'Standalone');
  const [abandoned = ''] = await eventually('the restore', restoring, (ids) => ids.length > 0, 200_000, closely);
  await docker('pause', abandoned);
  for (const pid of family(shell)) process.kill(pid, 'SIGKILL');
  expect((await killed).status).not.toBe(0);
  await project.mustStart(store.env);
  expect(await restoring()).toEqual([]);
  expect(await ask(url, count)).toBe('400');
});
