/**
 * "First steps" of docs/guide/own-stack.md as typed, but for the cluster's name, size and ports: with each package manager,
 * on the newest Node.js, and from a git URL. Then the app of `cdktf init`, by docs/reference/construct.md.
 */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { condaEnvironment } from '../support/conda.js';
import { objectsWith, removeAbandonedObjects, removeObjectsWith } from '../support/docker-objects.js';
import { ensureImage } from '../support/image.js';
import { condaMirror, userEnvironment } from '../support/packed-project.js';
import { blockIn } from '../support/page-blocks.js';
import { releasePorts, takePorts } from '../support/ports.js';
import { mustRun } from '../support/shell.js';

const repository = join(import.meta.dirname, '..', '..');
const prefix = `pgtest-${process.pid}`;
const label = `label=pgraft.cluster=${prefix}`;
const deadline = 10 * 60_000;
const newest = { node: 26, npm: 12, pnpm: 12 };

vi.setConfig({ testTimeout: 2 * deadline });

const page = readFileSync(join(repository, 'docs', 'guide', 'own-stack.md'), 'utf8').replaceAll('shop-db', prefix);
const section = /^## First steps$([^]*?)^## /m.exec(page)?.[1] ?? '';
const blocks = [...section.matchAll(/^```\w+\n([^]*?)^```$/gm)].map(([, text = '']) => text.replaceAll(/^\$ /gm, ''));
const [install = '', , main = '', withoutRegistry = '', deploy = ''] = blocks;
const pnpmAdd = /With pnpm, write `(.*?)` for the first `npm install`/.exec(section)?.[1] ?? 'false';

let directory: string;
let ports: number[];

beforeAll(async () => {
  await removeAbandonedObjects();
  ensureImage();
  ports = await takePorts(17600, 17690, 2);
  directory = realpathSync(mkdtempSync(join(tmpdir(), `${prefix} first steps-`)));
  await mustRun('npm', ['pack', '--silent', '--pack-destination', directory], { cwd: repository });
});
afterEach(async () => {
  await removeObjectsWith(label);
  rmSync(inShop(), { recursive: true, force: true });
});
afterAll(() => {
  releasePorts(ports);
  rmSync(directory, { recursive: true, force: true });
});

const inShop = (...path: string[]) => join(directory, 'shop', ...path);

/** @param programs directories that come first in the PATH @returns what it printed */
async function type(script: string, { cwd = inShop(), programs = [] as string[] } = {}): Promise<string> {
  const env = { ...userEnvironment(directory), PATH: [...programs, process.env['PATH']].join(delimiter) };
  // the page has to say how Terraform finds conda-forge's provider
  const asPage = condaMirror() !== undefined && { TF_CLI_CONFIG_FILE: undefined, CDKTF_SKIP_PROVIDER_LOCK: undefined };
  return (await mustRun('bash', ['-e', '-c', script], { cwd, env: { ...env, ...asPage }, deadline })).output;
}

/** @returns the directory that has its program */
async function installManager(name: 'npm' | 'pnpm'): Promise<string> {
  const place = join(directory, name);
  await type(`npm install --prefix '${place}' ${name}@${newest[name]}`, { cwd: directory });
  return join(place, 'node_modules', '.bin');
}

async function expectLife(commands: string, programs: string[] = []): Promise<void> {
  const small = `nodes: 1, postgresPort: ${ports[0]}, raftPort: ${ports[1]}`;
  const written = readFileSync(inShop('main.ts'), 'utf8');
  expect(written).toContain('nodes: 3');
  writeFileSync(inShop('main.ts'), written.replace('nodes: 3', small));
  const output = await type(condaMirror() === undefined ? commands : withoutRegistry + commands, { programs });
  expect(output).toContain('Cluster is healthy: 1 of 1');
  expect(await objectsWith(label)).toEqual([]);
}

async function followPage(installing: string, programs: string[] = []): Promise<void> {
  expect(blocks).toHaveLength(5);
  await type(installing, { cwd: directory, programs });
  await expectLife(deploy.replace(/^terraform /m, 'echo yes | $&'), programs);
}

describe('the first steps deploy a healthy cluster, and destroy it,', () => {
  it('with npm', async () => {
    await followPage(install);
  });

  it('with pnpm', async () => {
    // with the variable CI, pnpm would refuse to change its lock file
    const withPnpm = install.replace('npm install', pnpmAdd).replace(/^npm install$/m, 'env -u CI pnpm install');
    await followPage(withPnpm, [await installManager('pnpm')]);
    expect(readFileSync(inShop('pnpm-lock.yaml'), 'utf8')).toContain('pgraft-cluster');
  });

  it('on the newest Node.js and npm', async () => {
    const programs = [await installManager('npm'), join(await condaEnvironment(`nodejs=${newest.node}`), 'bin')];
    const versions = await type('node --version; npm --version', { cwd: directory, programs });
    expect(versions).toMatch(new RegExp(`^v${newest.node}\\.[^]*^${newest.npm}\\.`, 'm'));
    await followPage(install, programs);
  });

  // npm clones it, installs what its build needs, and runs `prepare`: only committed work is tested
  it('from a git URL, in an app that runs tsx without listing it', async () => {
    const { stdout: commit } = await mustRun('git', ['rev-parse', 'HEAD'], { cwd: repository });
    const url = `git+${pathToFileURL(repository).href}#${commit.trim()}`;
    const fromGit = install.replace(/\S+\.tgz/, `--allow-git=root '${url}'`);
    await followPage(fromGit.replace(/^npm install$/m, 'npm pkg delete dependencies.tsx'));
    expect(readFileSync(inShop('package.json'), 'utf8')).toMatch(/^(?![^]*"tsx")[^]*git\+file/);
  });
});

it('the app of cdktf init is tested with jest, and deployed and destroyed by cdktf', async () => {
  const block = (language?: string) => blockIn('reference/construct.md', 'In an app of `cdktf init`', language);
  mkdirSync(inShop());
  const answers = '--local --project-name=shop --project-description=shop --enable-crash-reporting=false';
  await type(`npx --yes cdktf-cli@0.21.0 init --template=typescript ${answers}\n${block()}`);
  writeFileSync(inShop('__tests__', 'main-test.ts'), block('ts'));
  expect(await type('npm test')).toMatch(/Tests: +1 passed, 1 total/);
  writeFileSync(inShop('main.ts'), main);
  await expectLife(
    'npx cdktf deploy --auto-approve\nnpx --no-install pgraft-cluster status\nnpx cdktf destroy --auto-approve',
  );
});
