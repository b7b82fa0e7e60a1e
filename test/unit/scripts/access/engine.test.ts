import { describe, expect, it } from 'vitest';
import { UnreachableError } from '../../../../scripts/access/docker-errors.js';
import { listCluster, openDocker } from '../../../../scripts/access/docker.js';
import type { Engine } from '../../../../scripts/access/engine.js';
import type { Engines } from '../../../../scripts/access/engines.js';
import type { Ended } from '../../../../scripts/lib/shell.js';
import { dockerAnswering, fakeEngine } from '../fakes.js';

const failing = (stderr: string, exitCode = 1): Partial<Ended> => ({ exitCode, stderr: `${stderr}\n` });
const timedOut: Partial<Ended> = { exitCode: null, signal: 'SIGKILL', duration: 3_600_000 };
const away = failing('Cannot connect to the Docker daemon at unix:///x.sock. Is the docker daemon running?');
const daemon = 'Error response from daemon:';

describe('a failed command', () => {
  it.each([
    ['absent', failing('Error: No such container: x')],
    ['absent', failing(`${daemon} No such container: x\n${daemon} No such container: y`)],
    ['absent', failing(`${daemon} get x: no such volume`)],
    ['absent', failing(`${daemon} network x not found\nexit status 1`)],
    ['stopped', failing(`${daemon} container 0a1b is not running`)],
    ['stopped', failing(`${daemon} Container 0a1b is restarting, wait until the container is running`)],
    ['unanswered', failing(`${daemon} Container x is paused, unpause the container before exec`)],
    ['unanswered', failing(`${daemon} No such container: x\n${daemon} i/o timeout`)],
    ['unanswered', failing('OCI runtime exec failed: exec failed: cannot allocate memory', 126)],
    ['unanswered', { exitCode: 137 }],
    ['unanswered', { exitCode: null, signal: 'SIGKILL' } as const],
    ['unanswered', timedOut],
    [undefined, failing('pgraft-node: this server has no backup settings')],
    [undefined, failing('cat: x: No such object')],
  ])('is %s after %j', async (failure, ended) => {
    const outcome = await fakeEngine(() => ended).run(['exec', 'x'], { deadline: 1_000 });
    expect([outcome.ok, outcome.failure]).toEqual([false, failure]);
  });
});

describe('an engine that does not answer', () => {
  const questions: Record<string, (engine: Engine) => Promise<unknown>> = {
    hasImage: async (engine) => engine.hasImage('x'),
    hasVolume: async (engine) => engine.hasVolume('x'),
    rows: async (engine) => engine.rows(['ps']),
    inspect: async (engine) => engine.inspect(['x']),
    remove: async (engine) => engine.remove('volume', ['x']),
  };

  it.each(Object.entries(questions))('gives no result for %s', async (_, ask) => {
    for (const ended of [away, timedOut]) await expect(ask(fakeEngine(() => ended))).rejects.toThrow(UnreachableError);
  });

  it.each([
    'permission denied while trying to connect to the Docker daemon socket at unix:///var/run/docker.sock: Get "http://x": ' +
      'dial unix /var/run/docker.sock: connect: permission denied',
    'permission denied while trying to connect to the docker API at unix:///var/run/docker.sock',
  ])('gets a permission fix, not a start, when access is denied: %s', async (problem) => {
    const asked = fakeEngine(() => failing(problem)).rows(['ps']);
    await expect(asked).rejects.toThrow(`this user has no right to use Docker: ${problem}; run as a user who may`);
    await expect(asked).rejects.not.toThrow('start Docker');
  });

  it.each([
    ['1.53 is too new. Maximum supported API version is 1.41', 'upgrade the engine'],
    [
      '1.41 is too old. Minimum supported API version is 1.44, please upgrade your client',
      'upgrade the docker command',
    ],
  ])('is not to be started when the client version %s', async (problem, fix) => {
    const why = await fakeEngine(() => failing(`${daemon} client version ${problem}`)).whyUnreachable();
    expect(why).toMatch(new RegExp(`^the docker command here does not fit Docker: .*${problem}; .* or ${fix}`));
  });

  it("gets no permission fix for ssh's refusal", async () => {
    const problem = 'error during connect: ssh: Permission denied (publickey).';
    const asked = fakeEngine(() => failing(problem)).rows(['ps']);
    await expect(asked).rejects.toThrow(`Docker does not answer: ${problem}; start Docker`);
  });
});

describe('the objects of a cluster', () => {
  const inspectedWith = async (ended: Partial<Ended>) =>
    dockerAnswering(([kind, verb]) => {
      if (verb === 'inspect') return { ...ended, stdout: '[]\n' };
      return kind === 'ps' ? 'one\tc1\n' : '';
    }).objects('pgraft');

  it('lack a container that was removed after it was listed', async () => {
    expect((await inspectedWith(failing(`${daemon} No such container: c1`))).containers).toEqual([]);
  });

  it.each([failing(`${daemon} i/o timeout`), failing('request returned 500 Internal Server Error'), { exitCode: 130 }])(
    'are unknown when a container cannot be inspected: %j',
    async (ended) => {
      await expect(inspectedWith(ended)).rejects.toThrow(UnreachableError);
    },
  );

  const answering = fakeEngine(([kind]) => (kind === 'volume' ? 'pgraft-primary-data\n' : ''), 'one');
  const silent = fakeEngine(() => away, 'two');
  const two: Engines = { engines: [answering, silent], engineOf: () => answering, engineAt: () => answering };

  it('are listed with the engines that did not answer', async () => {
    const { found, unreachable } = await listCluster('pgraft', two);
    expect(found.volumes).toEqual(['pgraft-primary-data']);
    expect(unreachable.map(({ engine }) => engine.name)).toEqual(['two']);
  });

  it('are never given in part to a caller that takes them for all', async () => {
    await expect(openDocker(two).objects('pgraft')).rejects.toThrow('two does not answer');
  });
});
