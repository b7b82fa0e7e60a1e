/** The access layer tells failures apart by docker's words, so they are checked against the real one. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { UnreachableError } from '../../scripts/access/docker-errors.js';
import { openDocker } from '../../scripts/access/docker.js';
import { Engine } from '../../scripts/access/engine.js';
import { localTransport } from '../../scripts/access/transport.js';
import { $ } from '../../scripts/lib/shell.js';
import { EngineRelay } from '../support/engine-relay.js';
import { ensureImage } from '../support/image.js';
import { docker } from '../support/shell.js';

const container = `pgtest-engine-${process.pid}`;
const missing = `${container}-missing`;
const scripts = openDocker();
const engine = scripts.engineOf(container);
const failureIn = async (name: string, ...command: string[]) => {
  const { ok, failure = 'its own' } = await scripts.exec(name, command, { deadline: 30_000 });
  return ok ? 'none' : failure;
};

beforeAll(async () => {
  const idle = ['--network', 'none', '--no-healthcheck', '--entrypoint', 'sleep', ensureImage(), '300'];
  await docker('run', '--detach', '--name', container, ...idle);
});
afterAll(async () => {
  await docker('rm', '--force', '--volumes', container);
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
    const gone = new Engine('Docker', localTransport($({ env: { ...process.env, ...relay.environment } })));
    await expect(gone.inspect([missing])).rejects.toThrow(UnreachableError);
    await expect(gone.hasVolume(missing)).rejects.toThrow(UnreachableError);
    await expect(gone.remove('volume', [missing])).rejects.toThrow(UnreachableError);
  });
});
