/** The access layer tells failures apart by docker's words, so they are checked against the real one. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { UnreachableError } from '../../scripts/access/docker-errors.js';
import { openDocker } from '../../scripts/access/docker.js';
import { Engine } from '../../scripts/access/engine.js';
import { directTransport, localTransport } from '../../scripts/access/transport.js';
import { EngineRelay } from '../support/engine-relay.js';
import { ensureImage } from '../support/image.js';
import { docker } from '../support/shell.js';

type Fields = Record<string, unknown>;

const container = `pgtest-engine-${process.pid}`;
const missing = `${container}-missing`;
const label = `pgtest.engine=${container}`;
const scripts = openDocker();
const engine = scripts.engineOf(container);
const failureIn = async (name: string, ...command: string[]) => {
  const { ok, failure = 'its own' } = await scripts.exec(name, command, { deadline: 30_000 });
  return ok ? 'none' : failure;
};

beforeAll(async () => {
  const idle = ['--network', 'none', '--no-healthcheck', '--entrypoint', 'sleep', ensureImage(), '300'];
  for (const kind of ['volume', 'network']) await docker(kind, 'create', '--label', label, container);
  await docker('run', '--detach', '--name', container, '--label', label, ...idle);
});
afterAll(async () => {
  await docker('rm', '--force', '--volumes', container);
  for (const kind of ['volume', 'network']) await docker(kind, 'rm', container);
});

describe('the Engine API', () => {
  const refuse = () => Promise.reject(new Error('docker was run'));
  const withoutDocker = new Engine('Docker', { ...directTransport(), run: refuse });
  const both = async <T>(ask: (engine: Engine) => Promise<T>) =>
    Promise.all([ask(withoutDocker), ask(new Engine('Docker', localTransport()))]);
  const labels = { own: 'pgtest.engine', none: 'none' };
  const running = (command: string[], input?: string) => async (one: Engine) =>
    one.exec(container, command, { deadline: 30_000, input });
  const listed = [{ name: container, labels: { own: container, none: '' } }];

  it.each<[string, (engine: Engine) => Promise<unknown>, object]>([
    ['containers by label', async (one) => one.containers({ label: [label] }, labels), listed],
    ['containers by two labels', async (one) => one.containers({ label: [label, 'none'] }), []],
    [
      'containers by name and state',
      async (one) => one.containers({ name: [`^/?${container}$`], status: ['paused', 'running'] }),
      [{ state: 'running', image: ensureImage() }],
    ],
    ['volumes', async (one) => one.volumes({ name: [container] }, labels), listed],
    ['an absent volume', async (one) => one.volumes({ name: [missing] }), []],
    ['networks', async (one) => one.networks({ label: [label] }, labels), listed],
    [
      'the steps of an image',
      async (one) => ({ steps: await one.imageHistory(ensureImage()) }),
      { steps: expect.arrayContaining([expect.anything()]) as unknown },
    ],
    ['an image', async (one) => [await one.hasImage(ensureImage())], [true]],
    [
      'a command that fails',
      running(['sh', '-c', 'cat; echo größe; echo why >&2; exit 3']),
      { ok: false, stdout: 'größe\n', problem: 'why' },
    ],
    [
      'a command that leaves much input unread',
      running(['sh', '-c', 'echo why >&2; exit 3'], 'x'.repeat(4_000_000)),
      { ok: false, problem: 'why' },
    ],
    ['a program that is missing', running(['no-such-program']), { ok: false }],
  ])('answers as docker does for %s', async (_, ask, expected) => {
    const [ours, dockers] = await both(ask);
    expect(ours).toEqual(dockers);
    expect(ours).toMatchObject(expected);
  });

  it('describes a container and the engine as docker does', async () => {
    const [ours, dockers] = await both(async (one) => [...(await one.inspect([container])), await one.info()]);
    // a docker that is older than the engine gets further fields
    const [{ Id, Name, State }, { ID, MemTotal, DockerRootDir }] = dockers as [Fields, Fields];
    expect(ours).toMatchObject([
      { Id, Name, State },
      { ID, MemTotal, DockerRootDir },
    ]);
  });

  it('carries more input and output than a socket holds', async () => {
    const input = 'größe\n'.repeat(300_000);
    const { ok, stdout } = await running(['cat'], input)(withoutDocker);
    expect([ok, stdout === input]).toEqual([true, true]);
  });
});

describe('an engine', () => {
  it('says that a container is absent, and still describes the others', async () => {
    expect(await failureIn(missing, 'true')).toBe('absent');
    expect(await engine.inspect([missing, container])).toMatchObject([{ Name: `/${container}` }]);
  });

  it.each(['container', 'network', 'volume'] as const)('takes an absent %s for removed', async (kind) => {
    expect(await engine.remove(kind, [missing])).toMatchObject({ ok: true });
  });

  it('tells the failure of a command from one that was not run to its end', async () => {
    expect(await failureIn(container, 'false')).toBe('its own');
    expect(await failureIn(container, 'sh', '-c', 'kill -KILL $$')).toBe('unanswered');
    await docker('pause', container);
    expect(await failureIn(container, 'true')).toBe('unanswered');
    await docker('unpause', container);
    await docker('stop', '--time', '0', container);
    expect(await failureIn(container, 'true')).toBe('stopped');
  });

  it('that is gone has no absent objects', async () => {
    const relay = await EngineRelay.open();
    relay.close();
    const env = { ...process.env, ...relay.environment };
    const gone = new Engine('Docker', directTransport(env));
    await expect(gone.inspect([missing])).rejects.toThrow(UnreachableError);
    await expect(gone.hasVolume(missing)).rejects.toThrow(UnreachableError);
    await expect(gone.remove('volume', [missing])).rejects.toThrow(UnreachableError);
  });
});
