/** The access layer tells failures apart by docker's words, so they are checked against the real one. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { apiTransport } from '../../scripts/access/api-transport.js';
import { UnreachableError } from '../../scripts/access/docker-errors.js';
import { openDocker } from '../../scripts/access/docker.js';
import { Engine } from '../../scripts/access/engine.js';
import { localTransport } from '../../scripts/access/transport.js';
import { $, type Ended } from '../../scripts/lib/shell.js';
import { EngineRelay } from '../support/engine-relay.js';
import { ensureImage } from '../support/image.js';
import { docker } from '../support/shell.js';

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
  const withoutDocker = apiTransport({ ...localTransport(), run: () => Promise.reject(new Error('docker was run')) });
  const printed = ({ exitCode, stdout, stderr }: Ended) => ({ exitCode, stdout, stderr });
  const both = async (args: readonly string[], input?: string) =>
    Promise.all(
      [withoutDocker, localTransport()].map(async (way) => printed(await way.run(args, { deadline: 30_000, input }))),
    );
  const own = ['--filter', `label=${label}`];
  const labels = '{{.Label "pgtest.engine"}}\t{{.Label "none"}}';
  const exec = ['exec', '--interactive', container];

  it.each([
    ['ps', '--all', ...own, '--format', `{{.ID}}\t{{.Names}}\t{{.State}}\t{{.Image}}\t${labels}`],
    ['ps', ...own, '--filter', 'label=none', '--quiet'],
    ['ps', '--filter', `name=^/?${container}$`, '--quiet'],
    ['container', 'ls', '--all', '--quiet', '--no-trunc', ...own],
    ['volume', 'ls', '--quiet', ...own],
    ['volume', 'ls', '--filter', `name=${container}`, '--format', `{{.Name}}\t${labels}`],
    ['volume', 'ls', '--quiet', '--filter', `name=${missing}`],
    ['network', 'ls', '--no-trunc', ...own, '--format', `{{.Name}}\t{{.ID}}\t${labels}`],
    [...exec, 'sh', '-c', 'cat; echo größe; echo why >&2; exit 3'],
    [...exec, 'no-such-program'],
  ])('answers as docker does to %s %s %s %s', async (...args) => {
    const [ours, dockers] = await both(args);
    expect(ours).toEqual(dockers);
  });

  it('describes a container as docker does', async () => {
    const [ours, dockers] = await both(['container', 'inspect', container]);
    // a docker that is older than the engine gets further fields
    const [{ Id, Name, State }] = JSON.parse(dockers?.stdout ?? '') as [Record<string, unknown>];
    expect(JSON.parse(ours?.stdout ?? '')).toMatchObject([{ Id, Name, State }]);
  });

  it('carries more input and output than a socket holds', async () => {
    const input = 'größe\n'.repeat(300_000);
    const { exitCode, stdout } = await withoutDocker.run([...exec, 'cat'], { deadline: 30_000, input });
    expect([exitCode, stdout === input]).toEqual([0, true]);
  });
});

describe('an engine', () => {
  it('says that a container is absent, and still describes the others', async () => {
    expect(await failureIn(missing, 'true')).toBe('absent');
    expect(JSON.parse(await engine.inspect([missing, container]))).toMatchObject([{ Name: `/${container}` }]);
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
    const gone = new Engine('Docker', apiTransport(localTransport($, env), env));
    await expect(gone.inspect([missing])).rejects.toThrow(UnreachableError);
    await expect(gone.hasVolume(missing)).rejects.toThrow(UnreachableError);
    await expect(gone.remove('volume', [missing])).rejects.toThrow(UnreachableError);
  });
});
