import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { DeclaredCluster } from '../../../../cluster/inventory.js';
import { parseSettings } from '../../../../cluster/settings/sources.js';

const world = vi.hoisted(() => ({
  directory: '',
  /** Undefined if the app fails. */
  clusters: undefined as DeclaredCluster[] | undefined,
  runs: 0,
  /** The prefixes that the engine has. */
  running: [] as string[],
}));

vi.mock('../../../../scripts/app/run-app.js', () => ({
  async listClusters() {
    world.runs++;
    const { UserError } = await import('../../../../scripts/lib/errors.js');
    if (world.clusters === undefined) throw new UserError('the app needs STAGE');
    return world.clusters;
  },
}));
vi.mock('../../../../scripts/access/docker.js', () => ({
  openDocker: () => ({
    objects: async (prefix: string) => Promise.resolve({ containers: world.running.filter((one) => one === prefix) }),
  }),
  answeringObjects: async () => Promise.resolve({ containers: [] }),
}));

const defaults = parseSettings({});
const shop: DeclaredCluster = {
  prefix: 'shop',
  stack: 'platform',
  settings: { ...defaults, nodes: 5, raftPort: 7100, packages: ['postgresql-17-pgvector'] },
};
const load = async () => import('../../../../scripts/app/find-cluster.js');
const find = async () => (await load()).findCluster();

function write(path: string, value: object): void {
  mkdirSync(dirname(join(world.directory, path)), { recursive: true });
  writeFileSync(join(world.directory, path), JSON.stringify(value));
}

beforeEach(() => {
  Object.assign(world, {
    directory: mkdtempSync(join(tmpdir(), 'pgraft-app-')),
    clusters: [shop],
    runs: 0,
    running: [],
  });
  write('cdktf.json', { app: 'node main.js' });
  vi.resetModules();
  vi.doMock('../../../../base/directories.mjs', async (original) => ({
    ...(await original<object>()),
    isInstalled: true,
    projectDirectory: world.directory,
  }));
  const ofDocker = ['DOCKER_HOST', 'DOCKER_CONTEXT', 'DOCKER_CERT_PATH', 'DOCKER_TLS_VERIFY'];
  for (const name of ['PGRAFT_PREFIX', 'PGRAFT_HOSTS', 'PGRAFT_HOME', ...ofDocker]) vi.stubEnv(name, undefined);
  vi.spyOn(console, 'error').mockReturnValue();
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  rmSync(world.directory, { recursive: true });
});

describe('a standalone cluster in the directory of the app', () => {
  const state = '.pgraft/pgraft/terraform.cluster.tfstate';

  beforeEach(() => {
    write(state, { resources: [{ type: 'docker_volume' }] });
    world.running = ['pgraft'];
  });

  it('is the one that commands mean if it is named', async () => {
    vi.stubEnv('PGRAFT_PREFIX', 'pgraft');
    await find();
    expect([world.runs, (await load()).isAboutApp()]).toEqual([0, false]);
    (await load()).expectStandalone('destroy');
  });

  it("gives way to the app's cluster otherwise", async () => {
    expect((await load()).isAboutApp()).toBe(true);
    await find();
    expect(process.env['PGRAFT_PREFIX']).toBe('shop');
  });

  it('is not removed unless it is named', async () => {
    const { expectStandalone } = await load();
    expect(() => {
      expectStandalone('destroy');
    }).toThrow(/^nothing was changed: destroy is for standalone clusters.*PGRAFT_PREFIX$/);
  });

  it('does not stand in for an app that has no cluster, or fails', async () => {
    world.clusters = [];
    await expect(find()).rejects.toThrow(/has no PgraftCluster.*PGRAFT_PREFIX/);
    vi.resetModules();
    world.clusters = undefined;
    await expect(find()).rejects.toThrow(/needs STAGE[^]*PGRAFT_PREFIX/);
  });
});

describe('an app that fails', () => {
  beforeEach(() => {
    world.clusters = undefined;
  });

  it('is an error if nothing else leads to a cluster', async () => {
    await expect(find()).rejects.toThrow(/needs STAGE[^]*PGRAFT_PREFIX/);
  });

  it('is an error too if the engine has some cluster of the default prefix', async () => {
    world.running = ['pgraft'];
    await expect(find()).rejects.toThrow(/needs STAGE[^]*PGRAFT_PREFIX/);
  });

  it('is a warning if it has deployed the cluster of the default prefix from here', async () => {
    write('.pgraft/pgraft/cluster.json', { firstDeploy: { attempt: 1, finished: true } });
    await find();
    expect(console.error).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('warning: the app'));
  });
});

describe('a cluster that is named, and that this checkout has created,', () => {
  beforeEach(() => {
    vi.stubEnv('PGRAFT_PREFIX', 'shop');
    write('.pgraft/shop/cluster.json', { firstDeploy: { attempt: 1, finished: true } });
  });

  it('is found without the app', async () => {
    world.running = ['shop'];
    await find();
    expect(world.runs).toBe(0);
  });

  it("is looked for on its provider's engine if this one lacks it", async () => {
    const host = `unix://${world.directory}/other.sock`;
    world.clusters = [{ ...shop, engine: JSON.stringify({ host }) }];
    await find();
    expect(process.env['DOCKER_HOST']).toBe(host);
    expect((await load()).placeFromApp()).toEqual({ DOCKER_HOST: host });
  });

  it('has the wanted settings of the app, which runs once, unless variables give them', async () => {
    world.running = ['shop'];
    vi.stubEnv('PGRAFT_NODES', '3');
    await find();
    const { withAppSettings } = await load();
    expect(await withAppSettings(defaults, ['nodes', 'raftPort'])).toEqual({ ...defaults, raftPort: 7100 });
    expect((await withAppSettings(defaults, ['packages'])).packages).toEqual(shop.settings.packages);
    expect(world.runs).toBe(1);
  });
});

it("update-postgres names the prop for an app's cluster, which reads no settings.json", async () => {
  const requestRelease = vi.fn();
  vi.doMock('../../../../scripts/operations/deploy/update-postgres.js', () => ({
    findReleases: async () => Promise.resolve({ installed: '17.6-1', newest: '17.7-1' }),
    requestRelease,
  }));
  vi.doMock('../../../../scripts/access/running-images.js', async (original) => ({
    ...(await original<object>()),
    imagesOn: async () => Promise.resolve([]),
  }));
  const log = vi.spyOn(console, 'log').mockReturnValue();
  await find();
  await (await import('../../../../scripts/commands/update-postgres.js')).run();
  expect(log.mock.lastCall?.[0]).toContain(
    "Set the prop postgresRelease to '17.7-1', then run npx --no-install pgraft-cluster deploy",
  );
  expect(requestRelease).not.toHaveBeenCalled();
});

it('--stack chooses among clusters of one prefix, and is refused if it has none', async () => {
  world.clusters = [shop, { ...shop, stack: 'staging', home: 'staging' }];
  const { findCluster, clusterInApp } = await load();
  await expect(findCluster('test')).rejects.toThrow('shop in stack platform, shop in stack staging');
  await findCluster('staging');
  expect([process.env['PGRAFT_HOME'], (await clusterInApp())?.stack]).toEqual(['staging', 'staging']);
});
