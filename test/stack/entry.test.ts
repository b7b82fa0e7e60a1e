import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '..', '..');

it.each([
  ['commonjs', "const { PgraftCluster } = require('./');"],
  ['module', "import { PgraftCluster } from './index.cjs';"],
])('the package gives the construct to a %s app that, like jest, cannot require an ES module', (type, source) => {
  const options = ['--no-experimental-require-module', `--input-type=${type}`];
  const { stdout, stderr } = spawnSync('node', [...options, '--eval', `${source} console.log(typeof PgraftCluster)`], {
    cwd: root,
    encoding: 'utf8',
  });
  expect(stdout, stderr).toBe('function\n');
});
