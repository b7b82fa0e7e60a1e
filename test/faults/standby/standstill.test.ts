import { describe, expect, it } from 'vitest';
import { statusPage } from '../../../scripts/status/status-page.js';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import { docker } from '../../support/shell.js';
import type { FaultServer } from '../fault-cluster.js';
import { openScripts } from '../scripts-on.js';
import { kill, start } from '../verbs/containers.js';
import { blockStreaming } from '../verbs/network.js';
import { terminateProcess } from '../verbs/processes.js';
import { whole } from '../verify.js';
import { becomesTrue, logs, ownCluster, replaced, setOn, writeSegment } from './own-cluster.js';

/** The minute, and time to act. */
const deadline = 80_000;
const three = ownCluster('standstill');

async function cutStream(standby: FaultServer): Promise<void> {
  await blockStreaming(standby).inject();
  await terminateProcess(standby, 'WAL receiver or sender');
  await becomesTrue(standby, "NOT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')");
}

describe('a standby whose replication stands still for a minute', () => {
  it("is cloned if the primary's WAL is damaged there, or missing", async () => {
    const { cluster, primary, one, other } = three();
    // or leadership would move (R28)
    await primary.query("SELECT pgraft_set_config('failover_enabled', 'false')");
    await cutStream(one);
    await writeSegment(primary, 1);
    const damaged = await writeSegment(primary, 2);
    await writeSegment(primary, 3);
    await becomesTrue(other, 'EXISTS (SELECT FROM note WHERE id = 3)');
    await cutStream(other);
    await writeSegment(primary, 4);
    const missing = await writeSegment(primary, 5);
    await writeSegment(primary, 6);
    await primary.onVolume(`printf damaged | dd of=${damaged} bs=1 seek=48 conv=notrunc status=none; rm ${missing}`);
    await blockStreaming(one, other).heal();

    for (const standby of [one, other]) await logs(standby, replaced, deadline);
    await whole(cluster, 30_000);
    expect(await one.log()).toMatch(/has stood at \S+ for a minute \(replay finds no valid WAL.*has to be cloned/);
    expect(await other.log()).toMatch(/has stood at \S+ for a minute \(.*has already been removed.*has to be cloned/);
    for (const standby of [one, other]) await becomesTrue(standby, '(SELECT count(*) = 6 FROM note)');
  });

  it('R3: keeps what it has confirmed and cannot read, though the primary dies before the clone', async () => {
    const { cluster, primary, one, other } = three();
    await setOn(primary, 'autovacuum', 'off');
    await writeSegment(primary, 1);
    await becomesTrue(one, 'EXISTS (SELECT FROM note)');
    await one.query('SELECT pg_wal_replay_pause()');
    await becomesTrue(one, "pg_get_wal_replay_pause_state() = 'paused'");
    // In the last page that it receives, where damage looks like a torn write.
    await primary.query("SELECT pg_switch_wal(); SELECT pg_logical_emit_message(true, 'test', 'confirmed')");
    const [{ confirmed } = { confirmed: '' }] = await primary.query<{ confirmed: string }>(
      'SELECT pg_current_wal_flush_lsn() AS confirmed',
    );
    await becomesTrue(one, `pg_last_wal_receive_lsn() >= '${confirmed}'`);
    const [{ path } = { path: '' }] = await primary.query<{ path: string }>(
      `SELECT '${major}/main/pg_wal/' || pg_walfile_name($1) AS path`,
      [confirmed],
    );
    await one.exec('sh', '-c', `printf damaged | dd of=${path} bs=1 seek=48 conv=notrunc status=none`);
    await cutStream(one);
    for (const id of [2, 3, 4]) await writeSegment(primary, id);
    await primary.exec('rm', path);
    const copier = '"$(type -P pg_basebackup)"';
    const asRoot = async (script: string) => docker('exec', '--user', 'root', one.container, 'bash', '-c', script);
    await asRoot(`p=${copier} && mv "$p" /tmp && ln -s /bin/false "$p"`);
    await blockStreaming(one).heal();

    await logs(one, 'pg_basebackup ended with status 1', deadline);
    for (const server of [primary, other]) await kill(server).inject();
    await one.node.reaches({ message: /must not be started: waits for the confirmed primary/ }, 20_000);
    const stored = await one.exec('sed', '-n', 's/^end //p', 'pgraft/rejoin');
    await asRoot(`mv /tmp/pg_basebackup ${copier}`);
    for (const server of [primary, other]) await start(server);
    await whole(cluster, 60_000);
    expect(await one.query('SELECT $1::pg_lsn >= $2 AS enough', [stored, confirmed])).toEqual([{ enough: true }]);
  });

  it('gets all rows after two promotions in one segment, from a primary that was cloned since', async () => {
    const { cluster, primary, one: away, other } = three();
    const handOver = async (from: FaultServer, to: FaultServer, id: number) => {
      await becomesTrue(from, "EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = 'quorum')", 60_000);
      await from.query('SELECT pgraft_transfer_leadership($1)', [to.id]);
      await becomesTrue(to, '(SELECT writable FROM pgraft_get_cluster_status())');
      await to.query('INSERT INTO note VALUES ($1)', [id], undefined, 30_000);
    };
    await writeSegment(primary, 1);
    await becomesTrue(away, 'EXISTS (SELECT FROM note)');
    await cutStream(away);
    await handOver(primary, other, 2);
    await handOver(other, primary, 3);
    await other.query('SELECT pg_promote(false)');
    await logs(other, 'the new data is complete', 60_000);
    await handOver(primary, other, 4);
    await blockStreaming(away).heal();

    await whole(cluster, deadline + 30_000);
    await becomesTrue(away, '(SELECT count(*) = 4 FROM note)');
  });

  it('says why and is not cloned if its port is blocked, and a pause with a working stream goes on', async () => {
    const { cluster, primary, one, other } = three();
    await other.query('SELECT pg_wal_replay_pause()');
    await primary.query('INSERT INTO note VALUES (1)');
    await cutStream(one);
    await primary.query('INSERT INTO note VALUES (2)');
    const scripts = openScripts(cluster);
    try {
      await logs(one, 'replication has stood at', deadline);
      const says = new RegExp(`${one.container}: replication has stood at \\S+ for a minute \\(could not connect`);
      const page = async () => statusPage(await scripts.view());
      await eventually('status to say why', page, (seen) => says.test(seen), 10_000);
    } finally {
      scripts.close();
    }
    await blockStreaming(one).heal();
    await becomesTrue(one, 'EXISTS (SELECT FROM note WHERE id = 2)');
    await becomesTrue(one, '(SELECT message IS NULL FROM pgraft_get_cluster_status())');
    expect(await one.log()).not.toContain('has to be cloned');
    expect(await other.log()).not.toContain('has stood at');
    expect(await other.query('SELECT pg_get_wal_replay_pause_state() AS state')).toEqual([{ state: 'paused' }]);
  });
});
