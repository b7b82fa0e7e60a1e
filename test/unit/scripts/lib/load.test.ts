import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

const repository = join(import.meta.dirname, '..', '..', '..', '..');
const cache = join('node_modules', '.cache');

describe('scripts/lib/load.mjs', () => {
  let project: string;

  const write = (file: string, text: string) => {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), text);
  };
  const program = ['scripts/run.mjs', 'greet', 'you'];
  const greeting = () => execFileSync('node', program, { cwd: project, encoding: 'utf8' });

  beforeEach(() => {
    project = mkdtempSync(join(tmpdir(), 'pgraft-load-'));
    for (const file of [
      'scripts/run.mjs',
      'scripts/synth.mjs',
      'scripts/lib/load.mjs',
      'base/commands.mjs',
      'base/directories.mjs',
      'base/durable.mjs',
      'base/env-syntax.mjs',
      'base/text-file.mjs',
    ]) {
      cpSync(join(repository, file), join(project, file), { recursive: true });
    }
    mkdirSync(join(project, 'node_modules'));
    for (const name of ['esbuild', 'tsx']) {
      symlinkSync(join(repository, 'node_modules', name), join(project, 'node_modules', name));
    }
    write('package.json', '{ "type": "module" }');
    write('cluster/word.ts', "export const word: string = 'hello';\n");
    write('constructs/node.ts', 'export {};\n');
    write('main.ts', "import { word } from './cluster/word.js';\nconsole.log(word, import.meta.dirname);\n");
    write('scripts/lib/once.mjs', 'export const place = import.meta.url;\n');
    write(
      'scripts/greet.ts',
      "import { word } from '../cluster/word.js';\nimport { place } from './lib/once.mjs';\n" +
        'console.log(word, process.argv[2], import.meta.url, place);\n',
    );
  });
  afterEach(() => {
    rmSync(project, { recursive: true });
  });

  const said = (word: string) =>
    `${word} you file://${project}/scripts/greet.ts file://${project}/scripts/lib/once.mjs\n`;

  it('runs a source as if it were loaded from its place, and compiles it once', () => {
    expect(greeting()).toBe(said('hello'));
    const compiled = readdirSync(join(project, cache, 'pgraft-cluster'));
    expect(compiled).toHaveLength(1);
    expect(greeting()).toBe(said('hello'));
    expect(readdirSync(join(project, cache, 'pgraft-cluster'))).toEqual(compiled);
  });

  it('syncs what it has compiled before that gets its final name: an empty command would exit with 0', () => {
    write(
      'trace.cjs',
      `const fs = require('node:fs');
       const { fsyncSync } = fs;
       fs.fsyncSync = (file) => { console.log(fs.readlinkSync('/proc/self/fd/' + file)); fsyncSync(file); };`,
    );
    const synced = execFileSync('node', ['--require', join(project, 'trace.cjs'), ...program], {
      cwd: project,
      encoding: 'utf8',
    });
    expect(synced).toMatch(/\/new-\w+\/scripts\/greet\.mjs\n[^]*\/new-\w+\n.*\/pgraft-cluster\n/);
  });

  it('loads main.ts for cdktf, and sees its changes', () => {
    const synthesis = () => execFileSync('node', ['scripts/synth.mjs'], { cwd: project, encoding: 'utf8' });
    expect(synthesis()).toBe(`hello ${project}\n`);
    write('main.ts', "console.log('my own');\n");
    expect(synthesis()).toBe('my own\n');
  });

  it('sees every change of a source', () => {
    expect(greeting()).toBe(said('hello'));
    write('cluster/word.ts', "export const word: string = 'goodbye';\n");
    expect(greeting()).toBe(said('goodbye'));
  });

  it('sees them also in a file outside of cluster, constructs and scripts', () => {
    write('cluster/word.ts', "export { word } from '../own.js';\n");
    for (const word of ['hello', 'goodbye']) {
      write('own.ts', `export const word: string = '${word}';\n`);
      expect(greeting()).toBe(said(word));
    }
  });

  it('bundles packages, and notices a new npm install', () => {
    const install = (version: string) => {
      write('node_modules/zod/package.json', '{ "main": "index.js" }');
      write('node_modules/zod/index.js', `exports.version = require('node:path').basename('of/${version}');\n`);
      write('node_modules/.package-lock.json', version);
      utimesSync(join(project, 'node_modules/.package-lock.json'), Number(version), Number(version));
    };
    write('cluster/word.ts', "export { version as word } from 'zod';\n");
    install('1');
    expect(greeting()).toBe(said('1'));
    rmSync(join(project, 'node_modules/zod'), { recursive: true });
    expect(greeting()).toBe(said('1'));
    install('2');
    expect(greeting()).toBe(said('2'));
  });

  it('works without a writable cache', () => {
    write(cache, 'in the way');
    expect(greeting()).toBe(said('hello'));
  });

  it('says where a source has a mistake', () => {
    write('cluster/word.ts', 'export const word = ;\n');
    const { status, stderr } = spawnSync('node', program, { cwd: project, encoding: 'utf8' });
    expect(status).toBe(1);
    expect(stderr).toMatch(/cluster\/word\.ts:1:20.*Unexpected ";"/s);
  });
});
