/** The WAL that waits for the backup store is dropped only to save a disk, and holds up nothing else. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { WriteLoad } from '../../support/write-load.js';
import { findLost } from '../../support/write-record.js';
import { checkpointAll, diverge, megabytesRewound, writeMessages } from '../diverge.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { Store } from '../store.js';
import { kill } from '../verbs/containers.js';
import { goesOn, whole } from '../verify.js';

const deadline = 300_000;
/** Megabytes. At the full depth the queue is longer than the usual max_slot_wal_keep_size on such a disk. */
const { disk, queue } = byDepth({ small: { disk: 4_000, queue: 320 }, full: { disk: 28_000, queue: 4_352 } });
const reserve = Math.min(disk / 20, 512);
const settings = ['max_wal_size = 64MB', 'min_wal_size = 32MB', 'wal_keep_size = 32MB'].join('\n');

let cluster: FaultCluster;
let store: Store;
let load: WriteLoad;

beforeAll(async () => {
  cluster = await FaultCluster.form(3, { disk, settings });
  await whole(cluster, deadline);
  load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, pace: 50 });
  store = await Store.open(cluster);
});
saveLogsOfFailed('wal-queue', () => cluster);
afterEach(async () => {
  for (const server of cluster.servers) await server.onVolume('rm -f filler');
});
afterAll(async () => {
  await load.end();
  cluster.remove();
});

const run = async (server: FaultServer, text: string) => server.query(text, [], superuser, deadline);
const valueOn = async (server: FaultServer, text: string) =>
  (await server.query<{ value: string }>(`SELECT (${text})::text AS value`))[0]?.value ?? '';
const gaps = async () => Number(await valueOn(await cluster.primary(), 'SELECT count(*) FROM pgraft_archive_gaps'));
const freeOn = async (server: FaultServer) =>
  parseInt(await server.exec('sh', '-c', 'df --output=avail -BM . | tail -1'), 10);

async function leave(server: FaultServer, megabytes: number): Promise<void> {
  await server.onVolume(`fallocate --length ${(await freeOn(server)) - megabytes}M filler`);
}

/** A round of the server's own watch, after the store has hung for as long as the watch allows. */
async function watchNow(primary: FaultServer): Promise<void> {
  const script = 'source "$(readlink -f "$(command -v pgraft-node)")"; stall_ms=0; watch_wal_queue; wait';
  await primary.exec('bash', '-c', script);
}

async function withArchiveCommand(primary: FaultServer, command: string, work: () => Promise<void>): Promise<void> {
  await store.catchUp();
  await run(primary, `ALTER SYSTEM SET archive_command = '${command}'`);
  await run(primary, 'SELECT pg_reload_conf()');
  try {
    await work();
  } finally {
    await run(primary, 'ALTER SYSTEM RESET archive_command');
    await run(primary, 'SELECT pg_reload_conf()');
  }
}

describe('while the store is down', () => {
  it(
    `${queue} MB of WAL outlast two failovers and a rewind that does not copy them, and a restore has every row`,
    async () => {
      const first = await cluster.primary();
      await store.catchUp();
      await store.goAway();
      const oldest = await valueOn(first, 'pg_walfile_name(pg_current_wal_lsn())');
      await writeMessages(first, queue);
      await goesOn(load, deadline);
      const inOutage = load.acknowledgedWrites();
      const at = Number(await valueOn(first, 'ceil(extract(epoch FROM clock_timestamp()) * 1000)'));
      await checkpointAll(first, cluster.others(first));

      const since = new Date();
      const second = await diverge(cluster, first);
      await run(second, 'CHECKPOINT');
      const slot = `SELECT pg_current_wal_lsn() - restart_lsn FROM pg_replication_slots WHERE slot_name = 'pgraft_node_${first.id}'`;
      expect(Number(await valueOn(second, slot)) / 2 ** 20).toBeLessThan(200);
      await kill(first).heal();
      await whole(cluster, deadline);
      expect(megabytesRewound(await first.log(since))).toBeLessThan(200);
      expect(await first.exec('find', `${major}/main/pg_wal`, '-name', oldest, '-links', '1')).toContain(oldest);

      await checkpointAll(second, cluster.others(second));
      await second.query('SELECT pgraft_transfer_leadership($1)', [first.id]);
      const leads = async () => (await first.status()).writable;
      await eventually('the promotion of the rewound server', leads, Boolean, deadline);
      await whole(cluster, deadline);
      await store.comeBack();
      await store.catchUp(3 * deadline);
      expect(await gaps()).toBe(0);
      expect(findLost(inOutage, await store.rowsAt({ kind: 'time', at }))).toEqual([]);
    },
    6 * deadline,
  );

  it('a standby that is short of room costs the queue only if commits need it', async () => {
    const primary = await cluster.primary();
    const [one, other] = cluster.others(primary) as [FaultServer, FaultServer];
    await store.catchUp();
    await store.goAway();
    await writeMessages(primary, 192);
    await checkpointAll(primary, [one, other]);
    await leave(one, reserve + 300);
    await watchNow(primary);
    expect(await gaps()).toBe(0);
    await leave(other, reserve + 300);
    await eventually('a gap', gaps, (count) => count > 0, deadline);
    const free = async () => freeOn(other);
    // well within checkpoint_timeout, after which the standby would remove that WAL anyway
    await eventually('room on the standby', free, (left) => left > reserve + 380, 60_000);
    await store.comeBack();
    await store.backUp();
  });
});

it('a store that hangs stops no write, although the WAL does not fit on the primary', async () => {
  const primary = await cluster.primary();
  const before = await gaps();
  await withArchiveCommand(primary, 'until test -e /tmp/back; do sleep 0.1; done; false', async () => {
    try {
      await writeMessages(primary, 320);
      await leave(primary, reserve + 200);
      await eventually('a gap', gaps, (count) => count > before, deadline);
      const free = async () => freeOn(primary);
      await eventually('room on the primary', free, (left) => left > reserve + 380, deadline);
      await writeMessages(primary, 256);
    } finally {
      await primary.exec('touch', '/tmp/back');
    }
  });
  await store.backUp();
});

it('a statement that the reserve refuses causes no gap while the store works', async () => {
  const primary = await cluster.primary();
  const before = await gaps();
  await withArchiveCommand(primary, 'sleep 0.3; pgraft-archive %p', async () => {
    await checkpointAll(primary, cluster.others(primary));
    await leave(primary, reserve + 400);
    const endless = "CREATE TABLE endless AS SELECT generate_series(1, 2000000000) AS i, repeat('x', 1000) AS v";
    await expect(run(primary, endless)).rejects.toMatchObject({ code: '53100' });
    const waiting = "SELECT count(*) * 4 FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'";
    expect(Number(await valueOn(primary, waiting))).toBeGreaterThan(64);
  });
  await store.catchUp();
  expect(await gaps()).toBe(before);
});
