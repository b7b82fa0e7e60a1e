/** A seccomp profile that denies kill stands for AppArmor, which forbids signals in containers on Ubuntu 26.04. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { Engine } from '../../../scripts/access/engine.js';
import { askParts } from '../../../scripts/access/observation.js';
import { trySignals } from '../../../scripts/access/signals.js';
import { directTransport } from '../../../scripts/access/transport.js';
import { ensureImage } from '../../support/image.js';
import { docker } from '../../support/node-container.js';

const image = ensureImage();
const prefix = `pgsignal-${randomUUID().slice(0, 8)}`;
const folder = mkdtempSync(join(tmpdir(), 'pgsignal-'));
const profile = join(folder, 'no-kill.json');
const withoutKill = ['--security-opt', `seccomp=${profile}`];
const running = { allowed: `${prefix}-allowed`, denied: `${prefix}-denied` };

/** @param options of its new containers */
function engineWith(options: readonly string[]): Engine {
  const direct = directTransport();
  return new Engine('Docker', {
    ...direct,
    spawn: ([verb = '', ...rest], how) => direct.spawn([verb, '--label', prefix, ...options, ...rest], how),
  });
}

beforeAll(() => {
  const syscalls = [{ names: ['kill'], action: 'SCMP_ACT_ERRNO' }];
  writeFileSync(profile, JSON.stringify({ defaultAction: 'SCMP_ACT_ALLOW', syscalls }));
  const idle = ['--detach', '--rm', '--network', 'none', '--no-healthcheck', '--entrypoint', 'sleep', image, '600'];
  docker(['run', '--name', running.allowed, ...idle]);
  docker(['run', '--name', running.denied, ...withoutKill, ...idle]);
});

afterEach(() => {
  expect(docker(['ps', '--quiet', '--filter', `label=${prefix}`]).trim(), 'what still runs').toBe('');
});

afterAll(() => {
  rmSync(folder, { recursive: true });
  docker(['rm', '--force', ...Object.values(running)]);
});

it('an ordinary engine allows signals', async () => {
  expect(await trySignals(engineWith([]), image)).toEqual({ kind: 'allowed' });
});

it('a new container shows that they are denied', async () => {
  expect(await trySignals(engineWith(withoutKill), image)).toEqual({ kind: 'denied', scope: 'container' });
});

it('docker exec shows that they are denied there alone', async () => {
  const engine = engineWith([]);
  // seccomp cannot tell the processes of one container apart
  engine.exec = async (_, ...rest) => engineWith([]).exec(running.denied, ...rest);
  expect(await trySignals(engine, image)).toEqual({ kind: 'denied', scope: 'exec' });
});

it('a container that does not start proves nothing', async () => {
  expect(await trySignals(engineWith([]), `${prefix}:absent`)).toEqual({
    kind: 'unknown',
    problem: expect.stringContaining('No such image') as unknown,
  });
});

it.each(['allowed', 'denied'] as const)('the observation of a running container says "%s"', async (verdict) => {
  const parts = await askParts(engineWith([]), running[verdict], ['signal', 'version'], { deadline: 60_000 });
  expect(parts).toMatchObject({ signal: { ok: true, stdout: `${verdict}\n` }, version: { ok: true, stdout: '' } });
});
