import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { major } from '../../support/postgres-version.js';
import { docker, setUp, tearDown } from './node-container.js';
import * as forked from './forked-nodes.js';
import { dataDir, source, target } from './forked-nodes.js';
import { notFound } from './not-found.js';

let incarnation: string;
let lost: string;

beforeAll(async () => {
  setUp();
  await forked.setUpSource();
});
afterAll(() => {
  source.dispose();
  tearDown();
});
afterEach(() => {
  target.dispose();
});

async function fork(how?: Parameters<typeof forked.fork>[0]): Promise<void> {
  forked.answerAs({});
  forked.keepWal('256MB');
  ({ lost } = await forked.fork(how));
  incarnation = target.exec(['cat', `${dataDir}/pgraft.incarnation`]);
}

/** Its log since it was created. */
const has = (text: string): boolean => target.log().includes(text);

describe('R19: data that has forked is rewound', () => {
  beforeEach(async () => fork());

  it.each(['INT', 'KILL'] as const)('after the end of its primary by SIG%s', async (signal) => {
    forked.request('rewind');
    await forked.stopPostmaster(signal);
    await forked.expectRejoined(incarnation);
    expect(has('pg_rewind: Done!')).toBe(true);
    expect(forked.rejoinSays('how')).toBe('rewind');
    expect(has('automatic recovery in progress')).toBe(signal === 'KILL');
  });

  it('R27: and no segment is left with two names', async () => {
    forked.request('rewind');
    await forked.stopPostmaster('KILL');
    await forked.expectRejoined(incarnation);
    expect(forked.rejoinSays('how')).toBe('rewind');
    expect(target.exec(['find', `${dataDir}/pg_wal`, '-type', 'f', '-links', '+1'])).toBe('');
    expect(has('a file of its own')).toBe(false);
  });

  it('and cloned when recovery does not reach the end of WAL that the server had reported', async () => {
    forked.request('rewind', { end: target.sql('SELECT pg_current_wal_insert_lsn() + 100000') });
    await forked.stopPostmaster('KILL');
    await forked.expectRejoined(incarnation);
    expect(has('before the end of WAL')).toBe(true);
    expect(forked.rejoinSays('how')).toBe('clone');
  });

  it('when it ran as a standby on its own history again', async () => {
    await forked.stopPostmaster('KILL', 'database system is ready to accept read-only connections');
    await target.reaches({ phase: 'running' });
    expect(forked.rowsOf(target)).toContain(lost);
    forked.request('rewind');
    await forked.stopPostmaster('INT');
    await forked.expectRejoined(incarnation);
    expect(has('pg_rewind: Done!')).toBe(true);
  });

  it.each([
    ['everything was taken from PUBLIC in the database postgres', forked.withoutPublicRights],
    ['sessions use up the connections and come again', forked.withoutConnections],
  ])('though %s', async (_, hardship) => {
    const end = await hardship();
    try {
      forked.request('rewind');
      await forked.stopPostmaster('KILL');
      await target.logs('pg_rewind: Done!', 0, 60_000);
    } finally {
      await end();
    }
    await forked.expectRejoined(incarnation);
    expect(forked.rejoinSays('how')).toBe('rewind');
  });

  it('and cloned when pg_rewind was interrupted', async () => {
    forked.request('rewind', { state: 'working' });
    forked.whileAway(`rm ${dataDir}/pgraft.incarnation ${dataDir}/pg_xact/0000`);
    await forked.start();
    await forked.expectRejoined(incarnation);
    expect(forked.rejoinSays('how')).toBe('clone');
    expect(has('pg_rewind: Done!')).toBe(false);
  });

  it('and cloned when its WAL does not go back to the fork', async () => {
    forked.request('rewind');
    forked.whileAway(`rm ${dataDir}/pg_wal/*.history`);
    await forked.start();
    await forked.expectRejoined(incarnation);
    expect(forked.rejoinSays('how')).toBe('clone');
  });
});

describe('docker stop of a primary', () => {
  beforeEach(async () => fork());

  it('makes a checkpoint first, which the others still get', () => {
    docker(['stop', target.hostname]);
    expect(target.log()).toMatch(
      /checkpoint starting: immediate force wait[^]*checkpoint complete[^]*received fast shutdown request/,
    );
  });
});

describe('data that cannot follow is cloned', () => {
  beforeEach(async () => fork());

  it('and exchanged when the copy is whole', async () => {
    forked.request('clone');
    await forked.stopPostmaster('INT');
    await forked.expectRejoined(incarnation);
    expect(forked.rejoinSays('until')).toBe(
      target.sql(`SELECT least('${forked.rejoinSays('until')}', pg_last_wal_replay_lsn())`),
    );
  });

  const moved = `cd ${major}; cp -a main main.new; printf other >main.new/pgraft.incarnation`;
  it.each([
    ['in the midst of the copy', 'requested', `cd ${major}; mkdir main.new; echo ${major} >main.new/PG_VERSION`],
    ['before the exchange', 'working', `cd ${major}; mkdir main.new`],
  ])('again when it was interrupted %s', async (_, state, change) => {
    forked.request('clone', { state });
    forked.whileAway(change);
    await forked.start();
    await forked.expectRejoined(incarnation);
  });

  it.each([
    ['its first rename', `${moved}; mv main main.old`],
    ['its second rename', `${moved}; mv main main.old; mv main.new main`],
  ])('and the exchange is finished when it was interrupted after %s', async (_, change) => {
    forked.request('clone', { state: 'working' });
    forked.whileAway(change);
    await forked.start();
    await target.reaches({ phase: 'running', incarnation: 'match' }, 20_000);
    expect(forked.rowsOf(target)).toContain(lost); // what stood for the copy here
    expect(forked.rejoinSays('state')).toBe('done');
    expect(await forked.directoriesLeft()).toBe('main');
  });
});

describe('R7: without a confirmed primary', () => {
  beforeEach(async () => fork());

  it.each([
    ['an older term', { term: 0 }],
    ['no lease', { writable: false }],
  ])('the data stays, and is started again after 10 s: %s', async (_, answer) => {
    forked.answerAs(answer);
    forked.request('rewind');
    await forked.stopPostmaster('INT');
    const before = forked.sums();
    const { message } = await target.reaches({ phase: 'rejoining' });
    expect(message).toMatch(
      /^(PostgreSQL was stopped|begins to rewind|looks for the confirmed primary of term 1 or newer)/,
    );
    expect(forked.sums()).toBe(before);
    await target.reaches({ phase: 'running' }, 20_000);
    expect(forked.rowsOf(target)).toContain(lost);
    expect(forked.rejoinSays('state')).toBe('none');
    expect(target.sql('SELECT pg_is_in_recovery()')).toBe('t');
  });

  it('half rewound data waits for it, and is not started', async () => {
    forked.answerAs({ term: 0 });
    forked.request('rewind', { state: 'working' });
    forked.whileAway(`rm ${dataDir}/pg_xact/0000`);
    await forked.start();
    await target.reaches({
      phase: 'rejoining',
      message:
        'the data is half rewound or cloned, and must not be started: waits for the confirmed primary of term 1 or newer: ' +
        `${source.hostname} is the primary of the outdated term 0`,
    });
    expect(target.attempt(['pgrep', '-x', 'postgres'])).toEqual(notFound);
    forked.answerAs({});
    await forked.expectRejoined(incarnation);
  });
});

describe('a data directory of another cluster', () => {
  beforeEach(async () => fork());

  it('is refused, and not overwritten', async () => {
    forked.request('clone');
    forked.whileAway('echo 42 >cluster/system_identifier');
    await forked.start();
    const { message } = await target.reaches({ phase: 'refused' });
    expect(message).toMatch(/is of another cluster \(system identifier \d+, not 42\); it was not touched/);
    expect(target.attempt(['pgrep', '-x', 'postgres'])).toEqual(notFound);
  });
});

describe('data that has forked after a checkpoint of several segments', () => {
  beforeEach(async () => {
    await fork({ meanwhile: forked.longCheckpoint });
    forked.request('rewind');
  });

  it('is rewound while the primary has those segments', async () => {
    source.sql('CHECKPOINT');
    await forked.stopPostmaster('KILL');
    await forked.expectRejoined(incarnation);
    expect(forked.rejoinSays('how')).toBe('rewind');
    const label = target.exec(['cat', `${dataDir}/backup_label.old`]);
    const [begin = '', record = ''] = [...label.matchAll(/LOCATION: ([^ \n]+)/g)].map(([, lsn]) => lsn);
    const size = 'pg_size_bytes(current_setting($$wal_segment_size$$))';
    expect(target.sql(`SELECT '${record}'::pg_lsn - '${begin}' > 2 * ${size}`)).toBe('t');
  });

  it('is cloned once the primary has recycled them, although pg_rewind succeeds', async () => {
    forked.recycleWal();
    await forked.stopPostmaster('KILL');
    await forked.expectRejoined(incarnation);
    expect(target.log()).toMatch(/pg_rewind: Done![^]*replay needs segment/);
    expect(forked.rejoinSays('how')).toBe('clone');
  });
});

describe("R1: data whose newest timeline has the number of the primary's", () => {
  it('is cloned', async () => {
    await fork({ abandoned: true });
    const timelines = [source, target].map((node) => node.sql('SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)'));
    expect(timelines[1]).toBe(timelines[0]);
    forked.request('rewind');
    await forked.stopPostmaster('KILL');
    await forked.expectRejoined(incarnation);
    expect(has("is not in the primary's history")).toBe(true);
    expect(forked.rejoinSays('how')).toBe('clone');
    expect(forked.rowsOf(target)).not.toContain(lost);
  });
});
