/** The entry point of the exporter's container, with exporters and HAProxy played by files. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { endGroup } from '../../../base/subprocess.mjs';
import { eventually } from '../../support/eventually.js';

const script = fileURLToPath(new URL('../../../images/exporter/pgraft-exporter', import.meta.url));
const deadline = 20_000;
const programs = ['prometheus-postgres-exporter', 'prometheus-node-exporter', 'haproxy'];
const stored = ['login.yml', 'haproxy.cfg', 'servers'];

let root: string;
let running: ChildProcess;
let ended: Promise<number | null>;
let log: string;
const cleanUps: (() => Promise<void>)[] = [];

const environment = () => ({ PATH: `${root}/bin:${process.env['PATH'] ?? ''}`, PGRAFT_ROOT: root });
const home = (name: string) => join(root, 'var/lib/pgraft-exporter', name);
const started = () => readFileSync(join(root, 'started'), 'utf8').split('\n').slice(0, -1).sort();

function call(command: string, ...lines: string[]) {
  const input = lines.map((line) => `${line}\n`).join('');
  return spawnSync('bash', [script, command], { env: environment(), input, encoding: 'utf8', timeout: deadline });
}

/** A program that is being started outlives the entry point, and writes files. A container would end it too. */
function run(): void {
  const child = spawn('bash', [script, 'run'], {
    env: environment(),
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true,
  });
  running = child;
  ended = new Promise((resolve) => child.once('exit', resolve));
  log = '';
  child.stderr.on('data', (text) => (log += String(text)));
  // every program has the pipe
  const closed = once(child, 'close');
  cleanUps.push(async () => {
    endGroup(child, 'SIGKILL');
    await closed;
  });
}

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'pgraft-exporter-'));
  for (const directory of ['bin', 'var/lib/pgraft-exporter']) mkdirSync(join(root, directory), { recursive: true });
  writeFileSync(join(root, 'started'), '');
  for (const name of programs) {
    const body = `#!/bin/bash\necho "$PGSSLMODE $PGSSLROOTCERT" >"${root}/${name}.tls"\necho ${name} >>"${root}/started"\necho $$ >"${root}/${name}.pid"\nexec sleep 60\n`;
    writeFileSync(join(root, 'bin', name), body, { mode: 0o755 });
  }
  run();
  const look = () => call('configure', 'password=abc', 'server=one', 'server=two').status;
  await eventually('it to run', look, (status) => status === 0, deadline);
  await eventually('its programs', started, (all) => all.length === programs.length, deadline);
});
afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
  rmSync(root, { recursive: true });
});

describe('the exporter', () => {
  it('starts its programs when it knows the servers, with the password where only it can read it', () => {
    expect(started()).toEqual([...programs].sort());
    expect(readFileSync(home('login.yml'), 'utf8')).toContain('password: "abc"');
    expect(statSync(home('login.yml')).mode & 0o777).toBe(0o600);
    expect(readFileSync(home('haproxy.cfg'), 'utf8')).toContain('unless { url_param(target) -m str one two }');
  });

  it('starts them again with other servers', async () => {
    expect(call('configure', 'password=def', 'server=three').status).toBe(0);
    await eventually('its programs', started, (all) => all.length === 2 * programs.length, deadline);
    expect(readFileSync(home('haproxy.cfg'), 'utf8')).toContain('-m str three }');
  });

  it('verifies the servers from when it has their CA until that is taken away', async () => {
    const mode = () => readFileSync(join(root, 'prometheus-postgres-exporter.tls'), 'utf8').trim();
    expect(mode()).toBe('disable');
    expect(call('tls', 'authority=Y2E=').status).toBe(0);
    await eventually('TLS', mode, (now) => now === `verify-full ${home('authority.pem')}`, deadline);
    expect(readFileSync(home('authority.pem'), 'utf8')).toBe('ca');
    await eventually('its programs', started, (all) => all.length === 2 * programs.length, deadline);
    expect(call('tls').status).toBe(0);
    await eventually('no TLS', mode, (now) => now === 'disable', deadline);
  });

  it("asks the servers at the cluster's port", () => {
    expect(call('configure', 'password=def', 'server=10.0.0.1', 'postgres_port=6000').status).toBe(0);
    expect(readFileSync(home('haproxy.cfg'), 'utf8')).toContain('(target)]:6000/postgres');
  });

  it('ends when one of them has ended, so that Docker starts it again', async () => {
    process.kill(Number(readFileSync(join(root, 'haproxy.pid'), 'utf8')));
    expect(await ended).toBe(1);
  });

  it('syncs each file before the rename, and the directory after it', () => {
    const body = `#!/bin/bash\necho "$1" $(cd "${home('')}" && ls -d *.new 2>/dev/null) >>"${root}/syncs"\n`;
    writeFileSync(join(root, 'bin/sync'), body, { mode: 0o755 });
    expect(call('configure', 'password=def', 'server=three').status).toBe(0);
    expect(readFileSync(join(root, 'syncs'), 'utf8').trimEnd().split('\n')).toEqual(
      stored.flatMap((name) => [`${home(name)}.new ${name}.new`, home('')]),
    );
  });

  it.each(stored)('starts no program while %s is empty, as after a power cut, and says so', async (name) => {
    running.kill('SIGTERM');
    await ended;
    for (const path of [home(name), join(root, 'started')]) writeFileSync(path, '');
    run();
    await eventually('its note', () => log.includes('is not configured'), Boolean, deadline);
    expect(call('state')).toMatchObject({ status: 1, stderr: 'pgraft-exporter: it is not configured\n' });
    expect(started()).toEqual([]);
    expect(call('configure', 'password=def', 'server=three').status).toBe(0);
    await eventually('its programs', started, (all) => all.length === programs.length, deadline);
  });

  it.each([
    [['server=one'], 'a password of letters and digits, and one server at least are needed'],
    [['password=a"b', 'server=one'], 'a password of letters and digits, and one server at least are needed'],
    [['password=abc', 'port=1'], "'port' is no setting; give password and server"],
  ])('refuses %j, and keeps what it has', (lines, cause) => {
    const { status, stderr } = call('configure', ...lines);
    expect([status, stderr]).toEqual([1, `pgraft-exporter: ${cause}\n`]);
    expect(readFileSync(home('login.yml'), 'utf8')).toContain('password: "abc"');
  });
});
