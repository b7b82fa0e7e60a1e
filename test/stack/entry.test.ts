import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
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

it('exports every type that the props and the construct have', () => {
  const text = (file: string) => readFileSync(join(root, 'dist', 'lib', `${file}.d.ts`), 'utf8');
  const declared = (text('constructs/props') + text('constructs/pgraft-cluster')).match(
    /(?<=^export interface )Pgraft\w+/gm,
  );
  expect(declared).toContain('PgraftPooler');
  expect(text('index').match(/Pgraft\w+/g)).toEqual(expect.arrayContaining(declared ?? []));
});
