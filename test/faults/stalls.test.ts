import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { during } from './fault.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { kill, start } from './verbs/containers.js';
import { blockPostgres, loseLargePackets } from './verbs/network.js';
import { stopProcess } from './verbs/processes.js';
import { whole } from './verify.js';

const writesBackWithin = 15_000;
const hangOverWithin = 30_000;
const threshold = 100;

describe('a cluster of three gets its writes back by itself', () => {
  let cluster: FaultCluster;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, {
      settings: `shared_buffers = '32MB'\npgraft.snapshot_threshold = ${threshold}`,
    });
    await whole(cluster, 60_000);
    await (await cluster.primary()).query('CREATE TABLE note (line text)', [], application);
  });
  saveLogsOfFailed('stalls', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  const insert = "INSERT INTO note SELECT md5(g::text) FROM generate_series(1, 2000) AS g RETURNING 'acknowledged'";
  const anyWrites = async (servers: readonly FaultServer[]) =>
    Promise.any(servers.map(async (server) => server.query(insert, [], application)));

  it.each([
    { what: 'port 5432 of the primary is blocked', fault: blockPostgres },
    { what: 'large packets of the primary are lost', fault: loseLargePackets },
  ])('R28: within 15 s when $what', async ({ fault }) => {
    const primary = await cluster.primary();
    const blocked = fault(cluster, primary);
    const since = new Date();
    await blocked.inject();
    const unconfirmed = primary.query(insert, [], application, 2 * writesBackWithin).catch(() => 'no answer');
    await eventually('a write elsewhere', async () => anyWrites(cluster.others(primary)), Boolean, writesBackWithin);
    expect(await unconfirmed).toBe('no answer');
    expect(await primary.log(since)).toContain('its WAL reaches no majority');
    await blocked.heal();
    await whole(cluster, 60_000);
  });

  it('also from a server that took a snapshot as it came back, and was restarted from it', async () => {
    const first = await cluster.primary();
    const [away, other] = cluster.others(first) as [FaultServer, FaultServer];
    const stats = async (server: FaultServer) => {
      const query = 'SELECT commit_index::int, snapshot_index::int FROM pgraft_log_get_stats()';
      const [row] = await server.query<{ commit_index: number; snapshot_index: number }>(query);
      return { commit: row?.commit_index ?? 0, snapshot: row?.snapshot_index ?? 0 };
    };
    // two changes of the members in its log
    await first.query('SELECT pgraft_remove_node($1)', [other.id], undefined, 30_000);
    await first.query(
      'SELECT pgraft_add_node($1, $2, $3)',
      [other.id, other.container, other.node.raftPort],
      undefined,
      60_000,
    );
    await whole(cluster, 60_000);
    const fillLog = async (upTo: number) => {
      for (let index = (await stats(first)).commit; index < upTo; index += 1)
        await first.query("SELECT pgraft_set_config('cluster_name', $1)", [`name${index}`]);
    };
    await fillLog(threshold - 10);
    expect(await stats(away)).toMatchObject({ snapshot: 0 });
    await kill(away).inject();
    await fillLog(threshold + 5);
    await start(away);
    await eventually(
      'its snapshot',
      async () => stats(away),
      ({ snapshot }) => snapshot >= threshold,
      30_000,
    );
    await kill(away).inject();
    await start(away);
    await whole(cluster, 60_000);

    await first.query('SELECT pgraft_transfer_leadership($1)', [away.id], undefined, 30_000);
    await whole(cluster, 60_000);
    await away.query('SELECT pgraft_transfer_leadership($1)', [first.id], undefined, 30_000);
    await whole(cluster, 60_000);
    expect(await cluster.primary()).toBe(first);
  });

  async function takenOverFrom(hung: FaultServer): Promise<string[]> {
    await eventually('a write elsewhere', async () => anyWrites(cluster.others(hung)), Boolean, hangOverWithin);
    const causes = "SELECT detail FROM pgraft_get_events() WHERE event_type = 'gave_up' AND node_id = $1";
    const events = await (await cluster.primary()).query<{ detail: string }>(causes, [hung.id]);
    return events.map(({ detail }) => detail);
  }

  it('R36: when the role worker of the elected standby hangs', async () => {
    const primary = await cluster.primary();
    const [hung] = cluster.others(primary) as [FaultServer];
    await during(stopProcess(hung, 'role worker'), async () => {
      await primary.query('SELECT pgraft_transfer_leadership($1)', [hung.id], undefined, 30_000);
      expect(await takenOverFrom(hung)).toContainEqual(expect.stringContaining('its role worker hangs'));
      expect((await hung.status()).message).toContain('its role worker hangs');
    });
    await whole(cluster, 60_000);
  });

  it('R36: when the postmaster of the primary hangs, which comes back as a standby', async () => {
    const hung = await cluster.primary();
    await during(stopProcess(hung, 'postmaster'), async () => {
      expect(await takenOverFrom(hung)).toContainEqual(expect.stringContaining('its postmaster hangs'));
      await whole(cluster, 60_000);
    });
  });
});
