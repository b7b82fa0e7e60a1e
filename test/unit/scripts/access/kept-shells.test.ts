import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openDocker, type Docker } from '../../../../scripts/access/docker.js';
import { Engine } from '../../../../scripts/access/engine.js';
import { openEngines } from '../../../../scripts/access/engines.js';
import { keepShells, type KeptShells } from '../../../../scripts/access/kept-shells.js';
import { localTransport } from '../../../../scripts/access/transport.js';
import { $ } from '../../../../scripts/lib/shell.js';
import { eventually } from '../../../support/eventually.js';

/** Runs the command on this machine, and notes the container and the program. */
const stub = `#!/bin/sh
cd "\${0%/*}"
test "$1" = exec || exit 0
echo "$3 $4" >>calls
! test -e stopped || { echo "Error response from daemon: Container $3 is not running" >&2; exit 1; }
shift 3
exec "$@"
`;

describe('commands in a kept shell', () => {
  const deadline = 30_000;
  let [directory, shells, docker] = [] as unknown as [string, KeptShells, Docker];
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-shells-'));
    writeFileSync(join(directory, 'docker'), stub, { mode: 0o755 });
    shells = keepShells(localTransport($, { ...process.env, PATH: [directory, process.env['PATH']].join(delimiter) }));
    docker = openDocker(openEngines(new Engine('Docker', shells)));
  });
  afterEach(() => {
    shells.close();
    rmSync(directory, { recursive: true });
  });
  const sh = async (script: string, options = {}, container = 'a') =>
    docker.exec(container, ['sh', '-c', script], { deadline, ...options });
  const calls = () => readFileSync(join(directory, 'calls'), 'utf8').trimEnd().split('\n');
  const exists = (pid: string) => existsSync(`/proc/${pid.trim()}`);

  it('take one docker exec for each container', async () => {
    for (const container of ['a', 'b', 'a', 'b'])
      expect(await sh(`echo ${container}`, {}, container)).toEqual({ ok: true, stdout: `${container}\n`, problem: '' });
    expect(calls()).toEqual(['a perl', 'b perl']);
  });

  it('get their arguments as they are', async () => {
    const words = ['', 'a b', '$HOME', 'ü\n', '0', ''];
    const { stdout } = await docker.exec('a', ['printf', '<%s>', ...words], { deadline });
    expect(stdout).toBe(words.map((word) => `<${word}>`).join(''));
  });

  it.each([0, 1, 1_000_000])('read %i characters and their end, and write them to both outputs', async (length) => {
    const input = 'ü'.repeat(length);
    const args = ['exec', '--interactive', 'a', 'perl', '-pe', 'print STDERR'];
    const { exitCode, stdout, stderr } = await shells.run(args, { deadline, input });
    expect([exitCode, stdout === input, stderr === input]).toEqual([0, true, true]);
  });

  it('leave no unread input to the next one', async () => {
    expect(await sh('true', { input: 'x'.repeat(1_000_000) })).toMatchObject({ ok: true });
    expect(await sh('cat')).toEqual({ ok: true, stdout: '', problem: '' });
    expect(calls()).toEqual(['a perl']);
  });

  it('tell a failure of their own from one that says nothing', async () => {
    expect(await sh('echo half; echo why >&2; exit 3')).toEqual({ ok: false, stdout: 'half\n', problem: 'why' });
    expect(await sh('kill -KILL $$')).toMatchObject({ ok: false, failure: 'unanswered' });
    expect(await docker.exec('a', ['no-such-program'], { deadline })).toMatchObject({ failure: 'unanswered' });
  });

  it('do not wait for each other', async () => {
    await sh('mkfifo pipe');
    const [read] = await Promise.all([sh('cat pipe'), sh('echo through >pipe')]);
    expect(read.stdout).toBe('through\n');
  });

  it('do not wait for what they leave running', async () => {
    expect(await sh('mkfifo pipe; cat pipe & echo left')).toMatchObject({ ok: true, stdout: 'left\n' });
    expect(await sh(': >pipe')).toMatchObject({ ok: true });
  });

  it('end at their deadline, and their late answer goes to no other', async () => {
    await sh('mkfifo pipe');
    expect(await sh('cat pipe', { deadline: 200 })).toMatchObject({ ok: false, timedOut: true });
    expect(await sh('echo late >pipe; echo own')).toMatchObject({ ok: true, stdout: 'own\n' });
  });

  it('end when their caller says so', async () => {
    await sh('mkfifo pipe');
    const end = new AbortController();
    const running = sh('cat pipe', { end: end.signal });
    end.abort();
    expect(await running).toMatchObject({ ok: false, failure: 'unanswered' });
  });

  it('are not run a second time when the shell dies under them', async () => {
    expect(await sh('echo ran >>runs; kill -KILL $PPID')).toMatchObject({ ok: false, failure: 'unanswered' });
    expect((await sh('cat runs')).stdout).toBe('ran\n');
  });

  it('get the error of docker once the container has stopped, and run again when it is back', async () => {
    const { stdout: pid } = await sh('touch stopped; echo $PPID');
    process.kill(Number(pid), 'SIGKILL');
    expect(await sh('true')).toMatchObject({ ok: false, failure: 'stopped' });
    rmSync(join(directory, 'stopped'));
    expect(await sh('true')).toMatchObject({ ok: true });
  });

  it('leave no process behind', async () => {
    const { stdout: pid } = await sh('echo $PPID');
    expect(exists(pid)).toBe(true);
    shells.close();
    await eventually(
      'the shell to end',
      () => exists(pid),
      (runs) => !runs,
      deadline,
    );
    await sh('true');
    expect(calls()).toEqual(['a perl', 'a sh']);
  });
});
