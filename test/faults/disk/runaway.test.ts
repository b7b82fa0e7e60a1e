/** R52: SQL fills disks of unequal room. The statement fails, and the cluster goes on without an operator. */
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { WriteLoad } from '../../support/write-load.js';
import { application, FaultCluster, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { becomesTrue, replaced } from '../standby/own-cluster.js';
import { killProcess } from '../verbs/processes.js';
import { openCheckout } from '../verification/run-verify.js';
import { verify, whole } from '../verify.js';

const deadline = 60_000;
/** Megabytes, on a disk of this size. */
const reserve = 128;
const settings = ['max_wal_size = 64MB', 'min_wal_size = 32MB', 'wal_keep_size = 32MB'].join('\n');
const rows = (megabytes: number) => `SELECT i, repeat('x', 1000) AS v FROM generate_series(1, ${megabytes * 900}) i`;
/** Unlike `rows`, it writes no temporary file of its own. */
const endless = `SELECT generate_series(1, 2000000000) AS i, repeat('x', 1000) AS v`;
/** An index of 1,800 bytes for each row of `narrow`. */
const wideKey = '(wide(i))';

let cluster: FaultCluster;
let load: WriteLoad;
let primary: FaultServer;
let one: FaultServer;
let other: FaultServer;

beforeAll(async () => {
  cluster = await FaultCluster.form(3, { disk: 1_500, settings });
  await whole(cluster, deadline);
  primary = await cluster.primary();
  [one, other] = cluster.others(primary) as [FaultServer, FaultServer];
  load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, loyal: true, pace: 20 });
  await run(primary, 'CREATE TABLE narrow AS SELECT generate_series(1, 500000) AS i');
  await run(primary, 'CREATE FUNCTION wide(i int) RETURNS text IMMUTABLE RETURN repeat(md5(i::text), 56)');
});
saveLogsOfFailed('runaway', () => cluster);
afterEach(async () => {
  for (const server of cluster.servers) await server.onVolume('rm -f filler*');
});
afterAll(async () => {
  await load.end();
  cluster.remove();
});

const run = async (server: FaultServer, text: string) => server.query(text, [], application, deadline);

/** Checkpoints first remove the WAL of earlier tests, which would make room in the middle of this one. */
async function leave(server: FaultServer, megabytes: number): Promise<void> {
  await primary.query('CHECKPOINT', [], undefined, deadline);
  if (server !== primary) {
    const [row] = await primary.query<{ lsn: string }>('SELECT pg_current_wal_insert_lsn() AS lsn');
    await becomesTrue(server, `pg_last_wal_replay_lsn() >= '${row?.lsn ?? ''}'`);
    await server.query('CHECKPOINT', [], undefined, deadline);
  }
  await fill(server, megabytes);
}

async function fill(server: FaultServer, megabytes: number): Promise<void> {
  await server.onVolume(`fallocate --length $(($(df --output=avail -B1 . | tail -1) - ${megabytes} * 1048576)) filler`);
}

async function expectEnded(running: Promise<unknown>, short: readonly FaultServer[]): Promise<void> {
  const names = short.map(({ name }) => name).join('|');
  await expect(running).rejects.toMatchObject({
    code: '53100',
    message: expect.stringMatching(`the disk of server (${names}) is short of room`) as string,
  });
}

/** With the fillers in place. */
async function expectWritesGoOn(): Promise<void> {
  const before = load.acknowledged;
  const enough = (count: number) => count >= before + 20;
  await eventually('more acknowledged rows', () => load.acknowledged, enough, deadline);
  const { lost, stale, stuck } = await verify(cluster, load, deadline);
  expect({ lost, stale, stuck }).toEqual({ lost: [], stale: [], stuck: undefined });
}

async function dataOn(server: FaultServer): Promise<number> {
  return parseInt(await server.exec('sh', '-c', `du -sm ${major}/main/base 2>/dev/null || true`), 10);
}

async function expectRoomBack(data: number): Promise<void> {
  for (const server of cluster.servers) {
    const isBack = (now: number) => now <= data + 10;
    await eventually(`the files to go on ${server.name}`, async () => dataOn(server), isBack, deadline, 500);
  }
}

async function expectNoFullDisk(since: Date): Promise<void> {
  for (const server of cluster.servers)
    expect(await server.log(since), server.name).not.toMatch(/No space left|starting PostgreSQL/);
}

describe('R52: a statement that does not fit', () => {
  it.each([
    ['a table', `CREATE TABLE big AS ${endless}`],
    ['a rewrite', `ALTER TABLE narrow ADD COLUMN v text DEFAULT repeat('x', 1000) || random()`],
    [
      'a loop that catches every error',
      `DO $$ BEGIN CREATE TABLE big (v text); LOOP
         BEGIN INSERT INTO big SELECT repeat('x', 1000) FROM generate_series(1, 1000); EXCEPTION WHEN OTHERS THEN END;
       END LOOP; END $$`,
    ],
  ])('fails when the standbys have less room than the primary: %s', async (_, statement) => {
    const [since, data] = [new Date(), await dataOn(primary)];
    for (const standby of [one, other]) await leave(standby, reserve + 100);
    await expectEnded(run(primary, statement), [one, other]);
    await expectRoomBack(data);
    await expectWritesGoOn();
    await expectNoFullDisk(since);
  });

  it.each([
    ['an unlogged table', `CREATE UNLOGGED TABLE big AS ${endless}`],
    ['a temporary table', `CREATE TEMPORARY TABLE big AS ${endless}`],
    ['a sort', `SELECT count(*) FROM (${endless} ORDER BY i DESC) sorted`],
    ['a DELETE with a wrong join', `DELETE FROM narrow WHERE i IN (SELECT -i FROM (${endless} ORDER BY v, i DESC) s)`],
  ])('fails when the primary is short of room, which stays the primary: %s', async (_, statement) => {
    const [since, data] = [new Date(), await dataOn(primary)];
    await leave(primary, reserve + 60);
    await expectEnded(run(primary, statement), [primary]);
    await expectRoomBack(data);
    await expectWritesGoOn();
    await expectNoFullDisk(since);
  });

  it('fails in the rewrite of an unlogged table, which writes no WAL', async () => {
    await run(primary, `CREATE UNLOGGED TABLE scratch AS ${rows(100)}`);
    await leave(primary, reserve - 30);
    await expectEnded(run(primary, 'VACUUM FULL scratch'), [primary]);
    await run(primary, 'DROP TABLE scratch');
  });

  it('is chosen by what it has written: one that holds a lock commits, and a sort on the primary ends', async () => {
    const holder = new pg.Client({ ...primary.endpoint, ...application });
    await holder.connect();
    try {
      for (const standby of [one, other]) await leave(standby, reserve - 30);
      await holder.query('BEGIN; CREATE TABLE small AS SELECT 1 AS i; SAVEPOINT before');
      await expectEnded(holder.query(`CREATE TABLE big AS ${endless}`), [one, other]);
      await holder.query('ROLLBACK TO before');
      await expectEnded(run(primary, `CREATE TABLE big AS ${endless}`), [one, other]);
      expect(await run(primary, `SELECT count(*)::int FROM (${rows(60)} ORDER BY i DESC) sorted`)).toEqual([
        { count: 54_000 },
      ]);
      await holder.query('INSERT INTO small VALUES (2); COMMIT');
      expect(await run(primary, 'SELECT i FROM small ORDER BY i')).toEqual([{ i: 1 }, { i: 2 }]);
    } finally {
      await holder.end();
    }
  });

  it('fails in a transaction of many short statements', async () => {
    const client = new pg.Client({ ...primary.endpoint, ...application });
    await client.connect();
    try {
      await leave(primary, reserve + 10);
      await client.query('BEGIN; CREATE TABLE big (i int, v text)');
      const inserts = async () => {
        for (let n = 0; n < 2_000; n++) await client.query(`INSERT INTO big ${rows(0.1)}`);
      };
      await expectEnded(inserts(), [primary]);
    } finally {
      await client.end();
    }
  });

  it('leaves dead rows after an INSERT, and DELETE, VACUUM, TRUNCATE and DROP still work', async () => {
    const [since, data] = [new Date(), await dataOn(primary)];
    await run(primary, `CREATE TABLE kept WITH (autovacuum_enabled = off) AS ${rows(1)}`);
    for (const server of cluster.servers) await leave(server, reserve + 60);
    await expectEnded(run(primary, `INSERT INTO kept ${endless}`), cluster.servers);
    // the first look at a page after a checkpoint logs all of it
    await primary.query('CHECKPOINT', [], undefined, deadline);
    expect(await run(primary, 'DELETE FROM kept WHERE i = 1 RETURNING i')).toEqual([{ i: 1 }]);
    await run(primary, 'VACUUM kept');
    await expectRoomBack(data);
    await run(primary, 'TRUNCATE kept');
    await run(primary, 'DROP TABLE kept');
    await expectWritesGoOn();
    await expectNoFullDisk(since);
  });

  it('leaves an invalid index after CREATE INDEX CONCURRENTLY, which the status names', async () => {
    for (const standby of [one, other]) await leave(standby, reserve + 20);
    const index = `CREATE INDEX CONCURRENTLY "Wide" ON narrow USING hash ${wideKey} WITH (fillfactor = 10)`;
    await expectEnded(run(primary, index), [one, other]);
    const scripts = openCheckout(cluster);
    try {
      const status = async () => (await scripts.npm('status')).output.replaceAll(/\s+/g, ' ');
      expect(await status()).toMatch(/index public."Wide" in database app \([\d.]+ MiB\) is invalid/);
      await run(primary, 'DROP INDEX "Wide"');
      expect(await status()).not.toContain('is invalid');
    } finally {
      scripts.close();
    }
    await expectWritesGoOn();
  });
});

describe('R52: standbys that the majority needs', () => {
  it('refuse small transactions at their floor, and a DROP brings writes back', async () => {
    const since = new Date();
    // These keep the checkpoints from making room.
    const slot = (how: string) => Promise.all([one, other].map(async (standby) => standby.query(`SELECT pg_${how}`)));
    await slot("create_physical_replication_slot('keeper', true)");
    await run(primary, `CREATE TABLE event (i int, v text); CREATE TABLE old_event AS ${rows(45)}`);
    for (const standby of [one, other]) await leave(standby, reserve / 2 + 10);
    const scripts = openCheckout(cluster);
    try {
      const inserts = async () => {
        for (let n = 0; n < 100; n++) await primary.query(`INSERT INTO event ${rows(0.5)}`, [], application);
      };
      await expectEnded(inserts(), [one, other]);
      // A restartpoint may still remove WAL from before the slots, so that room is taken away again.
      const excess = `$(($(df --output=avail -m . | tail -1) - ${reserve / 2 - 8}))`;
      const status = async () => {
        for (const standby of [one, other])
          await standby.onVolume(`[ ${excess} -le 0 ] || fallocate --length ${excess}M $(mktemp filler.XXXX)`);
        return (await scripts.npm('status')).output.replaceAll(/\s+/g, ' ');
      };
      const saysSo = (text: string) => /writes fail with the error 53100, because the disk of \S+ is/.test(text);
      await eventually('the status to say that writes fail', status, saysSo, deadline);
      await run(primary, 'DROP TABLE old_event, event');
      await expectWritesGoOn();
    } finally {
      scripts.close();
      await slot("drop_replication_slot('keeper')");
    }
    await expectNoFullDisk(since);
  });

  it('give back their WAL by themselves, so that writes return', async () => {
    await primary.query("SELECT pg_create_physical_replication_slot('keeper', true)");
    await run(primary, `CREATE TABLE big AS ${rows(100)}`);
    await run(primary, 'DROP TABLE big');
    for (const standby of [one, other]) await leave(standby, reserve / 2 - 10);
    await becomesTrue(primary, "current_setting('pgraft.below_floor') <> ''");
    await primary.query("SELECT pg_drop_replication_slot('keeper')");
    await expectWritesGoOn();
  });

  it('refuse no UPDATE of nearly empty pages while they are behind', async () => {
    await run(primary, `CREATE TABLE job AS SELECT generate_series(1, 70000) AS i, repeat('x', 80) AS state`);
    await run(primary, "DELETE FROM job WHERE ctid::text NOT LIKE '%,1)'");
    await run(primary, 'VACUUM job');
    const replay = (how: string) =>
      Promise.all([one, other].map(async (at) => at.query(`SELECT pg_wal_replay_${how}()`)));
    for (const standby of [one, other]) await leave(standby, reserve + 200);
    await replay('pause');
    try {
      await run(primary, `CREATE TABLE big AS ${rows(58)}`);
      await primary.query('CHECKPOINT', [], undefined, deadline);
      await run(primary, "UPDATE job SET state = 'done'; SELECT pg_sleep(1)");
      await expect(run(primary, `INSERT INTO big ${endless}`)).rejects.toMatchObject({
        detail: expect.stringMatching(/has \d{3} MB free, and needs \d{2,3} MB for its backlog/) as string,
      });
    } finally {
      await replay('resume');
    }
    await run(primary, 'DROP TABLE big, job');
  });
});

describe('R52: a standby', () => {
  const spill = `SELECT count(*) FROM (${endless} ORDER BY i DESC) sorted`;

  it('ends its own report when the majority needs its room', async () => {
    const since = new Date();
    await leave(one, reserve + 60);
    // Inside its reserve, a standby removes its spare WAL at the next checkpoint that it replays, and has room again.
    await other.query('SELECT pg_wal_replay_pause()');
    try {
      await becomesTrue(other, "pg_get_wal_replay_pause_state() = 'paused'");
      await other.query('CHECKPOINT', [], undefined, deadline);
      await fill(other, reserve - 30);
      await expectEnded(run(one, spill), [one]);
    } finally {
      await other.query('SELECT pg_wal_replay_resume()');
    }
    await expectWritesGoOn();
    await expectNoFullDisk(since);
  });

  it('is started again on a disk that its temporary files have filled', async () => {
    const files = `${major}/main/base/pgsql_tmp`;
    await leave(one, 60);
    // a write that fails gives back the blocks that ext4 has set aside for it, so the rest is taken in smaller steps
    const take = `while fallocate --length $size ${files}/pgsql_tmp1.$((n += 1)) 2>/dev/null; do :; done`;
    await one.exec('bash', '-c', `mkdir -p ${files}; for size in 8M 256K 4K; do ${take}; done`);
    await killProcess(one, 'postmaster').inject();
    await expectWritesGoOn();
    expect(await one.exec('ls', files)).toBe('');
  });

  it('that the majority can spare ends no statement, stops, and returns by itself once the data fits', async () => {
    const since = new Date();
    await leave(one, reserve + 40);
    await run(primary, `CREATE TABLE big AS ${rows(300)}`);
    const isFull = async () => (await one.log(since)).includes('No space left on device');
    await eventually(`the disk of ${one.name} to be full`, isFull, (full) => full, deadline, 500);
    await run(primary, 'DROP TABLE big');
    await expectWritesGoOn();
    expect(await one.log(since)).toContain(replaced);
  });
});
