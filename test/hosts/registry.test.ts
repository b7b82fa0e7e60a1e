/**
 * Staging builds and pushes the images. Production, and then its recovery, pull them on test hosts, which reach neither
 * Debian nor a base image. Staging is on this machine's engine, for its build cache. The tests follow each other.
 */
import { appendFileSync, cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { companionTag, imageTag } from '../../cluster/image-tag.js';
import { ClusterProject } from '../support/cluster-project.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { major } from '../support/postgres-version.js';
import { storeKeys } from '../support/s3-store.js';
import { docker, run, type Ended } from '../support/shell.js';
import { eventuallyAsk } from './application.js';
import { ImageRegistry } from './image-registry.js';
import { commandDeadline, containersOn, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig, type TestHost } from './rig.js';
import { openStore } from './store.js';

vi.setConfig({ testTimeout: 2 * commandDeadline, hookTimeout: 2 * commandDeadline });

const companions = { pooler: true, exporter: true };
const containers = ['primary', 'rw', 'exporter'];

let rig: Rig;
let registry: ImageRegistry;
let staging: ClusterProject;
let production: Operator;
let recovered: Operator;
let settings: Readonly<Record<string, unknown>>;
/** The server's, the pooler's and the exporter's: the local names, the registry's tags, and what staging has run. */
let images: string[] = [];
let tags: string[];
let tested: string[];
const projects: ClusterProject[] = [];
const outputs: string[] = [];

const outside = (command: readonly string[]) => rig.asOperator(command);
const imagesOn = async (host: TestHost) => host.docker('image', 'ls', '--format', '{{.Repository}}:{{.Tag}}');
const command = async (operator: Operator, args: string, env = {}) =>
  operator.run(['node', 'scripts/run.mjs', ...args.split(' ')], { env });

/** @returns its output */
function expectStatus(status: number, ended: Ended): string {
  outputs.push(ended.output);
  expect(ended.status, ended.output).toBe(status);
  return ended.output;
}

/** Of the images that the server, a pooler and the exporter run. */
async function runningLayers(engine: readonly string[] = []): Promise<string[]> {
  const names = (await docker(...engine, 'ps', '--format', '{{.Names}}')).split('\n');
  const layers = containers.map(async (part) => {
    const name = names.find((one) => one.startsWith(`${staging.prefix}-${part}`)) ?? `a running ${part}`;
    const id = await docker(...engine, 'container', 'inspect', '--format', '{{.Image}}', name);
    return docker(...engine, 'image', 'inspect', '--format', '{{json .RootFS.Layers}}', id);
  });
  return Promise.all(layers);
}

async function expectNoLoginOn(host: TestHost, { project }: Operator): Promise<void> {
  const search =
    'grep --recursive --no-messages --devices=skip --files-with-matches --fixed-strings --file - "$@" || :';
  const filesWith = async (words: readonly string[]) => {
    const input = words.join('\n');
    // /run/host has the engine's files, and its log and that of sshd
    const there = await host.run(['sh', '-c', search, 'search', '/root', '/tmp', '/run/host'], input);
    const here = await run('sh', ['-c', search, 'search', project.directory], { input });
    return `${there}\n${here.stdout}`.trim();
  };
  // the search reaches the containers, the engine's log and Terraform's state
  const control = await filesWith([project.prefix, 'Daemon has completed initialization']);
  for (const file of ['config.v2.json', 'dockerd.log', '.tfstate']) expect(control).toContain(file);
  expect(await filesWith(registry.secrets)).toBe('');
  for (const secret of registry.secrets) expect(outputs.join()).not.toContain(secret);
}

/** Gives its images tags that this machine's engine lacks, for layers that it has in its cache. */
function use(project: ClusterProject): void {
  projects.push(project);
  const { directory } = project;
  for (const image of ['server', 'pooler', 'exporter'])
    appendFileSync(join(directory, 'images', image, 'Dockerfile'), `# ${rig.name}\n`);
}

async function operatorOf(host: TestHost): Promise<Operator> {
  const env = { ...storeKeys, ...registry.login() };
  const operator = await Operator.open(rig, { ...settings, hosts: hostsSetting([host]) }, { env });
  use(operator.project);
  return operator;
}

async function removeStagingImages(): Promise<void> {
  for (const image of images) await run('docker', ['image', 'rm', '--no-prune', image]);
}

beforeAll(async () => {
  rig = await openRig(2);
  registry = await ImageRegistry.open(rig);
  staging = await ClusterProject.open({ nodes: 1, ...companions, imageRepository: registry.repositoryHere });
  settings = { ...companions, backup: await openStore(rig), imageRepository: registry.repository };
  use(staging);
  production = await operatorOf(rig.host(1));
  const { directory } = staging;
  images = [
    imageTag(directory, { postgresVersion: major }),
    companionTag('pooler', directory),
    companionTag('exporter', directory),
  ];
  const architecture = await docker('version', '--format', '{{.Server.Arch}}');
  tags = ['', 'pooler-', 'exporter-'].map(
    (kind, index) => `${kind}${images[index]?.split(':')[1] ?? ''}-${architecture}`,
  );
});
showLogsOfFailed(() => production);
afterAll(async () => {
  await rig.close();
  for (const one of projects) await one.close();
  await removeStagingImages();
});

it('staging runs no image that it could not push', async () => {
  await registry.start({ isReadOnly: true });
  expect(expectStatus(1, await staging.start(registry.login()))).toContain('cannot push it');
  for (const image of images) expect((await run('docker', ['image', 'inspect', image])).status).toBe(1);
  expect(registry.tags()).toEqual({});
});

it('staging builds and pushes all three images', async () => {
  await registry.start();
  expectStatus(0, await staging.start(registry.login()));
  expect(Object.keys(registry.tags()).sort()).toEqual(tags.toSorted());
  tested = await runningLayers();
  // from here on, only the registry has them
  await staging.close();
  await removeStagingImages();
});

it('a registry that refuses the login or is down causes no build', async () => {
  const refused = expectStatus(1, await command(production, 'start', registry.login('wrong')));
  expect(refused).toMatch(/was not built: [^]*unauthorized[^]*docker login/);
  await registry.stop();
  const down = expectStatus(1, await production.tryDeploy());
  expect(down).toMatch(/was not built: [^]*connection refused/);
  expect(`${refused}${down}`).not.toMatch(/image (is|cannot be) built/);
  expect(await imagesOn(rig.host(1))).toBe('');
});

it('production builds nothing in a plain cdktf deploy, and runs the layers of staging under the local names', async () => {
  const pushed = registry.tags();
  await registry.start();
  expect(expectStatus(0, await production.tryDeploy())).not.toMatch(
    /image is (built|pushed)|warning: (image|the registry)/,
  );
  expect(await runningLayers(rig.host(1).engine)).toEqual(tested);
  expect(await imagesOn(rig.host(1))).not.toContain(registry.repository);
  expect(registry.tags()).toEqual(pushed);
});

it('a registry that is down or refuses stops no deploy whose images are there', async () => {
  const before = await containersOn([rig.host(1)]);
  await registry.stop();
  production.configure({ ...settings, hosts: hostsSetting([rig.host(1)]), maxCopyRate: 500 });
  expect(expectStatus(0, await command(production, 'deploy'))).toMatch(/was not compared .*connection refused/);
  expect(await containersOn([rig.host(1)])).not.toEqual(before);
  await registry.start();
  const refused = await command(production, 'start', registry.login('wrong'));
  expect(expectStatus(0, refused)).toMatch(/was not compared .*unauthorized/);
  await expectNoLoginOn(rig.host(1), production);
});

it('a recovery on a new machine builds nothing, and runs the same layers', async () => {
  await eventuallyAsk(outside, await production.must('url'), 'create table orders as select 7 as id');
  await production.must('backup');
  await rig.host(1).powerOff();
  recovered = await operatorOf(rig.host(2));
  mkdirSync(recovered.project.file(''), { recursive: true, mode: 0o700 });
  cpSync(production.project.file('backups.json'), recovered.project.file('backups.json'));
  const output = expectStatus(0, await command(recovered, `restore --to latest --as ${recovered.prefix}`));
  expect(output).not.toMatch(/image is (built|pushed)/);
  expect(await eventuallyAsk(outside, await recovered.must('url'), 'select id from orders')).toBe('7');
  expect(await runningLayers(rig.host(2).engine)).toEqual(tested);
});

it('the review tells of other bytes and of a lost tag, and start pushes only the lost one', async () => {
  const host = rig.host(2);
  const [server = '', pooler = '', exporter = ''] = images;
  const [, poolerTag = '', exporterTag = ''] = tags;
  const name = `${registry.repository}:${poolerTag}`;
  await host.docker('tag', exporter, name);
  await docker('--config', registry.login().DOCKER_CONFIG, ...host.engine, 'push', name);
  await host.docker('image', 'rm', name);
  registry.removeTag(exporterTag);
  const [before, present] = [registry.tags(), await imagesOn(host)];

  const review = expectStatus(0, await command(recovered, 'plan --json'));
  expect(review).toMatch(new RegExp(`image ${pooler} on machine 1 \\S+ has other bytes than ${name}`));
  expect(review).toContain(`The registry lacks ${registry.repository}:${exporterTag}`);
  expect(review).not.toContain(`image ${server}`);
  expect([registry.tags(), await imagesOn(host)]).toEqual([before, present]);

  expect(expectStatus(0, await command(recovered, 'start'))).toContain(`has other bytes than ${name}`);
  expect(registry.tags()).toEqual({ ...before, [exporterTag]: before[poolerTag] });
  expect(await runningLayers(host.engine)).toEqual(tested);
  await expectNoLoginOn(host, recovered);
});
