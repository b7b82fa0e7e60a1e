import { describe, expect, it } from 'vitest';
import type { Live } from '../../../../../scripts/access/open.js';
import { readExistingCluster } from '../../../../../scripts/access/read.js';
import type { Sql } from '../../../../../scripts/access/sql.js';
import { awaitHarmless } from '../../../../../scripts/operations/drill/readiness.js';
import { drill } from '../../../../../scripts/operations/leader/drill.js';
import { preferPrimary } from '../../../../../scripts/operations/leader/prefer.js';
import { switchover } from '../../../../../scripts/operations/leader/switchover.js';
import { restartServer } from '../../../../../scripts/operations/members/restart-server.js';
import { prepareReplacement } from '../../../../../scripts/operations/members/roll.js';
import { declared, FakeGroup, fakeLock } from '../../fake-group.js';
import { silentReport } from '../../fakes.js';

const who = 'app (liquibase) changes the schema';

/** @param began the second at which the migration's open transaction began; undefined without one. It may throw. */
function migrating(servers: number, began: (second: number) => number | undefined = () => -60) {
  const group = new FakeGroup(servers);
  const { done, clock, live: plain } = group;
  const start = clock.now();
  const second = () => (clock.now() - start) / 1000;
  const query: Sql['query'] = async (endpoint, text, options) => {
    if (!text.includes('marks_migrations')) return plain.sql?.query(endpoint, text, options) ?? [];
    const at = began(second());
    if (at === undefined) return [];
    if (text.includes('pg_terminate_backend')) done.push('terminate');
    return [{ who, seconds: second() - at, ended: true }];
  };
  const docker = { ...plain.docker, stop: async () => Promise.resolve(void done.push('stop')) };
  const live: Live = { ...plain, docker, sql: { query, close: () => undefined } };
  const report = { ...silentReport(), note: (line: string) => void done.push(line) };
  return { group, done, live, report, second };
}

type Migrating = ReturnType<typeof migrating>;

const silent = () => {
  throw new Error('too many clients');
};

async function roll({ group, live, report }: Migrating, limits: Record<string, string> = {}): Promise<void> {
  for (const server of group.servers.slice(1)) server.definition = 'new';
  const about = { prefix: 'pgraft', node: 1, container: 'pgraft-primary', raftAddress: 'pgraft-primary:7001' };
  await prepareReplacement(
    { hook: 'roll', ...about, present: 'yes', containerId: 'id-1' },
    {
      ...{ live, report, lock: fakeLock(), now: () => Date.now(), expectRun: () => undefined },
      cluster: declared(group.servers.length, { limits }, 'new'),
      expectAgreement: async () => Promise.resolve(),
    },
  );
}

async function restart({ live, report }: Migrating, lowers = false): Promise<void> {
  const server = { id: 1, container: 'pgraft-primary', settings: ['x'], lowers };
  await restartServer(server, { live, report });
}

describe('a migration that does not end', () => {
  const moves: [string, number, (cluster: Migrating) => Promise<unknown>][] = [
    ['a switchover', 3, async ({ live, report }) => switchover(live, { report })],
    ['the drill', 3, async ({ live, report }) => drill(live, report)],
    [
      'a fault of the drill',
      3,
      async ({ live }) =>
        awaitHarmless(live, await readExistingCluster(live), new AbortController().signal, () => undefined),
    ],
    ['a roll', 3, roll],
    ['the roll of a single server', 1, roll],
    ['a roll that lowers a limit', 3, async (cluster) => roll(cluster, { max_connections: '50' })],
    ['a restart', 3, restart],
    ['the restart of a single server', 1, restart],
    ['a restart that lowers a limit', 3, async (cluster) => restart(cluster, true)],
  ];

  it.each(moves)('stops %s after half a minute, and is named with a way on', async (_, servers, move) => {
    const cluster = migrating(servers);
    await expect(move(cluster)).rejects.toThrow(
      /^waited 30s for migrations to end; last seen: app \(liquibase\) changes the schema; .*pg_terminate_backend/,
    );
    expect(cluster.done).toEqual([]);
  });

  it('is waited for only once at the end of a deploy, which warns that the servers will not wait', async () => {
    const { live, report, done, second } = migrating(3);
    const sql: Sql = {
      query: async (endpoint, text, options) =>
        text.includes('preferred_primary') ? [] : (live.sql?.query(endpoint, text, options) ?? []),
      close: () => undefined,
    };
    await preferPrimary({
      ...{ cluster: declared(3, { preferredPrimary: 2 }), hook: undefined, storedBy: undefined, healthy: undefined },
      ...{ docker: live.docker, report },
      withLive: async (work) => work({ ...live, sql }),
    });
    expect(done).toEqual([expect.stringMatching(/^warning: .*\(liquibase\).*which ends a migration that still runs$/)]);
    expect(second()).toBeCloseTo(30);
  });
});

describe('a switchover', () => {
  it('neither waits nor reports a step without a migration', async () => {
    const { live, report, second } = migrating(3, () => undefined);
    await switchover(live, { report });
    expect([second(), report.titles.filter((title) => title.includes('migration'))]).toEqual([0, []]);
  });

  it.each([
    ['one transaction', 20, (now: number) => (now < 20 ? 0 : undefined)],
    ['one that ends just in time', 29.8, (now: number) => (now < 29.8 ? 0 : undefined)],
    ['steps with gaps between them', 19, (now: number) => (now < 19 && now % 2 < 1 ? now : undefined)],
  ])('waits for the end of a migration: %s', async (_, end, began) => {
    const { live, report, done, second } = migrating(3, began);
    await switchover(live, { report });
    expect(done).toEqual(['transfer 1 -> 2']);
    expect(second()).toBeGreaterThan(end);
  });

  it('is refused if the primary does not tell', async () => {
    const { live, report, done } = migrating(3, silent);
    await expect(switchover(live, { report })).rejects.toThrow(/does not tell .*too many clients.* -- --force/);
    expect(done).toEqual([]);
  });
});

describe('a forced switchover', () => {
  it('ends a long migration at once, and names it', async () => {
    const { live, report, done, second } = migrating(3);
    await switchover(live, { report, force: true });
    expect([second(), done]).toEqual([0, ['terminate', `ended by --force: ${who}`, 'transfer 1 -> 2']]);
  });

  it('lets a short one finish', async () => {
    const { live, report, done } = migrating(3, (now) => (now < 3 ? 0 : undefined));
    await switchover(live, { report, force: true });
    expect(done).toEqual(['transfer 1 -> 2']);
  });

  it('waits no more than five seconds for short ones in a row', async () => {
    const { live, report, done, second } = migrating(3, (now) => now);
    await switchover(live, { report, force: true });
    expect(done).toContain(`ended by --force: ${who}`);
    expect(second()).toBeCloseTo(5);
  });

  it('goes on and says so if the primary does not tell', async () => {
    const { live, report, done } = migrating(3, silent);
    await switchover(live, { report, force: true });
    expect(done).toEqual([expect.stringMatching(/^possibly ended by --force .*too many clients/), 'transfer 1 -> 2']);
  });
});

it('a single server that does not tell is replaced with a warning, because that may be the remedy', async () => {
  const cluster = migrating(1, silent);
  await roll(cluster);
  expect(cluster.done).toEqual([expect.stringMatching(/^warning: pgraft-primary does not tell .*too many clients/)]);
});
