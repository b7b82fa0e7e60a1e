import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { $ } from '../../../../scripts/lib/shell.js';
import { openDocker, type Docker } from '../../../../scripts/access/docker.js';
import { Engine } from '../../../../scripts/access/engine.js';
import { openEngines } from '../../../../scripts/access/engines.js';
import { localTransport } from '../../../../scripts/access/transport.js';

describe('a server', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-docker-'));
  });
  afterEach(() => {
    rmSync(directory, { recursive: true });
  });

  /** A Docker client backed by a stub docker program. */
  function dockerThat(does: string, options: { detached?: boolean } = {}): Docker {
    writeFileSync(join(directory, 'docker'), `#!/bin/sh\n${does}\n`, { mode: 0o755 });
    const shell = $({ ...options, env: { ...process.env, PATH: `${directory}:${process.env['PATH'] ?? ''}` } });
    return openDocker(openEngines(new Engine('Docker', localTransport(shell))));
  }

  it.each(['', 'a = 1\n'])('runs a command that reads %j and then the end of its input', async (input) => {
    const docker = dockerThat('echo "$@"\nexec cat');
    const outcome = await docker.exec('server', ['settings'], { input, deadline: 15_000 });
    expect(outcome).toEqual({ ok: true, stdout: `exec --interactive server settings\n${input}`, problem: '' });
  });

  it.each(['INT', 'TERM'])('has not done a command that SIG%s cut short, though docker ends with 0', async (name) => {
    // as a terminal does, to the process group
    const docker = dockerThat(`trap "exit 0" ${name}\nkill -${name} 0\nexit 1`, { detached: true });
    expect(await docker.exec('server', ['configure'], { deadline: 15_000 })).toMatchObject({ ok: false });
  });

  it('has not answered a command that its caller has ended, though docker would end with 0', async () => {
    const docker = dockerThat('trap "exit 0" TERM\necho begun\nsleep 600');
    const caller = new AbortController();
    const onOutput = () => {
      caller.abort();
    };
    const outcome = await docker.exec('server', ['state'], { deadline: 600_000, end: caller.signal, onOutput });
    expect(outcome).toMatchObject({ ok: false, failure: 'unanswered' });
  });

  it.each([
    ['Cannot connect to the Docker daemon at unix:///x.sock. Is the docker daemon running?'],
    ['failed to connect to the docker API at unix:///x.sock; check if the path is correct'],
    ['error during connect: Get "http://x.sock/v1.41/containers/json": EOF'],
    ['read unix @->/x.sock: read: connection reset by peer'],
  ])('is not asked by an engine that is gone, which no server is to blame for: %s', async (problem) => {
    const docker = dockerThat(`echo '${problem}' >&2\nexit 1`);
    const works: (() => Promise<unknown>)[] = [
      async () => docker.exec('server', ['state'], { deadline: 15_000 }),
      async () => docker.start(['server']),
      async () => docker.stop(['server']),
      async () => docker.objects('pgraft'),
    ];
    for (const work of works) {
      await expect(work()).rejects.toThrow(`Docker does not answer: ${problem}; start Docker, or see "docker info"`);
    }
  });

  it('is not missing where the engine goes away between two questions', async () => {
    const docker = dockerThat(
      'case "$1 $2" in ps*) printf "one\\tc1";; *inspect) echo "[]"; echo "Cannot connect to the Docker daemon at x" >&2; exit 1;; esac',
    );
    await expect(docker.objects('pgraft')).rejects.toThrow('Docker does not answer: Cannot connect');
  });

  it('is not to blame for an engine that goes away meanwhile, of which docker says nothing', async () => {
    const gone = dockerThat('[ "$1" = version ] && echo "Cannot connect to the Docker daemon at x" >&2; exit 255');
    await expect(gone.exec('server', ['state'], { deadline: 15_000 })).rejects.toThrow(
      'Docker does not answer: Cannot connect to the Docker daemon at x; start Docker, or see "docker info"',
    );
  });

  it('may be asked again where the engine only did not note how a command ended', async () => {
    const outcome = await dockerThat('[ "$1" = version ] || exit 255').exec('server', ['state'], { deadline: 15_000 });
    expect(outcome).toEqual({
      ok: false,
      stdout: '',
      problem: 'docker exec server state ended with status 255',
      failure: 'unanswered',
    });
  });
});
