import { afterAll, describe, expect, it } from 'vitest';
import { againstCheckpoints } from '../support/checkpoints.js';
import { eventually } from '../support/eventually.js';
import { major } from '../support/postgres-version.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { says } from './says.js';
import { kill, start } from './verbs/containers.js';
import { pauseReplay } from './verbs/replay.js';
import { whole } from './verify.js';

const rows = 6;
/** Rows of about 300 kB of WAL. */
const many = 5_000;
const permission = `${major}/main/pgraft.give_up_wal`;
const walDirectory = `${major}/main/pg_wal`;

describe('damage inside WAL is not taken for its end (R29):', () => {
  let cluster: FaultCluster;
  let isFormed = false;

  saveLogsOfFailed('damaged-wal', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  /** One row in each segment, which recovery needs. @returns the segment of the second row */
  async function writeSegmentsAndKill(primary: FaultServer, ...others: FaultServer[]): Promise<string> {
    const segments: string[] = [];
    await primary.onVolume(`touch ${major}/main/${againstCheckpoints}`);
    await primary.query('SELECT pg_switch_wal()');
    for (let id = 1; id <= rows; id += 1) {
      const insert = 'INSERT INTO kept VALUES ($1) RETURNING pg_walfile_name(pg_current_wal_insert_lsn()) AS segment';
      const [row] = await primary.query<{ segment: string }>(insert, [id], application);
      segments.push(row?.segment ?? '');
      if (id < rows) await primary.query('SELECT pg_switch_wal()');
    }
    await kill(primary, ...others).inject();
    await primary.onVolume(`rm ${major}/main/${againstCheckpoints}`);
    return `${walDirectory}/${segments[1] ?? ''}`;
  }

  /** Rows in one segment, which only `standby` confirms, and does not replay. @returns a command that damages them */
  async function writeUnreplayed(primary: FaultServer, standby: FaultServer, absent: FaultServer): Promise<string> {
    await kill(absent).inject();
    await pauseReplay(standby).inject();
    await primary.query('SELECT pg_switch_wal()');
    await primary.query('INSERT INTO kept SELECT generate_series(1, $1::int)', [many], application);
    const [last] = await primary.query<{ name: string }>('SELECT pg_walfile_name(pg_current_wal_lsn()) AS name');
    return changeRecord(`${walDirectory}/${last?.name ?? ''}`, 100_000);
  }

  async function form(nodes: number): Promise<FaultServer> {
    if (isFormed) cluster.remove();
    cluster = await FaultCluster.form(nodes);
    isFormed = true;
    await whole(cluster, 60_000);
    const primary = await cluster.primary();
    await primary.query('CREATE TABLE kept (id int)', [], application);
    return primary;
  }

  const changeRecord = (segment: string, offset = 48) =>
    `printf damaged | dd of=${segment} bs=1 seek=${offset} conv=notrunc status=none`;
  const count = async (server: FaultServer) => (await server.query('SELECT id FROM kept', [], application)).length;

  it('a single server is not promoted until the segment is repaired', async () => {
    const server = await form(1);
    const segment = await writeSegmentsAndKill(server);
    await server.onVolume(`cp -p ${segment} intact`);
    for (const damage of [changeRecord(segment), `rm ${segment}`]) {
      await server.onVolume(`cp -p intact ${segment}; ${damage}`);
      const since = new Date();
      await start(server);
      await says(server, 'its WAL is damaged at', since);
      await kill(server).inject();
      expect(await server.log(since)).not.toContain('promotes');
    }
    await server.onVolume(`mv intact ${segment}`);
    await start(server);
    expect(await count(await cluster.primary())).toBe(rows);
  });

  it('a single server is promoted without the rest when it is told to, this once', async () => {
    const server = await form(1);
    const segment = await writeSegmentsAndKill(server);
    await server.onVolume(`${changeRecord(segment)}; touch ${permission}`);
    await start(server);
    expect(await count(await cluster.primary())).toBe(1);
    await server.onVolume(`test ! -e ${permission}`);
  });

  it('no server is promoted without the writes behind it, and the standby then fetches its WAL again', async () => {
    const primary = await form(3);
    const [damaged, absent] = cluster.others(primary) as [FaultServer, FaultServer];
    await kill(absent).inject();
    const segment = await writeSegmentsAndKill(primary, damaged);
    await damaged.onVolume(changeRecord(segment));
    const since = new Date();
    await start(damaged);
    await start(absent);
    await says(damaged, 'its WAL is damaged at', since);
    await says(absent, 'frozen for term', since);
    await start(primary);
    await whole(cluster, 60_000);
    for (const server of cluster.servers)
      await eventually(
        `all rows on ${server.name}`,
        async () => count(server),
        (seen) => seen === rows,
        10_000,
      );
  });

  it('nor without writes that a running standby has confirmed in its last segment', async () => {
    const primary = await form(3);
    const [damaged, absent] = cluster.others(primary) as [FaultServer, FaultServer];
    await damaged.onVolume(await writeUnreplayed(primary, damaged, absent));
    const since = new Date();
    await kill(primary).inject();
    await start(absent);
    await says(damaged, 'its WAL is damaged at', since);
    await start(primary);
    await whole(cluster, 60_000);
    expect(await count(await cluster.primary())).toBe(many);
  });

  it('a promotion is not recorded if WAL has turned bad since the server reported it', async () => {
    const primary = await form(3);
    const [damaged, absent] = cluster.others(primary) as [FaultServer, FaultServer];
    // holds the promotion back after the reports
    await primary.query("SELECT pgraft_set_config('failover_enabled', 'false')");
    const damage = await writeUnreplayed(primary, damaged, absent);
    const since = new Date();
    await kill(primary).inject();
    await start(absent);
    await says(damaged, 'frozen for term', since);
    await damaged.onVolume(damage);
    const allow = async () => damaged.query("SELECT pgraft_set_config('failover_enabled', 'true')");
    await eventually('failover to be allowed', allow, () => true, 30_000);
    await says(damaged, 'before the end of its WAL', since);
    await start(primary);
    await whole(cluster, 60_000);
    expect(await count(await cluster.primary())).toBe(many);
  });
});
