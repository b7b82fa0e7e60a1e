/** Twenty of the patterns that extension/core/policy_links_test.c simulates. In each, a majority reach each other. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { WriteLoad } from '../support/write-load.js';
import { application, FaultCluster } from './fault-cluster.js';
import { during } from './fault.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { breakLinks } from './verbs/links.js';
import { unhurried, verify, whole } from './verify.js';

/** A is the primary when the links break. `next` has the servers that could commit without them. */
interface Pattern {
  readonly what: string;
  readonly links: string;
  readonly next: string;
}

const ofThree: readonly Pattern[] = [
  { what: 'the primary reaches only a standby that cannot stream', links: 'A>C C>A B>A:postgres', next: 'BC' },
  { what: 'no standby can stream', links: 'BC>A:postgres', next: 'BC' },
  { what: 'no standby can stream, and one is not heard', links: 'BC>A:postgres C>A:raft', next: 'BC' },
  { what: 'no standby can stream, and one does not hear', links: 'BC>A:postgres A>B:raft', next: 'BC' },
  { what: 'the primary is heard, and hears nobody', links: 'BC>A:raft', next: 'BC' },
  { what: 'the primary hears, and is not heard', links: 'A>BC:raft', next: 'BC' },
  { what: 'the primary has one direction to each standby', links: 'A>B:raft C>A:raft', next: 'BC' },
  { what: 'PostgreSQL is cut off both ways', links: 'BC>A:postgres A>BC:postgres', next: 'BC' },
  { what: 'the standbys are apart', links: 'B>C C>B', next: 'A' },
  { what: 'the primary and one standby are apart', links: 'A>C C>A', next: 'A' },
  { what: 'a standby can dial nobody', links: 'C>AB', next: 'A' },
  { what: 'nobody can dial a standby', links: 'AB>C', next: 'A' },
];

const ofFive: readonly Pattern[] = [
  { what: 'the primary keeps its lease, and one stream', links: 'DE>A A>DE B>A:postgres', next: 'BCDE' },
  { what: 'one standby can stream', links: 'BDE>A:postgres', next: 'BCDE' },
  { what: 'the one that streams has no followers either', links: 'CDE>AB:postgres', next: 'CDE' },
  { what: 'the one that streams cannot be elected', links: 'CDE>A:postgres B>DE:raft C>B:raft', next: 'CDE' },
  { what: 'the primary reaches one server of the majority', links: 'DE>AB AB>DE C>AB:postgres', next: 'CDE' },
  { what: 'two servers are heard, and hear only each other', links: 'CDE>AB:raft', next: 'CDE' },
  { what: 'two standbys are cut off', links: 'DE>ABC ABC>DE', next: 'A' },
  { what: 'one standby cannot stream, and one is not heard', links: 'D>A:postgres E>ABCD:raft', next: 'A' },
];

const deadline = 120_000;
/** Longer than a primary waits for a confirmation (R28), and than the picture takes to show a broken link. */
const rest = 12_000;

describe.each([
  { size: 3, patterns: ofThree },
  { size: 5, patterns: ofFive },
])('S8: $size servers come to rest at a primary that commits', ({ size, patterns }) => {
  let cluster: FaultCluster;
  let load: WriteLoad;

  beforeAll(async () => {
    cluster = await FaultCluster.form(size, { settings: "shared_buffers = '32MB'" });
    await whole(cluster, deadline, unhurried);
    const patience = { connect: 2_000, statement: 5_000 };
    const slowly = { clients: 1, pace: 200, retry: unhurried, patience };
    load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, ...slowly });
  });
  saveLogsOfFailed('broken-links', () => cluster);
  afterAll(async () => {
    await load.end().finally(() => {
      cluster.remove();
    });
  });

  /** The newest primary, and for how long it has acknowledged writes that were sent after `since`. */
  function newestPrimary(since: number) {
    const writes = load.acknowledgedWrites().filter(({ sent }) => sent > since);
    const last = writes.at(-1);
    const first = writes.find(({ promotion }) => promotion === last?.promotion);
    return { id: last?.server, lasted: (last?.acknowledged ?? 0) - (first?.acknowledged ?? 0) };
  }

  const cases = patterns.map((pattern) => [pattern.what, pattern] as const);
  it.each(cases)('when %s', { timeout: 3 * deadline }, async (_, { links, next }) => {
    const primary = await cluster.primary();
    const servers = [primary, ...cluster.others(primary)];
    const { id } = await during(breakLinks(cluster, links, servers), async () => {
      const since = performance.now();
      const look = () => newestPrimary(since);
      return eventually('lasting commits', look, ({ lasted }) => lasted > rest, deadline);
    });
    expect(await verify(cluster, load, deadline, unhurried)).toMatchObject({ lost: [], stale: [], stuck: undefined });
    expect(next).toContain('ABCDE'[servers.findIndex((server) => server.id === id)]);
  });
});
