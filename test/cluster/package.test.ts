/** The package as npm installs it, in a directory where there is nothing else: what its user types, on a real cluster. */
import { lstatSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { objectsWith, removeAbandonedObjects, removeObjectsWith } from '../support/docker-objects.js';
import { ensureImage } from '../support/image.js';
import { inheritedVariables } from '../support/inherited-variables.js';
import { releasePorts, takeAll } from '../support/ports.js';
import { mustRun, run, type Ended } from '../support/shell.js';

const repository = join(import.meta.dirname, '..', '..');
const prefix = `pgtest-${process.pid}`;
const label = `label=pgraft.cluster=${prefix}`;
/** Of three servers: PostgreSQL's, and Raft's. */
const ports = [17460, 17461, 17462, 17470, 17471, 17472] as const;

let directory: string;
let installed: string[];

beforeAll(async () => {
  await removeAbandonedObjects();
  ensureImage();
  directory = mkdtempSync(join(tmpdir(), `${prefix} own project-`));
  if (!(await takeAll(ports)))
    throw new Error(`one of the ports ${ports.join(', ')} is taken; stop what listens there`);
  const context = { prefix, postgresPort: ports[0], raftPort: ports[3] };
  writeFileSync(join(directory, 'cdktf.json'), JSON.stringify({ context }));
  const { stdout } = await npm('pack', '--silent', '--pack-destination', directory, repository);
  await npm('install', '--prefer-offline', '--no-audit', '--no-fund', join(directory, stdout.trim()));
  installed = files();
});
afterAll(async () => {
  await removeObjectsWith(label);
  releasePorts(ports);
  rmSync(directory, { recursive: true, force: true });
});

/** Settings and npm's own variables of whoever runs the tests do not count. */
function environment(): Record<string, string | undefined> {
  const inherited = inheritedVariables().filter(([name]) => !/^(npm_|NODE_ENV$)/.test(name));
  return { ...Object.fromEntries(inherited), NO_COLOR: '1' };
}

async function npm(...args: string[]): Promise<Ended> {
  return mustRun('npm', args, { cwd: directory, env: environment() });
}

async function npx(...args: string[]): Promise<Ended> {
  return run('npx', args, { cwd: directory, env: environment() });
}

/** Every file of node_modules, with what changes when it is written. */
function files(): string[] {
  const root = join(directory, 'node_modules');
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .map((name) => {
      const { size, ctimeMs } = lstatSync(join(root, name));
      return `${name} ${size} ${ctimeMs}`;
    })
    .sort();
}

it('has what a user needs, and neither tests nor benchmarks', () => {
  const parts = readdirSync(join(directory, 'node_modules', 'pgraft-cluster'));
  expect(parts).toEqual(expect.arrayContaining(['README.md', 'dist', 'images', 'provider', 'pgraft_cluster.mjs']));
  expect(parts).not.toEqual(expect.arrayContaining(['test']));
  // the page is linked from the manual
  expect(readdirSync(join(directory, 'node_modules', 'pgraft-cluster', 'bench'))).toEqual(['README.md']);
});

const commands: readonly [line: string, says: string][] = [
  ['pgraft_cluster --docker --init --nodes 3', 'Cluster initialized successfully!'],
  ['pgraft_cluster --docker --status', 'Cluster is healthy: 3 of 3 servers up'],
  ['pgraft-cluster switchover', 'is the primary'],
  ['pgraft_cluster --docker --init --nodes 3', 'nothing was changed'],
  ['pgraft_cluster --docker --destroy', 'Cluster destroyed'],
];

it.each(commands)('npx %s', async (line, says) => {
  const { status, output } = await npx(...line.split(' '));
  expect(status, output).toBe(0);
  expect(output).toContain(says);
});

it('leaves nothing in Docker, and node_modules as npm made it', async () => {
  expect(await objectsWith(label)).toEqual([]);
  expect(files()).toEqual(installed);
});

it('has a construct that declares the same in an app of cdktf and of its fork cdktn', async () => {
  await npm('install', '--prefer-offline', '--no-audit', '--no-fund', 'cdktn@0.24.0');
  const resources = async (core: string) => {
    const source = `import { App, TerraformProvider, TerraformStack } from '${core}';
      import { PgraftCluster } from 'pgraft-cluster';
      const app = new App({ stackTraces: false });
      const stack = new TerraformStack(app, 'platform');
      new TerraformProvider(stack, 'docker', { terraformResourceType: 'docker',
        terraformGeneratorMetadata: { providerName: 'docker' }, terraformProviderSource: 'kreuzwerker/docker' });
      new PgraftCluster(stack, 'shop-db').credentials;
      console.log(JSON.stringify(stack.toTerraform().resource));`;
    writeFileSync(join(directory, 'resources.mjs'), source);
    const { stdout } = await mustRun('node', ['resources.mjs'], { cwd: directory, env: environment() });
    return JSON.parse(stdout) as Readonly<Record<string, object>>;
  };
  const ofFork = await resources('cdktn');
  expect(Object.keys(ofFork['docker_container'] ?? {})).toHaveLength(3);
  expect(ofFork).toEqual(await resources('cdktf'));
});
