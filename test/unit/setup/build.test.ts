/** dist/ of a checkout, in a project with the real launcher and tiny sources. */
import { execFile, spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };

const repository = join(import.meta.dirname, '..', '..', '..');
const launcher = ['base', 'setup', 'pgraft_cluster.mjs', 'scripts/lib', 'scripts/run.mjs', 'scripts/synth.mjs'];

describe('the build of a checkout', () => {
  let parent: string;
  let project: string;

  const write = (file: string, text: string) => {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), text);
  };
  const node = (...args: string[]) => spawnSync('node', args, { cwd: project, encoding: 'utf8' });
  const command = () => node('scripts/run.mjs');
  const setWord = (word: string) => {
    write('cluster/word.ts', `export const word: string = '${word}';\n`);
  };
  const parts = () => readdirSync(join(project, 'dist/cli'));
  const lastBuild = () => statSync(join(project, 'dist/cli/cli.js')).ino;
  const moveTo = (...path: string[]) => {
    mkdirSync(dirname(join(parent, ...path)), { recursive: true });
    renameSync(project, join(parent, ...path));
    project = join(parent, ...path);
  };
  /** Options for node that run `code` before each rename, which has `from` and `to`. */
  const atRename = (code: string) => {
    write(
      'spy.cjs',
      `const fs = require('node:fs'); const { renameSync } = fs;
      fs.renameSync = (from, to) => { ${code}; renameSync(from, to); };`,
    );
    return ['--require', join(project, 'spy.cjs')];
  };

  beforeEach(() => {
    parent = realpathSync(mkdtempSync(join(tmpdir(), 'pgraft-build-')));
    project = join(parent, 'prüf #1');
    for (const part of launcher) cpSync(join(repository, part), join(project, part), { recursive: true });
    mkdirSync(join(project, 'node_modules'));
    symlinkSync(join(repository, 'node_modules', 'esbuild'), join(project, 'node_modules', 'esbuild'));
    write('package.json', '{ "type": "module" }');
    setWord('hello');
    write('main.ts', "import { word } from './cluster/word.js';\nconsole.log(word, import.meta.dirname);\n");
    write('scripts/cli.ts', "import { word } from '../cluster/word.js';\nconsole.log(word);\n");
    write('scripts/operations/machines/keep-lock.ts', '');
    write('scripts/hooks/join.ts', "import { word } from '../../cluster/word.js';\nconsole.log(word);\n");
  });
  afterEach(() => {
    rmSync(parent, { recursive: true });
  });

  it('is made once, generates no types, and serves in another place too', () => {
    write('scripts/cli.ts', 'console.log(import.meta.url);\n');
    const url = () => `${pathToFileURL(join(project, 'scripts/cli.ts')).href}\n`;
    expect(command().stdout).toBe(url());
    const first = lastBuild();
    moveTo('elsewhere');
    expect(command().stdout).toBe(url());
    expect(lastBuild()).toBe(first);
    expect(readdirSync(join(project, 'dist'))).toEqual(['cli']);
  });

  it('is made by one of many processes that start at once', async () => {
    const spy = atRename("if (to.endsWith('stamp.json')) console.log('built')");
    const runs = Array.from({ length: 6 }, async () =>
      promisify(execFile)('node', [...spy, 'scripts/run.mjs'], { cwd: project }),
    );
    const outputs = (await Promise.all(runs)).map(({ stdout }) => stdout);
    expect(outputs.sort()).toEqual(['built\nhello\n', ...Array<string>(5).fill('hello\n')]);
  });

  it('is made again after a kill, also when the sources are the former ones again', () => {
    command();
    setWord('other');
    const spy = atRename("if (to.endsWith('stamp.json')) process.kill(process.pid, 'SIGKILL')");
    expect(node(...spy, 'scripts/run.mjs').signal).toBe('SIGKILL');
    setWord('hello');
    expect(command().stdout).toBe('hello\n');
  });

  it('is on the disk before it counts as made: an empty command would exit with 0', () => {
    write(
      'trace.cjs',
      `const fs = require('node:fs'); const { fsyncSync } = fs;
      fs.fsyncSync = (file) => { console.log(fs.readlinkSync('/proc/self/fd/' + file)); fsyncSync(file); };`,
    );
    const { stdout } = node('--require', join(project, 'trace.cjs'), 'scripts/run.mjs');
    expect(stdout).toMatch(/\/cli\.js\.\d+\.new\n.*\/dist\/cli\n[^]*\/stamp\.json\.\d+\.new\n/);
  });

  it('follows main.ts, and any file that it imports', () => {
    expect(node('scripts/synth.mjs').stdout).toBe(`hello ${project}\n`);
    write('main.ts', "import { word } from './own.js';\nconsole.log(word);\n");
    for (const word of ['one', 'two']) {
      write('own.ts', `export const word: string = '${word}';\n`);
      expect(node('scripts/synth.mjs').stdout).toBe(`${word}\n`);
    }
  });

  it('keeps the parts that a running command has yet to load', () => {
    write(
      'scripts/cli.ts',
      `import { execFileSync } from 'node:child_process';
      import { writeFileSync } from 'node:fs';
      if (process.argv[2] === undefined) {
        writeFileSync('cluster/word.ts', "export const word = 'newer';");
        execFileSync('node', ['scripts/run.mjs', 'second'], { stdio: 'inherit' });
      }
      console.log((await import('../cluster/word.js')).word);`,
    );
    node('scripts/run.mjs', 'first');
    for (const file of parts()) utimesSync(join(project, 'dist/cli', file), 0, 0);
    expect(command().stdout).toBe('newer\nhello\n');
  });

  it('removes the parts that were replaced long ago', () => {
    command();
    const first = parts();
    setWord('second');
    command();
    expect(parts()).toEqual(expect.arrayContaining(first));
    utimesSync(join(project, 'dist/cli/stamp.json'), 0, 0);
    setWord('third');
    expect(command().stdout).toBe('third\n');
    expect(parts()).not.toEqual(expect.arrayContaining(first));
  });

  it('bundles packages, and notices a new npm install', () => {
    const install = (version: string) => {
      write('node_modules/zod/package.json', '{ "main": "index.js" }');
      write('node_modules/zod/index.js', `exports.version = require('node:path').basename('of/${version}');\n`);
      write('node_modules/.package-lock.json', version);
    };
    write('cluster/word.ts', "export { version as word } from 'zod';\n");
    install('1');
    expect(command().stdout).toBe('1\n');
    rmSync(join(project, 'node_modules/zod'), { recursive: true });
    expect(command().stdout).toBe('1\n');
    install('2');
    expect(command().stdout).toBe('2\n');
  });

  it('says where main.ts has a mistake, which stops no command', () => {
    node('scripts/synth.mjs');
    write('main.ts', 'export const word = ;\n');
    const { status, stdout, stderr } = node('scripts/synth.mjs');
    expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
    expect(stderr).toMatch(/Unexpected ";".*main\.ts:1:20/s);
    expect(command().stdout).toBe('hello\n');
  });

  it('has stack traces that lead to the sources', () => {
    write('cluster/word.ts', "type Word = string;\n\nexport const word: Word = '';\nthrow new Error('a bug');\n");
    expect(command().stderr).toContain(`${join(project, 'cluster/word.ts')}:4:7`);
  });

  /** The real manifest's entries, and what the library's build needs. */
  const makePackage = () => {
    const { name, version, type, main, bin, scripts } = manifest;
    write('package.json', JSON.stringify({ name, version, type, main, bin, scripts }));
    write('node_modules/.package-lock.json', '{ "packages": {} }');
    write('tsconfig.json', '{ "compilerOptions": { "module": "nodenext", "types": [], "lib": ["es5"] } }');
    write('index.ts', "export { word as PgraftCluster } from './cluster/word.js';\n");
    symlinkSync(join(repository, 'node_modules', 'typescript'), join(project, 'node_modules', 'typescript'));
  };
  /** As after a pull that adds a dependency. */
  const wantLuxon = () => {
    write('package.json', '{ "type": "module", "dependencies": { "luxon": "3.7.2" } }');
    write('package-lock.json', '{ "packages": { "node_modules/luxon": { "version": "3.7.2" } } }');
    write('node_modules/.package-lock.json', '{ "packages": {} }');
  };

  it('is not needed for npx to reach the launcher of a fresh clone', { timeout: 60_000 }, () => {
    makePackage();
    moveTo('clone');
    rmSync(join(project, 'node_modules'), { recursive: true });
    const env = { PATH: process.env['PATH'], HOME: parent, npm_config_offline: 'true' };
    const { status, stdout } = spawnSync('npx', ['pgraft_cluster', '--help'], { cwd: project, env, encoding: 'utf8' });
    expect(stdout).toContain('--init');
    expect(status).toBe(0);
  });

  it('is preceded by npm ci if a pull has added a dependency, but not for a package too many', () => {
    wantLuxon();
    write('bin/npm', '#!/bin/sh\ntouch "ran-$1"\n');
    chmodSync(join(project, 'bin/npm'), 0o755);
    const env = { PATH: `${join(project, 'bin')}:${process.env['PATH']}` };
    const backups = () => spawnSync('node', ['pgraft_cluster.mjs', 'backups'], { cwd: project, env, encoding: 'utf8' });
    expect(backups().stdout).toBe('hello\n');
    expect(readdirSync(project)).toContain('ran-ci');
    rmSync(join(project, 'ran-ci'));
    const packages = { 'node_modules/luxon': { version: '3.7.2' }, 'node_modules/own': { version: '1.0.0' } };
    write('node_modules/.package-lock.json', JSON.stringify({ packages }));
    expect(backups().stdout).toBe('hello\n');
    expect(readdirSync(project)).not.toContain('ran-ci');
  });

  it('is made for one run if the user cannot write to the checkout', () => {
    wantLuxon();
    rmSync(join(project, 'node_modules', 'esbuild'));
    for (const part of ['node_modules/esbuild', 'node_modules/@esbuild'])
      cpSync(join(repository, part), join(project, part), { recursive: true });
    write('node_modules/external/index.js', "exports.word = 'external';");
    write(
      'scripts/cli.ts',
      `import { word } from 'external';
      import { programDirectory } from '../base/directories.mjs';
      console.log(word, programDirectory, import.meta.dirname);`,
    );
    write('nobody.cjs', 'if (process.getuid() === 0) process.setuid(65534);');
    const temporary = join(parent, 'tmp');
    mkdirSync(temporary);
    chmodSync(temporary, 0o777);
    chmodSync(parent, 0o755);
    chmodSync(project, 0o555);
    const asNobody = ['--require', './nobody.cjs', 'pgraft_cluster.mjs', 'status'];
    const { stdout, stderr } = spawnSync('node', asNobody, {
      cwd: project,
      env: { ...process.env, TMPDIR: temporary },
      encoding: 'utf8',
    });
    chmodSync(project, 0o755);
    expect(stdout, stderr).toBe(`external ${project}/ ${project}/scripts\n`);
    expect(stderr).toMatch(/^warning: .*luxon.*npm ci/);
    expect(readdirSync(temporary)).toEqual([]);
  });

  it('gives an app that links the checkout the library as it is now', { timeout: 60_000 }, () => {
    makePackage();
    mkdirSync(join(parent, 'node_modules'));
    symlinkSync(project, join(parent, 'node_modules', manifest.name));
    const app = [
      '--input-type=module',
      '--eval',
      `import { PgraftCluster as word } from '${manifest.name}'; console.log(word)`,
    ];
    for (const word of ['one', 'two']) {
      setWord(word);
      const { stdout, stderr } = spawnSync('node', app, { cwd: parent, encoding: 'utf8' });
      expect(stdout, stderr).toBe(`${word}\n`);
    }
  });

  it('keeps former parts at an npm install, and leaves them out of a tarball', { timeout: 60_000 }, () => {
    makePackage();
    command();
    const first = parts();
    setWord('second');
    const prepare = (npm_command: string) =>
      spawnSync('node', ['setup/prepare.mjs'], { cwd: project, env: { ...process.env, npm_command } }).status;
    expect(prepare('install')).toBe(0);
    expect(parts()).toEqual(expect.arrayContaining(first));
    expect(prepare('pack')).toBe(0);
    expect(parts()).not.toEqual(expect.arrayContaining(first));
  });

  it('is all that an installed package runs, without esbuild', () => {
    command();
    rmSync(join(project, 'node_modules'), { recursive: true });
    setWord('edited');
    moveTo('node_modules', 'pgraft-cluster');
    const installed = (file: string) => spawnSync('node', [join(project, file)], { cwd: parent, encoding: 'utf8' });
    expect(installed('scripts/run.mjs').stdout).toBe('hello\n');
    expect(existsSync(join(parent, '.pgraft', '.gitignore'))).toBe(true);
    expect(installed('scripts/synth.mjs').stderr).toMatch(/^error: .*dist\/app is missing.*"prepare"/);
  });
});
