import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { major } from '../support/postgres-version.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill, start } from './verbs/containers.js';
import { makeSegmentsReady } from './verbs/segments.js';
import { whole } from './verify.js';

interface LastRecord {
  readonly segment: string;
  readonly offset: number;
  readonly size: number;
  readonly last: string;
}

describe('WAL that ends at the end of a segment, inside a record (R24):', () => {
  let cluster: FaultCluster;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3);
    await whole(cluster, 60_000);
  });
  saveLogsOfFailed('cut-record', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  /** As if `server` had not received what comes after this segment. */
  const forgetWalBehind = async (server: FaultServer, segment: string) => {
    await server.onVolume(`
      for path in ${major}/main/pg_wal/????????????????????????; do
        if expr "\${path##*/}" \\> ${segment} >/dev/null; then rm "$path"; fi
      done`);
  };

  it('the other standby follows the new primary, idle or not, without a restart, a PANIC or a copy', async () => {
    const primary = await cluster.primary();
    const standbys = cluster.others(primary);
    await primary.query('CREATE TABLE cut (id int)', [], application);
    // longer than two segments
    const [segment] = await primary.query<{ second: string }>(`
      SELECT pg_walfile_name(lsn + 1024 * 1024) AS second
      FROM pg_current_wal_insert_lsn() AS lsn, pg_logical_emit_message(false, 'cut', repeat('x', 4000000), true)`);
    await kill(primary, ...standbys).inject();
    for (const server of standbys) await forgetWalBehind(server, segment?.second ?? '');
    const said = await Promise.all(standbys.map(async (server) => (await server.log()).length));
    for (const server of standbys) await start(server);

    const successor = await cluster.primary();
    const [follower] = standbys.filter((server) => server !== successor) as [FaultServer];
    await successor.query('INSERT INTO cut VALUES (1)', [], application);
    const replayed = async () => follower.query('SELECT id FROM cut', [], application).catch(() => []);
    await eventually(`${follower.name} to have the row`, replayed, (rows) => rows.length === 1, 15_000);

    const logs = await Promise.all(standbys.map(async (server, index) => (await server.log()).slice(said[index])));
    for (const log of logs) {
      expect(log).not.toMatch(/PANIC|has to be cloned/);
      expect(log.match(/entering standby mode/g)).toHaveLength(1);
    }

    // PostgreSQL has recycled the rest of the cut record as a segment of the new timeline, which is no damage (R29)
    await kill(...standbys).inject();
    for (const server of standbys) await start(server);
    await cluster.primary();
    for (const server of standbys) expect(await server.log()).not.toContain('its WAL is damaged');
    await start(primary);
    await whole(cluster, 30_000);
  });

  it('a standby that lacks much of the old timeline gets it, though it has segments ready', async () => {
    const primary = await cluster.primary();
    const [ahead, behind] = cluster.others(primary) as [FaultServer, FaultServer];
    await behind.exec('pkill', '-STOP', '-f', 'postgres: .*walreceiver');
    await makeSegmentsReady(behind);
    await primary.query(
      "SELECT pg_logical_emit_message(false, 'behind', repeat('x', 1000000), true) FROM generate_series(1, 20)",
    );
    await primary.query('INSERT INTO cut VALUES (2)', [], application);
    const said = (await behind.log()).length;
    await kill(primary).inject();
    await behind.exec('pkill', '-CONT', '-f', 'postgres: .*walreceiver');

    expect(await cluster.primary()).toBe(ahead);
    await ahead.query('INSERT INTO cut VALUES (3)', [], application);
    const replayed = async () => behind.query('SELECT id FROM cut ORDER BY id', [], application);
    await eventually(`${behind.name} to have all rows`, replayed, (rows) => rows.length === 3, 15_000);
    expect((await behind.log()).slice(said)).not.toMatch(/PANIC|entering standby mode/);
    await start(primary);
    await whole(cluster, 30_000);
  });

  it('an old record that a segment has kept exactly behind the end is not taken for WAL (R2)', async () => {
    const primary = await cluster.primary();
    const standbys = cluster.others(primary);
    // which would write a record of their own now and then
    await primary.exec('pkill', '-STOP', '-f', 'postgres: .*(background writer|checkpointer|autovacuum launcher)');
    const emit = async () => {
      const [row] = await primary.query<LastRecord>(`
        SELECT pg_walfile_name(first) AS segment, ((first - '0/0') % (1024 * 1024))::int AS offset, (last - first)::int AS size, last
        FROM pg_current_wal_insert_lsn() AS first, pg_logical_emit_message(false, 'last', repeat('x', 100), true) AS last`);
      return row;
    };
    // another one just as long has to fit behind it, on the same page
    const fits = (row: LastRecord | undefined) => row !== undefined && (row.offset % 8192) + 2 * row.size < 8192;
    const record = await eventually('a record with room behind it', emit, fits, 5_000);
    const { segment = '', offset = 0, size = 0, last = '' } = record ?? {};
    for (const server of standbys) {
      const received = async () => server.query<{ last: string }>('SELECT pg_last_wal_receive_lsn() AS last');
      await eventually(`${server.name} to have it`, received, ([row]) => row?.last === last, 5_000);
    }
    await kill(primary, ...standbys).inject();
    const said = await Promise.all(standbys.map(async (server) => (await server.log()).length));
    for (const server of standbys) {
      const copy = `dd if=$f of=$f bs=1 count=${size} skip=${offset} seek=${offset + size} conv=notrunc status=none`;
      await server.onVolume(`f=${major}/main/pg_wal/${segment}; ${copy}`);
    }
    for (const server of standbys) await start(server);
    await cluster.primary();
    for (const [index, server] of standbys.entries()) {
      expect((await server.log()).slice(said[index])).toContain(`WAL ends at ${last} `);
    }
    await start(primary);
    await whole(cluster, 30_000);
  });
});
