/** Every command in every mode: the table, and whole commands on played clusters. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command as Parser } from 'commander';
import prettier from 'prettier';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { commands } from '../../../../../base/commands.mjs';
import { modes, readMode, type Mode } from '../../../../../scripts/access/mode.js';
import { siteRecord } from '../../../../../scripts/access/site.js';
import { recordFile, versionFile } from '../../../../../scripts/access/image/paths.js';
import { isRefusal } from '../../../../../scripts/lib/errors.js';
import { clusterDirectory, projectDirectory, writePrivateFile } from '../../../../../scripts/lib/paths.js';
import { changeCluster } from '../../../../../scripts/operations/entry/change-cluster.js';
import { commandModes, refusalOf, type Command } from '../../../../../scripts/operations/entry/command-modes.js';
import { admit, prepareAndEnter } from '../../../../../scripts/operations/entry/enter.js';
import { withModesTable } from '../../../../../scripts/operations/entry/modes-table.js';
import { beginFirstDeploy, changeRecord } from '../../../../../scripts/state/deploy-record.js';
import { secretsPath } from '../../../../../scripts/state/secrets.js';
import type { FakeSite } from '../../fake-site.js';
import { FakeWorld } from '../../fake-world.js';
import { recordOf, twoSites, type TwoSites } from '../sites/two-sites.js';

const names = Object.keys(commandModes) as Command[];
const refusedIn = (mode: Mode) => names.filter((name) => commandModes[name][mode] !== 'run');

const needingPrimary = [
  ...['switchover', 'maintain', 'verify', 'reinit', 'drill', 'backup', 'restore --database'],
  ...['backup --new-s3-keys', 'rotate-key', 'rotate-password', 'import', 'dump'],
];

const routine = ['maintain', 'verify', 'backup --new-s3-keys'];

/** Written out, because a further refusal may break a promise of a release. */
const expected: Record<Mode, readonly string[]> = {
  absent: [...needingPrimary, 'follow', 'promote', 'promote --unfence', 'rotate-tls', 'recover', 'adopt'],
  forming: [],
  restoring: [],
  serving: [],
  following: [...needingPrimary.filter((name) => !routine.includes(name)), 'promote --unfence', 'recover', 'adopt'],
  promoting: [...needingPrimary, 'promote --unfence'],
  demoted: [...needingPrimary, 'promote', 'recover', 'adopt'],
  upgrading: needingPrimary,
  unknown: [],
};

const words: Partial<Record<Mode, RegExp>> = {
  absent: /^there is no cluster \w+/,
  following: /^nothing was changed: cluster west is a standby of cluster east, /,
  promoting: /^nothing was changed: cluster west is being promoted, /,
  demoted: /^nothing was changed: cluster east is demoted in favour of cluster west, /,
  upgrading: /^nothing was changed: cluster east is in a major upgrade of PostgreSQL, /,
};

describe('the table', () => {
  it.each(modes)('refuses in the mode %s only what cannot work there', (mode) => {
    expect(refusedIn(mode).sort()).toEqual([...expected[mode]].sort());
  });

  it.each(modes.filter((mode) => expected[mode].length > 0))('names a command that runs in the mode %s', (mode) => {
    for (const name of refusedIn(mode)) {
      const refusal = refusalOf(name, 'db', { mode, isHalfway: false, site: {} }) ?? '';
      const advised = [...refusal.matchAll(/npm (?:run )?([a-z-]+)/g)].map(([, command]) => command ?? '');
      expect(Object.keys(commands)).toEqual(expect.arrayContaining(advised));
      expect(advised.filter((command) => !expected[mode].includes(command))).not.toEqual([]);
    }
  });

  it('is what npm run docs has put into commands.md', async () => {
    const filepath = join(projectDirectory, 'docs/reference/commands.md');
    const page = readFileSync(filepath, 'utf8');
    const options = { ...(await prettier.resolveConfig(filepath)), filepath };
    expect(page).toBe(await prettier.format(withModesTable(page), options));
  });
});

function undeclared(site: FakeSite): FakeSite {
  for (const { files } of site.servers) files.delete(recordFile('declaration'));
  beginFirstDeploy(site.prefix);
  return site;
}

/** Each gives the cluster that is in that mode. */
const arrange: Record<Mode, (sites: TwoSites) => FakeSite | Promise<FakeSite>> = {
  absent: ({ east }) => Object.assign(east, { isDestroyed: true }),
  forming: ({ east }) => undeclared(east),
  restoring({ east }) {
    changeRecord(east.prefix, { restore: { to: 'latest', allowPartial: false, restorePoint: false } });
    return undeclared(east);
  },
  serving: ({ east }) => east,
  following: ({ west }) => west,
  async promoting({ world, west, promote }) {
    await world.interrupt(/west 2 promotion end/, promote);
    return west;
  },
  async demoted({ east, promote }) {
    await promote();
    return east;
  },
  async upgrading({ world, east }) {
    east.redeclare({ postgresVersion: 18 });
    await world.interrupt(/session commit/, async () => world.hook(east, 'join'));
    return east;
  },
  unknown({ east }) {
    for (const id of [2, 3]) east.server(id).condition = 'silent';
    return east;
  },
};

const typed: Partial<Record<Command, readonly string[]>> = {
  maintain: ['replica1'],
  reinit: ['replica1'],
  recover: ['replica1'],
  'rotate-password': ['app'],
  import: ['postgresql://postgres@127.0.0.1:1/shop'],
  dump: ['--database', 'app', '--file', 'app.sql'],
  'backup --new-s3-keys': ['--new-s3-keys'],
  'promote --unfence': ['--unfence'],
  'restore --database': ['--database', 'app', '--into', 'before', '--to', 'latest'],
};

async function load(name: string): Promise<{ command: Parser; run: () => Promise<number> }> {
  const [file = ''] = name.split(' ');
  return import(`../../../../../scripts/commands/${file}.ts`) as ReturnType<typeof load>;
}

// now, so that no test's deadline has to cover their compilation
await Promise.all(expected.absent.map(load));

/** Runs the command's module, as the launcher does. */
async function type(world: FakeWorld, site: FakeSite, name: Command) {
  const { command, run } = await load(name);
  const errors: string[] = [];
  vi.spyOn(console, 'error').mockImplementation((line: string) => errors.push(line.replace(/^error: /, '')));
  vi.spyOn(console, 'log').mockImplementation(() => undefined);
  command.parse(typed[name] ?? [], { from: 'user' });
  const status = await world.command(site, run).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
    errors.push(error.message);
    return 1;
  });
  return { status, error: errors.join('\n') };
}

describe('a played cluster', () => {
  it.each(modes)('in the mode %s admits or refuses each command, and changes nothing', async (mode) => {
    const sites = twoSites();
    const { world } = sites;
    const site = await arrange[mode](sites);
    const before = [...world.changes];
    await world.command(site, async ({ prefix, docker }) => {
      expect((await readMode(prefix, docker)).mode).toBe(mode);
      for (const name of names.filter((one) => !expected[mode].includes(one))) await admit(name, prefix, docker);
    });
    for (const name of refusedIn(mode)) {
      const status = name !== 'verify' ? 1 : mode === 'absent' ? 2 : 3;
      const error = expect.stringMatching(words[mode] ?? /^$/) as string;
      expect(await type(world, site, name), name).toEqual({ status, error });
    }
    expect(world.changes).toEqual(before);
  });

  it('is promoted and follows again by the whole commands', async () => {
    const { world, east, west } = twoSites();
    expect(await type(world, west, 'follow')).toEqual({ status: 0, error: '' });
    expect(await type(world, west, 'promote')).toEqual({ status: 0, error: '' });
    expect(await type(world, west, 'promote')).toEqual({
      status: 1,
      error: expect.stringContaining('nothing to promote') as string,
    });
    expect(await type(world, east, 'follow')).toEqual({ status: 0, error: '' });
    expect([west.primary !== undefined, recordOf(east).following?.source]).toEqual([true, 'west']);
  });

  it('is backed up while its demotion is only recorded, since it still has a primary', async () => {
    const { world, east } = twoSites();
    east.store(siteRecord, { demotion: { id: 'a', target: 'west', voters: [1, 2, 3] } });
    expect(await type(world, east, 'backup')).toMatchObject({ status: 0 });
    expect(world.changesLike(/backup$/)).toEqual(['east 1 backup']);
  });

  it('of a newer version is refused for that, although its records have another form', async () => {
    const { world, west } = twoSites();
    for (const { files } of west.servers) {
      files.set(versionFile, '99.0.0');
      files.set(recordFile('site'), JSON.stringify({ name: 'site', revision: 1, value: 'of a later form' }));
    }
    expect((await type(world, west, 'switchover')).error).toContain('get pgraft-cluster 99.0.0 or newer');
  });

  it('leaves no spinner running when verify is refused at a terminal', async () => {
    const { world, east, promote } = twoSites();
    await promote();
    const { isTTY } = process.stderr;
    process.stderr.isTTY = true;
    onTestFinished(() => {
      process.stderr.isTTY = isTTY;
    });
    const [begun, ended] = [vi.spyOn(globalThis, 'setInterval'), vi.spyOn(globalThis, 'clearInterval')];
    expect(await type(world, east, 'verify')).toMatchObject({ status: 3 });
    expect(ended).toHaveBeenCalledTimes(begun.mock.calls.length);
  });

  it('that is absent still has a secrets file named that cannot be read', async () => {
    const { world, east } = twoSites();
    east.isDestroyed = true;
    const work = async () => {
      writePrivateFile(secretsPath('east'), '{');
      return changeCluster('switchover', 'switchover', async () => Promise.resolve());
    };
    await expect(world.command(east, work)).rejects.toThrow('secrets.json is damaged');
  });

  it('gets no directory from a command whose preparation fails', async () => {
    const world = new FakeWorld();
    const site = world.addCluster('db');
    const prepare = async () => Promise.reject(new Error('the port is taken'));
    const start = async () => prepareAndEnter('start', { prefix: 'db', what: 'start' }, prepare);
    await expect(world.command(site, start)).rejects.toThrow('the port is taken');
    expect(existsSync(clusterDirectory('db'))).toBe(false);
  });
});
