/** The results of each kind of failover. The benchmark `outage` holds them to their times. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { closely, eventually, wide } from '../support/eventually.js';
import { openSession } from '../support/primary-connection.js';
import { shareServers } from '../support/shared-servers.js';
import { docker } from '../support/shell.js';
import { WriteLoad } from '../support/write-load.js';
import { isAcknowledged, longestGap } from '../support/write-record.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { during, type Fault } from './fault.js';
import { kill, pause, start, stop } from './verbs/containers.js';
import { disconnect } from './verbs/network.js';
import { killProcess } from './verbs/processes.js';
import { verify, whole } from './verify.js';

const pace = 25;
/** Longer than a test may take, so that no timeout of a client passes for the end of its session. */
const outlasting = 15 * 60_000;

describe('a cluster of three that is written to:', () => {
  let cluster: FaultCluster;
  let load: WriteLoad;
  let primary: FaultServer;

  /** Inject `fault` and wait for a row that another server than the primary of before acknowledges. */
  const takenOver = async (fault: Fault) => {
    const since = performance.now();
    const promotion = (await primary.status()).promotion_term ?? 0;
    const first = () =>
      load.writes.find((write) => write.sent > since && isAcknowledged(write) && write.server !== primary.id);
    const [seen] = await Promise.all([
      eventually('another server to acknowledge', first, Boolean, wide),
      fault.inject(),
    ]);
    // a row that waited there for the promotion still names the one before
    const taker = cluster.servers.find(({ id }) => id === seen?.server);
    expect((await taker?.status())?.promotion_term).toBeGreaterThan(promotion);
    const gap = longestGap(load.acknowledgedWrites(), since, seen?.acknowledged ?? since);
    console.info(`${fault.what}: ${gap.toFixed(0)} ms without a write`);
  };
  /** The old primary streams from the new one; nobody brings it back. */
  const standsBy = async (old: FaultServer) => {
    const took = await whole(cluster, wide);
    console.info(`${old.name} streams again after ${took} ms`);
    expect((await old.status()).role).toBe('standby');
  };

  shareServers(async ({ own, atEnd }) => {
    cluster = own(await FaultCluster.form(3));
    await whole(cluster, wide);
    load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, loyal: true, pace });
    atEnd(async () => load.end());
  });
  beforeEach(async () => {
    primary = await cluster.primary();
  });
  afterEach(async () => {
    expect(await verify(cluster, load, wide)).toMatchObject({ lost: [], stale: [], stuck: undefined });
  });

  it('another server is primary and acknowledges after docker kill; the killed one comes back as a standby', async () => {
    const fault = kill(primary);
    try {
      await takenOver(fault);
    } finally {
      await fault.heal();
    }
    await standsBy(primary);
  });

  it('another server acknowledges after docker stop, and there is nothing to rewind', async () => {
    const said = (await primary.log()).length;
    const fault = stop(primary);
    try {
      await takenOver(fault);
    } finally {
      await fault.heal();
    }
    await standsBy(primary);
    expect((await primary.log()).slice(said)).not.toContain('has to be rewound');
  });

  it('kill -9 of the postmaster: writes go on under a newer promotion, and it is back though a session still computes', async () => {
    const promotion = (await primary.status()).promotion_term ?? 0;
    const session = await openSession(primary.endpoint, application, {
      patience: { connect: wide, statement: outlasting },
    });
    const computes = expect(session.client.query('DO $$ BEGIN LOOP END LOOP; END $$')).rejects.toThrow();
    const busy = "SELECT 1 FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'DO %'";
    await eventually(
      'the session to compute',
      async () => primary.query(busy),
      (rows) => rows.length === 1,
      wide,
    );
    const since = performance.now();
    await killProcess(primary, 'postmaster').inject();
    const newer = () => load.writes.some((write) => write.sent > since && (write.promotion ?? 0) > promotion);
    await eventually('a row under a newer promotion', newer, Boolean, wide);
    await whole(cluster, wide);
    await computes;
    session.destroy();
  });

  it('a primary that wakes up after its successor began acknowledges nothing', async () => {
    const patience = { connect: wide, statement: outlasting };
    const session = await openSession(primary.endpoint, application, { patience });
    await session.client.query('CREATE TABLE woken (id int)');
    await session.client.query('INSERT INTO woken VALUES (1)');
    let late: Promise<unknown>;
    const fault = pause(primary);
    try {
      await takenOver(fault);
      // it lies in the sleeper's receive buffer until it wakes up
      late = session.client.query('INSERT INTO woken VALUES (2)');
      late.catch(() => undefined);
    } finally {
      await fault.heal();
    }
    await expect(late).rejects.toThrow();
    session.destroy();
    await standsBy(primary);
    for (const server of cluster.servers) {
      expect(await server.query('SELECT id FROM woken', [], application)).toEqual([{ id: 1 }]);
    }
  });

  it('another server acknowledges when the network loses the primary, which streams again once it is back', async () => {
    const fault = disconnect(cluster, primary);
    try {
      await takenOver(fault);
    } finally {
      await fault.heal();
    }
    await standsBy(primary);
  });

  it('writes go on at the same primary while a standby is killed', async () => {
    const [standby] = cluster.others(primary) as [FaultServer];
    await during(kill(standby), async () => {
      const before = load.acknowledged;
      await eventually('writes to go on', () => load.acknowledged > before + 100, Boolean, wide);
    });
    expect((await cluster.primary()).id).toBe(primary.id);
  });

  it.each([
    ['the primary first', (first: FaultServer, others: FaultServer[]) => [first, ...others]],
    ['the primary last', (first: FaultServer, others: FaultServer[]) => [...others, first]],
  ])('all servers killed at once and started, %s, are whole again', async (_, order) => {
    const servers = order(primary, cluster.others(primary));
    await docker('kill', ...servers.map(({ container }) => container));
    for (const server of servers) await start(server);
    console.info(`whole after all were killed: ${await whole(cluster, wide)} ms`);
  });

  it('any two of three that were killed make a cluster without the third', async () => {
    const [survivor, third] = cluster.others(primary) as [FaultServer, FaultServer];
    await docker('kill', ...cluster.names);
    await during(
      { what: 'start two', inject: async () => start(primary), heal: async () => start(third) },
      async () => {
        await start(survivor);
        const before = load.acknowledged;
        await eventually('writes to go on', () => load.acknowledged > before, Boolean, wide);
      },
    );
  });

  it('a standby that was away for two promotions within one segment of WAL streams again', async () => {
    const [standby] = cluster.others(primary) as [FaultServer];
    await during(kill(standby), async () => {
      // always the primary of the moment: a standby may be back before the lease has run out
      for (let round = 0; round < 2; round += 1) {
        const server = await cluster.primary();
        const before = (await server.status()).promotion_term ?? 0;
        await docker('restart', server.container);
        const promoted = async () => (await (await cluster.primary()).status()).promotion_term ?? 0;
        await eventually('another promotion', promoted, (term) => term > before, wide);
      }
    });
    await standsBy(standby);
  });

  it('a standby that was away for longer than WAL is kept is cloned anew, and keeps its place', async () => {
    const [standby] = cluster.others(primary) as [FaultServer];
    const settings = ['wal_keep_size', 'max_slot_wal_keep_size'];
    await during(kill(standby), async () => {
      for (const name of settings) await primary.query(`ALTER SYSTEM SET ${name} = '16MB'`);
      await primary.query('SELECT pg_reload_conf()');
      const [needed] = await primary.query<{ name: string }>('SELECT pg_walfile_name(pg_current_wal_lsn()) AS name');
      const isGone = async () => {
        await primary.query('SELECT pg_switch_wal()');
        await primary.query('CHECKPOINT');
        return (await primary.query('SELECT FROM pg_ls_waldir() WHERE name = $1', [needed?.name])).length === 0;
      };
      await eventually('the WAL that the standby needs to be gone', isGone, Boolean, wide, closely);
    });
    await standsBy(standby);
    expect(await standby.log()).toContain('it has to be cloned again');
    for (const name of settings) await primary.query(`ALTER SYSTEM RESET ${name}`);
    await primary.query('SELECT pg_reload_conf()');
  });
});
