import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { portOffsets } from '../../../../cluster/endpoints.js';
import { checkSettings } from '../../../../cluster/settings/checks.js';
import { readRemembered, rememberedSettingsPath } from '../../../../cluster/settings/load.js';
import { rememberedOf, withoutPickedPort } from '../../../../cluster/settings/page-port.js';
import { parseSettings } from '../../../../cluster/settings/sources.js';
import { statePath } from '../../../../cluster/state-path.js';
import * as protection from '../../../../scripts/access/protection.js';
import { withPickedPort } from '../../../../scripts/app/standalone/pick-page-port.js';
import { clusterDirectory, projectDirectory, writePrivateFile } from '../../../../scripts/lib/paths.js';
import { changeRecord, rememberSettings } from '../../../../scripts/state/deploy-record.js';
import { releasePorts, takeAll } from '../../../support/ports.js';
import { container, fakeDocker, ok } from '../fakes.js';

vi.mock('../../../../scripts/access/protection.js', { spy: true });

/** No real cluster has this name. */
const prefix = 'unit-test-page-port';
const [first, second] = [22_700, 22_700 + portOffsets.session];
const hosts = { 1: 'root@192.0.2.1' };

function settingsWith(context: object = {}, remembered: Record<string, unknown> = {}) {
  const own = { prefix, postgresPort: first - portOffsets.page };
  return parseSettings({ context: { ...own, ...context }, remembered: () => remembered });
}

describe('the port that start picks for the status page', () => {
  const ports = [first, second].flatMap((port) => Array.from({ length: 9 }, (_, index) => port + index));
  const pick = async (settings = settingsWith(), objects = {}, reserved: number[] = []) => {
    vi.mocked(protection.protectedPorts).mockResolvedValue(new Map([['other', reserved]]));
    const docker = fakeDocker([], () => ok(), { networks: [], ...objects });
    return withPickedPort(settings, docker);
  };

  beforeAll(async () => {
    if (!(await takeAll(ports))) throw new Error(`one of the ports ${ports.join(', ')} is in use`);
  });
  afterEach(() => {
    rmSync(clusterDirectory(prefix), { recursive: true, force: true });
  });
  afterAll(() => {
    releasePorts(ports);
  });

  it('follows from postgresPort, and gives the settings that are read once it is remembered', async () => {
    expect(await pick()).toEqual(settingsWith({}, { pagePort: first }));
  });

  it('is another one if the ninth server would find its port in use', async () => {
    const listener = createServer().listen(first + 8, '127.0.0.1');
    onTestFinished(async () => {
      await once(listener.close(), 'close');
    });
    await once(listener, 'listening');
    expect((await pick())?.healthPort).toBe(second);
  });

  it("avoids the cluster's own ports, and those that a protected cluster keeps", async () => {
    expect((await pick(settingsWith({ raftPort: first - 5 })))?.healthPort).toBe(second);
    expect((await pick(settingsWith(), {}, [first + 1]))?.healthPort).toBe(second);
  });

  it('replaces the port that an earlier start has left, or drops it if none is free', async () => {
    expect((await pick(settingsWith({}, { pagePort: 9000 })))?.healthPort).toBe(first);
    const high = { postgresPort: 65_000 };
    expect(await pick(settingsWith(high, { pagePort: 9000 }))).toEqual(settingsWith(high));
  });

  it.each([{ healthPort: 9000 }, { bindAddress: '0.0.0.0' }, { hosts }])('is not picked with %j', async (context) => {
    expect(await pick(settingsWith(context))).toBeUndefined();
  });

  it.each([
    ['a container', { containers: [container(1)] }],
    ['a volume', { volumes: [`${prefix}-primary-data`] }],
  ])('is not picked for a cluster that has lost its folder, and has %s', async (_, objects) => {
    expect(await pick(settingsWith(), objects)).toBeUndefined();
  });

  it('is not picked for a cluster that has a Terraform state', async () => {
    writePrivateFile(statePath(projectDirectory, prefix), '{"resources":[{}]}');
    expect(await pick()).toBeUndefined();
  });

  it('is forgotten without the other settings, and leaves no empty file behind', () => {
    const path = rememberedSettingsPath(projectDirectory, prefix);
    rememberSettings(prefix, { pagePort: undefined });
    expect(existsSync(clusterDirectory(prefix))).toBe(false);
    rememberSettings(prefix, { pagePort: first });
    rememberSettings(prefix, { pagePort: undefined });
    expect(existsSync(path)).toBe(false);
    rememberSettings(prefix, { nodes: 5, pagePort: first });
    rememberSettings(prefix, { pagePort: undefined });
    expect(readRemembered(path)).toEqual({ nodes: 5 });
  });

  it('is not picked for a cluster that is being restored', async () => {
    changeRecord(prefix, { restore: { to: 'latest', allowPartial: false, restorePoint: false } });
    expect(await pick()).toBeUndefined();
  });
});

describe('a remembered pagePort', () => {
  const withPage = (context: object = {}) => settingsWith(context, { pagePort: 9000 });

  it.each([{}, { nodes: 9 }, { bindAddress: '127.0.0.2' }, { bindAddress: '0:0:0:0:0:0:0:1' }])(
    'is the healthPort with %j, also for the construct',
    (context) => {
      expect(withPage(context).healthPort).toBe(9000);
      expect(checkSettings(withPage(context), 'code')).toEqual(withPage(context));
    },
  );

  it.each([
    { bindAddress: '0.0.0.0' },
    { bindAddress: '::' },
    { bindAddress: '192.0.2.1' },
    { hosts },
    { healthPort: 9100 },
  ])('has no effect with %j', (context) => {
    expect(withPage(context)).toEqual(settingsWith(context));
  });

  it('is named if it clashes with a later setting', () => {
    expect(() => withPage({ postgresPort: 9001 })).toThrow(/^healthPort = 9000 \(pagePort in settings\.json/);
  });

  it('is left out for a copy, unlike a healthPort with the same number', () => {
    expect(withoutPickedPort(withPage())).toEqual(settingsWith());
    expect(withoutPickedPort(withPage({ healthPort: 9000 })).healthPort).toBe(9000);
  });

  it('does not become a healthPort when a running cluster is adopted', () => {
    const [found, open] = [{ nodes: 5, healthPort: 9000 }, settingsWith({ bindAddress: '0.0.0.0' })];
    expect(rememberedOf(found, settingsWith(), undefined)).toEqual({ nodes: 5, pagePort: 9000 });
    expect(rememberedOf(found, open, 9000)).toEqual({ nodes: 5, pagePort: 9000 });
    expect(rememberedOf(found, open, undefined)).toEqual(found);
    expect(rememberedOf(found, settingsWith({ healthPort: 9100 }), 9000)).toEqual(found);
  });
});
