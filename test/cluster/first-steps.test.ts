/** "First steps" of docs/guide/own-stack.md as typed, but for the cluster's name, size and ports; then again from a git URL. */
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { objectsWith, removeAbandonedObjects, removeObjectsWith } from '../support/docker-objects.js';
import { ensureImage } from '../support/image.js';
import { condaMirror, userEnvironment } from '../support/packed-project.js';
import { releasePorts, takePorts } from '../support/ports.js';
import { mustRun } from '../support/shell.js';

const repository = join(import.meta.dirname, '..', '..');
const prefix = `pgtest-${process.pid}`;
const label = `label=pgraft.cluster=${prefix}`;
const deadline = 10 * 60_000;

const page = readFileSync(join(repository, 'docs', 'guide', 'own-stack.md'), 'utf8').replaceAll('shop-db', prefix);
const section = /^## First steps$([^]*?)^## /m.exec(page)?.[1] ?? '';
const blocks = [...section.matchAll(/^```\w+\n([^]*?)^```$/gm)].map(([, text = '']) => text.replaceAll(/^\$ /gm, ''));
const [install = '', main = '', withoutRegistry = '', deploy = '', jestFile = '', jest = ''] = blocks;

let directory: string;
let ports: number[];

beforeAll(async () => {
  await removeAbandonedObjects();
  ensureImage();
  ports = await takePorts(17600, 17690, 2);
  directory = realpathSync(mkdtempSync(join(tmpdir(), `${prefix} first steps-`)));
  await mustRun('npm', ['pack', '--silent', '--pack-destination', directory], { cwd: repository });
});
afterAll(async () => {
  await removeObjectsWith(label);
  releasePorts(ports);
  rmSync(directory, { recursive: true, force: true });
});

/** @returns what it printed */
async function type(script: string, cwd = join(directory, 'shop')): Promise<string> {
  const env = userEnvironment(directory);
  // the page has to say how Terraform finds conda-forge's provider
  const asPage = condaMirror() !== undefined && { TF_CLI_CONFIG_FILE: undefined, CDKTF_SKIP_PROVIDER_LOCK: undefined };
  return (await mustRun('bash', ['-e', '-c', script], { cwd, env: { ...env, ...asPage }, deadline })).output;
}

it('installs the package into the app of cdktf init', { timeout: deadline }, async () => {
  expect(blocks).toHaveLength(6);
  await type(install, directory);
});

describe('from the tarball, the package', works);

describe('from a git URL, the package', () => {
  // npm clones it, installs what its build needs, and runs `prepare`: only committed work is tested
  beforeAll(async () => {
    const { stdout: commit } = await mustRun('git', ['rev-parse', 'HEAD'], { cwd: repository });
    const url = `git+${pathToFileURL(repository).href}#${commit.trim()}`;
    await type(`npm uninstall pgraft-cluster && npm install --allow-git=root '${url}'`);
  }, deadline);
  works();
});

function works(): void {
  it('brings tsx, for apps that run it without listing it', () => {
    const installed = readFileSync(join(directory, 'shop', 'package-lock.json'), 'utf8');
    expect(installed).toContain('"node_modules/pgraft-cluster"');
    expect(installed).toContain('"node_modules/tsx"');
  });

  it('is tested with jest', async () => {
    writeFileSync(join(directory, 'shop', '__tests__', 'main-test.ts'), jestFile);
    expect(await type(jest)).toMatch(/Tests: +1 passed, 1 total/);
  });

  it('deploys a healthy cluster, and destroys it', { timeout: deadline }, async () => {
    const small = `nodes: 1, postgresPort: ${ports[0]}, raftPort: ${ports[1]}`;
    expect(main).toContain('nodes: 3');
    writeFileSync(join(directory, 'shop', 'main.ts'), main.replace('nodes: 3', small));
    const output = await type(condaMirror() === undefined ? deploy : withoutRegistry + deploy);
    expect(output).toContain('Cluster is healthy: 1 of 1');
    expect(await objectsWith(label)).toEqual([]);
  });
}
