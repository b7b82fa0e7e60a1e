import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readDependencies } from '../../../../scripts/status/dependencies.js';
import { failed, fakeDocker, ok } from '../fakes.js';

/** Refuses every other login as a full server does, and database `broken` always. */
const psql = String.raw`#!/bin/bash
  mkdir "$0.full" 2>/dev/null && { echo 'psql: error: FATAL:  sorry, too many clients already' >&2; exit 2; }
  rmdir "$0.full"
  case "$PGDATABASE $*" in
    *--record-separator-zero) printf 'broken\0app\0' ;;
    broken*) echo 'psql: error: FATAL:  invalid page' >&2; exit 2 ;;
    app*) printf 'extension\t/nowhere/vector\textension vector in database app\tvector\n' ;;
  esac`;

it('reads the dependencies of a full server, and names a database that fails otherwise', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dependencies-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  writeFileSync(join(directory, 'psql'), psql, { mode: 0o755 });
  const env = { PATH: `${directory}:${process.env['PATH'] ?? ''}`, SHLVL: '1' };
  const docker = fakeDocker([], (_, [program = '', ...args]) => {
    const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' });
    return status === 0 ? ok(stdout) : failed(stderr);
  });
  expect(await readDependencies(docker, 'pgraft-primary', { deadline: 10_000 })).toMatchObject({
    value: { found: [{ target: '/nowhere/vector', present: false }], unread: ['broken: invalid page'] },
  });
});
