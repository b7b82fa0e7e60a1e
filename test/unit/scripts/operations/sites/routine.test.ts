/** The routine commands on a played standby cluster. */
import { describe, expect, it, vi } from 'vitest';
import * as backup from '../../../../../scripts/commands/backup.js';
import * as backups from '../../../../../scripts/commands/backups.js';
import * as verify from '../../../../../scripts/commands/verify.js';
import type { Live } from '../../../../../scripts/access/open.js';
import { readCluster } from '../../../../../scripts/access/read.js';
import { maintain, maintainedSentence } from '../../../../../scripts/operations/leader/maintain.js';
import { sourceRetention } from '../../../../../scripts/operations/sites/source-retention.js';
import { recordSource } from '../../../../../scripts/state/archive-source.js';
import { problemsOf } from '../../../../../scripts/status/health.js';
import { notYetIn } from '../../../../../scripts/status/outlook.js';
import { readStatus } from '../../../../../scripts/status/read-status.js';
import { takeoverLine } from '../../../../../scripts/status/takeover.js';
import { loadOf } from '../../../../../scripts/verify/load.js';
import { verifyStandby } from '../../../../../scripts/verify/verify-standby.js';
import type { FakeSite } from '../../fake-site.js';
import { backup as store } from '../../fake-world.js';
import { followingView } from '../../status/following-view.js';
import { recordOf, restartFollowers, twoSites, type TwoSites } from './two-sites.js';

/** Runs the command's module for west, as the launcher does. */
async function type({ world, west }: TwoSites, { command, run }: typeof verify, ...args: string[]) {
  const lines: string[] = [];
  for (const method of ['log', 'error'] as const)
    vi.spyOn(console, method).mockImplementation((line: string) => lines.push(line));
  command.parse(args, { from: 'user' });
  return { status: await world.command(west, run), output: lines.join('\n') };
}

function follower(site: FakeSite, id: number) {
  const found = site.server(id).follower;
  if (found === undefined) throw new Error(`server ${id} follows no archive`);
  return found;
}

function withoutRecords(live: Live): Live {
  const exec: Live['docker']['exec'] = async (container, words, options) =>
    [...words, options.input].join(' ').includes('"$1"/*.json')
      ? { ok: false, stdout: '', problem: 'cannot fork' }
      : live.docker.exec(container, words, options);
  return { ...live, docker: { ...live.docker, exec } };
}

const unreadRecords = /cluster west: could not check whether a server is gone .*cannot fork/;

it('the status is not healthy while no majority gives the records', async () => {
  const { world, west } = twoSites();
  const view = await world.command(west, async (live) => readStatus(withoutRecords(live)));
  expect(view && problemsOf(view)).toEqual([expect.stringMatching(unreadRecords)]);
  expect(view && takeoverLine(view)).toBe('Ready to take over: not known');
});

it('the status names a server that is gone with its volume', async () => {
  const { world, west } = twoSites();
  Object.assign(west, { servers: west.servers.slice(0, 2) });
  const view = await world.command(west, readStatus);
  expect(view && problemsOf(view)).toEqual([
    expect.stringMatching(/^west-replica2: the container is missing; .* recreates it/),
  ]);
});

describe('maintain', () => {
  async function maintainFirst({ world, west }: TwoSites, through = (live: Live) => live) {
    const seen: string[] = [];
    const run = async () => {
      seen.push(...west.servers.map(({ condition }) => condition));
      return Promise.resolve(0);
    };
    const options = { node: 'primary', command: ['patch'], run, report: world.report };
    return { seen, maintained: await world.command(west, async (live) => maintain(through(live), options)) };
  }

  function idleSites(...context: Parameters<typeof twoSites>): TwoSites {
    const sites = twoSites(...context);
    sites.west.rows.push([/as sessions/, () => [{ sessions: 0 }]], [/as transactions/, () => [{ transactions: 0 }]]);
    return sites;
  }

  it('stops one server for the command, and waits until it follows again', async () => {
    const { seen, maintained } = await maintainFirst(idleSites());
    expect(seen).toEqual(['stopped', 'running', 'running']);
    expect(maintained.steps.map(({ title }) => title)).toEqual([
      '1. 0 clients of west-primary finish their transactions',
      '2. west-primary is out of service',
      'the command',
      '3. west-primary follows its source again',
    ]);
    expect(maintainedSentence(maintained)).toContain('and follows its source again.');
  });

  it('takes the only server too, and says that reads stop', async () => {
    const sites = idleSites({ nodes: 1 });
    expect((await maintainFirst(sites)).seen).toEqual(['stopped']);
    expect(sites.world.notes).toContain('west-primary is the only server, so the cluster serves no reads meanwhile');
  });

  it('goes on although the source is dead', async () => {
    const sites = idleSites();
    for (const { id } of sites.west.servers) follower(sites.west, id).notes = { silence: 9_000 };
    expect((await maintainFirst(sites)).seen).toEqual(['stopped', 'running', 'running']);
  });

  it('refuses while another server does not follow', async () => {
    const sites = idleSites();
    follower(sites.west, 2).problem = 'the archive cannot be read';
    await expect(maintainFirst(sites)).rejects.toThrow(/not healthy: west-replica1: the archive cannot be read/);
    expect(sites.world.changes).toEqual([]);
  });

  it('refuses while another server is gone with its volume', async () => {
    const sites = idleSites();
    Object.assign(sites.west, { servers: sites.west.servers.slice(0, 2) });
    await expect(maintainFirst(sites)).rejects.toThrow(/not healthy: west-replica2: the container is missing/);
    expect(sites.world.changes).toEqual([]);
  });

  it('refuses while no majority gives the records', async () => {
    const sites = idleSites();
    await expect(maintainFirst(sites, withoutRecords)).rejects.toThrow(unreadRecords);
    expect(sites.world.changes).toEqual([]);
  });

  it('counts the replay of a server that was away for long as progress', () => {
    const outlookAt = (replayed: string, lag: number) => notYetIn(followingView({ replayed, lag }), 'it lags');
    expect(outlookAt('0/2', 900)).not.toEqual(outlookAt('0/3', 900));
    // a source that writes must not prolong the wait for something else
    expect(outlookAt('0/2', 0)).toEqual(outlookAt('0/3', 0));
  });
});

describe('backup --new-s3-keys', () => {
  const secretsOf = (west: FakeSite) => [
    recordOf(west).following?.archive.s3?.secret,
    ...west.servers.map((server) => server.follower?.secret),
  ];

  async function sendKeys(sites: TwoSites) {
    vi.stubEnv('PGRAFT_S3_SECRET', 'next');
    return type(sites, backup, '--new-s3-keys');
  }

  it('gives the record and every server the keys, and keeps their data and their delay', async () => {
    const sites = twoSites();
    const { west } = sites;
    for (const { id } of west.servers) follower(west, id).delay = 3_600;
    expect((await sendKeys(sites)).status).toBe(0);
    expect(secretsOf(west)).toEqual(['next', 'next', 'next', 'next']);
    for (const { id } of west.servers) expect(follower(west, id)).toMatchObject({ copy: 'first', delay: 3_600 });
  });

  it.each<[string, (sites: TwoSites) => unknown, string]>([
    ['the store refuses them', ({ world }) => (world.storeProblem = '403'), 'the servers keep their S3 keys'],
    ['a server is down', ({ west }) => (west.server(3).condition = 'stopped'), 'would keep the old keys'],
    ['a replay is paused', ({ west }) => (follower(west, 2).isPaused = true), 'west-replica1 is paused'],
  ])('changes nothing if %s', async (_, arrange, cause) => {
    const sites = twoSites();
    arrange(sites);
    await expect(sendKeys(sites)).rejects.toThrow(cause);
    expect(sites.world.changes).toEqual([]);
  });

  it('fails if one server cannot read the store with them', async () => {
    const sites = twoSites();
    sites.world.before(/west 2 follow poll/, () => (follower(sites.west, 2).problem = 'the archive cannot be read'));
    await expect(sendKeys(sites)).rejects.toThrow('west-replica1 has the new keys, but the archive cannot be read');
  });

  it('names a server that could not try them', async () => {
    const sites = twoSites();
    restartFollowers([sites.west.server(2)], Infinity, { isCrash: true });
    const written = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    const { status, output } = await sendKeys(sites);
    expect([output, ...written.mock.calls.map(([text]) => text)].join('\n')).toContain(
      'warning: west-replica1 has the new keys, but serves no reads',
    );
    expect(status).toBe(0);
  });

  it('fails so too if that server restarts meanwhile', async () => {
    const sites = twoSites();
    sites.world.before(/west 2 follow poll/, () => {
      follower(sites.west, 2).problem = 'the archive cannot be read';
      restartFollowers([sites.west.server(2)], 2_000);
    });
    await expect(sendKeys(sites)).rejects.toThrow('west-replica1 has the new keys, but the archive cannot be read');
  });
});

describe('backups', () => {
  it("lists the source's, and says whose they are", async () => {
    const sites = twoSites();
    const { status, output } = await type(sites, backups);
    expect(output).toMatch(
      new RegExp(`^F .* full, [^]*Cluster west follows archive ${sites.archive} of cluster east.`),
    );
    expect(status).toBe(0);
  });

  it('lists its own on a former primary, as restore reads those', async () => {
    const sites = twoSites();
    await sites.promote();
    await sites.follow(sites.east);
    const { status, output } = await type({ ...sites, west: sites.east }, backups);
    expect(output).toMatch(new RegExp(`Archive ${sites.archive} was read[^]*follows archive west-`));
    expect(status).toBe(0);
  });
});

describe('verify', () => {
  it('passes without a change, and does not claim that the servers are the same', async () => {
    const sites = twoSites();
    const { status, output } = await type(sites, verify);
    expect(output).toMatch(/Not covered:\n- .* not compared[^]*passed: no page is damaged on 3 servers/);
    expect([status, sites.world.changes]).toEqual([0, []]);
  });

  it('names a damaged page, and a repair that a standby cluster has', async () => {
    const sites = twoSites();
    sites.west.server(2).damaged.push('base/5/1259', 'base/5/2600');
    const { status, output } = await type(sites, verify);
    expect(output).toMatch(
      /west-replica1: wrong page checksum in base\/5\/1259, first in block 3[^]*follow -- --again/,
    );
    expect([status, output]).toEqual([1, expect.stringContaining('2 findings on west-replica1')]);
  });

  it.each<[string, (sites: TwoSites) => unknown]>([
    ['is down', ({ west }) => (west.server(1).condition = 'stopped')],
    ['is gone with its volume', ({ west }) => Object.assign(west, { servers: west.servers.slice(1) })],
    ['fails to read its files', ({ world }) => world.fail(/west 1 .*pg_basebackup/)],
  ])('is incomplete if a server %s', async (_, arrange) => {
    const sites = twoSites();
    arrange(sites);
    const { status, output } = await type(sites, verify);
    expect([status, output]).toEqual([3, expect.stringMatching(/not all could be checked on west-primary$/)]);
  });

  it('is abandoned while no majority gives the records', async () => {
    const { world, west } = twoSites();
    const options = { report: world.report, end: new AbortController().signal, load: loadOf({}) };
    const verifying = world.command(west, async (live) => verifyStandby(withoutRecords(live), options));
    await expect(verifying).rejects.toThrow(unreadRecords);
  });
});

describe('a reader for which the replay waits', () => {
  it('does not hold up a move, although it begins after the demotion', async () => {
    const { world, west, promote } = twoSites();
    world.before(/demotion archive/, () => {
      for (const { id } of west.servers) follower(west, id).hasReader = true;
    });
    await promote();
    expect(world.changesLike(/end readers/)).toHaveLength(3);
  });

  it('is ended before the replay is paused for a promotion to a time', async () => {
    const { world, west, promote } = twoSites();
    follower(west, 1).hasReader = true;
    await promote({ force: true, time: '1800000000' });
    expect(world.changesLike(/west 1 (end readers|promotion hold)/)).toEqual([
      'west 1 end readers',
      'west 1 promotion hold',
    ]);
  });
});

it('is not taken for an outage when its entry points need ten seconds to answer', async () => {
  const { world, west } = twoSites();
  const view = await world.command(west, async (live) => {
    const exec: typeof live.docker.exec = async (container, words, options) =>
      words.includes('state') && options.deadline < 10_000
        ? { ok: false, stdout: '', problem: 'no answer in time', timedOut: true }
        : live.docker.exec(container, words, options);
    return readCluster({ ...live, docker: { ...live.docker, exec } });
  });
  expect(view && problemsOf(view)).toEqual([]);
});

it('the status of an emptied server names start, which has it follow again', async () => {
  const { world, west } = twoSites();
  west.server(2).loseVolume();
  const view = await world.command(west, readStatus);
  expect(view && problemsOf(view)).toEqual([
    expect.stringMatching(/^west-replica1: .*volume is empty, so run npm start/),
  ]);
  await world.start(west);
  expect(follower(west, 2).copy).toBe('first');
});

it.each(['east', 'west'] as const)('the status of %s names the ways out when every volume is empty', async (name) => {
  const { world, [name]: site } = twoSites();
  const advice = async () => {
    const view = await world.command(site, readStatus);
    return view && problemsOf(view).filter((problem) => problem.startsWith('no server has data'));
  };
  for (const id of [1, 2]) site.server(id).loseVolume();
  expect(await advice()).toEqual([]);
  site.server(3).loseVolume();
  expect(await advice()).toEqual([expect.stringMatching(/first deploy.*restore .*--to latest.*destroy/)]);
});

it("the source's retention is that of its record, or else the standby cluster's own", () => {
  const { east, west } = twoSites({ backup: { ...store, days: 7 } }, { backup: { ...store, days: 60 } });
  expect(sourceRetention(west.cluster)).toEqual({ days: 7, isKnown: false });
  recordSource(east.cluster);
  expect(sourceRetention(west.cluster)).toEqual({ days: 60, isKnown: true });
});
