import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readBackups, restorableRanges } from '../../../scripts/status/backups.js';
import { openSql } from '../../../scripts/access/sql.js';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { secrets } from '../../support/node-container.js';
import { WriteLoad } from '../../support/write-load.js';
import { findLost } from '../../support/write-record.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { during, type Fault } from '../fault.js';
import { sample } from '../../support/sample.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import { Store } from '../store.js';
import { kill } from '../verbs/containers.js';
import { fillDisk } from '../verbs/disk.js';
import { partition } from '../verbs/network.js';
import { goesOn, whole } from '../verify.js';

const recovery = 120_000;
/** Megabytes of each server's disk. */
const disk = 3_072;
/** MiB of WAL that may wait. */
const waiting = byDepth({ small: 64, full: 256 });

/** For how long the store takes nothing, at least, and the rows of a kilobyte that are written each second meanwhile. */
const away = byDepth({
  small: { words: '10 seconds', milliseconds: 10_000, rows: 20_000 },
  full: { words: '10 minutes', milliseconds: 10 * 60_000, rows: 2_000 },
});

describe('a cluster with backups that is written to', () => {
  let cluster: FaultCluster;
  let store: Store;
  let load: WriteLoad;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { disk });
    await whole(cluster, 60_000);
    load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, pace: 10 });
    store = await Store.open(cluster, waiting);
  });
  saveLogsOfFailed('backups', () => cluster);
  afterAll(async () => {
    await load.end();
    cluster.remove();
  });

  const failovers: [string, (primary: FaultServer) => Fault][] = [
    ['killed', (primary) => kill(primary)],
    ['cut off', (primary) => partition(cluster, primary, 'to and from')],
    ['without room on its disk', (primary) => fillDisk(cluster, primary)],
  ];

  it.each(sample('failovers with backups', failovers))(
    'can be put back to a moment after its primary was %s, and has exactly the rows of then',
    async (_, fault) => {
      const primary = await cluster.primary();
      await during(fault(primary), async () => {
        const others = cluster.others(primary);
        const successor = async () =>
          (await Promise.all(others.map(async (one) => one.status().catch(() => undefined)))).some(
            (one) => one?.writable,
          );
        await eventually('another primary', successor, (found) => found, recovery);
        await goesOn(load, recovery);
      });
      await whole(cluster, recovery);
      load.rest();
      // what is under way then is in neither
      await sleep(500);
      const before = load.acknowledgedWrites();
      const sent = load.writes.length;
      const at = Date.now();
      await sleep(500);
      load.resume();
      await goesOn(load, recovery);
      await store.catchUp();
      const present = await store.rowsAt({ kind: 'time', at });
      expect(findLost(before, present)).toEqual([]);
      expect(present.at(-1)?.last).toBeLessThanOrEqual(sent);
      expect(await store.missing(load.acknowledgedWrites())).toEqual([]);
    },
  );

  it(
    `loses nothing, or says what, when the store is away for ${away.words}; no disk is full`,
    async () => {
      const bulk = async () => {
        const primary = await cluster.primary();
        const insert = 'INSERT INTO bulk SELECT repeat(md5(i::text), 30) FROM generate_series(1, $1::int) i';
        await primary.query(insert, [away.rows], superuser, recovery);
        await primary.query('TRUNCATE bulk', [], superuser, recovery);
      };
      await (await cluster.primary()).query('CREATE TABLE IF NOT EXISTS bulk (x text)');
      await store.goAway();
      const until = Date.now() + away.milliseconds;
      let fullest = 0;
      // more than may wait, however slow the machine is: only then is WAL given up
      for (let kilobytes = 0; Date.now() < until || kilobytes < 2 * waiting * 1_024; kilobytes += away.rows) {
        await bulk();
        for (const server of cluster.servers) {
          const used = await server.exec('df', '--output=pcent', '/var/lib/postgresql');
          fullest = Math.max(fullest, Number(/(\d+)%/.exec(used)?.[1]));
        }
        await sleep(1_000);
      }
      await store.comeBack();
      await store.backUp();
      expect(fullest).toBeLessThan(95);
      const primary = await cluster.primary();
      const sql = openSql(secrets.superuser_password);
      const backups = await readBackups(sql, primary.endpoint, 10_000);
      sql.close();
      console.info(`the fullest disk was ${fullest} % full; gaps: ${JSON.stringify(backups?.gaps)}`);
      expect(backups?.gaps.length).toBeGreaterThan(0);
      const ranges = restorableRanges(backups ?? { made: [], gaps: [], archivedAt: undefined });
      // what was given up before the next backup is one gap, however often that was
      expect(ranges).toHaveLength(2);
      expect(await store.missing(load.acknowledgedWrites())).toEqual([]);
    },
    away.milliseconds + 5 * 60_000,
  );
});
