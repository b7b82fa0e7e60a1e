import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { ensureBuilt } from '../../setup/dist.mjs';

const root = join(import.meta.dirname, '..', '..');

beforeAll(async () => ensureBuilt('lib'));

it.each([
  ['commonjs', "const { PgraftCluster } = require('./');"],
  ['module', "import { PgraftCluster } from './dist/lib/index.js';"],
])('the package gives the construct to a %s app that, like jest, cannot require an ES module', (type, source) => {
  const options = ['--no-experimental-require-module', `--input-type=${type}`];
  const { stdout, stderr } = spawnSync('node', [...options, '--eval', `${source} console.log(typeof PgraftCluster)`], {
    cwd: root,
    encoding: 'utf8',
  });
  expect(stdout, stderr).toBe('function\n');
});

describe('a mistake in a prop', () => {
  function run(around: (statement: string) => string, type = 'commonjs') {
    const load =
      type === 'module' ? "const require = (await import('node:module')).createRequire(`${process.cwd()}/`);" : '';
    const source = `${load} const { App, TerraformStack } = require('cdktf'); const { PgraftCluster } = require('./');
      ${around("new PgraftCluster(new TerraformStack(new App({ outdir: '.' }), 'shop'), 'db', { nodes: 12, home: 7 });")}`;
    const { status, stderr } = spawnSync('node', [`--input-type=${type}`, '--eval', source], {
      cwd: root,
      encoding: 'utf8',
    });
    return { status, lines: stderr.trimEnd().split('\n') };
  }

  it.each(['commonjs', 'module'])('ends a %s app with one line for each, and no stack trace', (type) => {
    expect(run(String, type)).toEqual({
      status: 1,
      lines: [
        expect.stringMatching(/^home \(PgraftCluster db\): not a path/),
        expect.stringMatching(/^nodes = 12 \(PgraftCluster db\): above 9/),
      ],
    });
  });

  it("leaves the app's own errors, and its own handler, alone", () => {
    expect(run((statement) => `try { ${statement} } catch { null.x }`).lines.join()).toMatch(/TypeError.* at /);
    const handler = "process.on('uncaughtException', () => { process.exitCode = 5; });";
    expect(run((statement) => handler + statement)).toEqual({ status: 5, lines: [''] });
  });
});

it('exports every value of index.ts', () => {
  const load = (path: string) => ({ ...(createRequire(import.meta.url)(path) as object) });
  expect(load(root)).toEqual(load(join(root, 'dist', 'lib', 'index.js')));
});

it('exports every type that the props and the construct have', () => {
  const text = (...path: string[]) => readFileSync(join(root, 'dist', 'lib', ...path), 'utf8');
  const declarations = readdirSync(join(root, 'dist', 'lib', 'constructs')).map((file) => text('constructs', file));
  // PgraftSettings is only the generated part of the props
  const declared = declarations.join('').match(/(?<=^export interface )Pgraft(?!Settings)\w+/gm);
  expect(declared).toContain('PgraftPooler');
  expect(text('index.d.ts').match(/Pgraft\w+/g)).toEqual(expect.arrayContaining(declared ?? []));
});
