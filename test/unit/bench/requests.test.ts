import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { countRequests } from '../../../bench/requests/count.js';
import { mustRun } from '../../support/shell.js';

/** A hook's requests, to programs and servers of its own. The server admits every login, and answers every query. */
const hook = `
  const { spawn } = require('node:child_process');
  spawn('docker', ['ps']);
  spawn('bash', ['-c', "set -e;trap 'exit 143' TERM; docker ps"]);
  spawn('ssh', ['machine', 'docker ps']);
  spawn('echo', ['no', 'docker', 'here']);
  const { stdin } = spawn('docker', ['exec', 'server', 'perl', '-e', 'sub take {}']);
  stdin.write('one');
  stdin.end();
  const engine = require('node:http').createServer((_, response) => response.end());
  engine.listen('engine', () => {
    require('node:http').get({ socketPath: 'engine', agent: false }, (response) => response.resume().on('end', () => engine.close()));
  });
  const server = require('node:net').createServer((socket) => socket.on('data', () => socket.write('Z\\0\\0\\0\\x05I')));
  server.listen('.s.PGSQL.5432', async () => {
    const client = new (require(process.argv[1]).Client)({ host: process.cwd(), port: 5432, user: 'app', ssl: false });
    await client.connect();
    await client.query('select 1');
    client.connection.stream.destroy();
    client.on('error', () => undefined);
    server.close();
  });`;

it('counts each request of a Node process below the command, by its way', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'requests-'));
  onTestFinished(() => {
    rmSync(cwd, { recursive: true });
  });
  for (const name of ['docker', 'ssh'])
    writeFileSync(join(cwd, name), '#!/bin/sh\n[ "$1" != exec ] || cat >/dev/null\n', { mode: 0o755 });
  const PATH = [cwd, process.env['PATH']].join(delimiter);
  const pg = join(import.meta.dirname, '../../../node_modules/pg');
  const { requests } = await countRequests(async (env) =>
    mustRun('sh', ['-c', 'node --eval "$0" "$1"', hook, pg], { cwd, env: { ...env, PATH } }),
  );
  expect(requests.toSorted()).toEqual([
    'HTTP',
    'docker',
    'docker',
    'docker',
    'kept shell',
    'login',
    'ssh',
    'statement',
  ]);
});
