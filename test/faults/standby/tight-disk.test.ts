import { describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { major } from '../../support/postgres-version.js';
import type { FaultCluster, FaultServer } from '../fault-cluster.js';
import { kill, start, stop } from '../verbs/containers.js';
import { blockStreaming } from '../verbs/network.js';
import { openCheckout } from '../verification/run-verify.js';
import { standbysFirst, whole } from '../verify.js';
import { asSuperuser } from '../write-alone.js';
import { holdCopies, patient } from './held-copy.js';
import { becomesTrue, logs, ownCluster, setOn, writeSegment } from './own-cluster.js';

const three = ownCluster('tight-disk', { disk: 700, settings: patient });
const rows = 70_000;
const removes = 'no space for a copy beside the old data';

/** A copy then needs some 230 MB with its reserve, and 70 % of the server's disk are taken. */
async function tighten(primary: FaultServer, server: FaultServer): Promise<void> {
  await asSuperuser(primary, `CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, ${rows})`);
  await becomesTrue(server, "to_regclass('large') IS NOT NULL");
  const excess = 'set -- $(df --output=avail,size -B1 . | tail -1); echo $(($1 - $2 * 3 / 10))';
  await server.onVolume(`fallocate --length $(${excess}) filler`);
}

/** The server misses WAL that the primary then recycles. None of it is a commit. */
async function leaveBehind(primary: FaultServer, server: FaultServer, streaming: readonly FaultServer[]) {
  const blocked = blockStreaming(server);
  await blocked.inject();
  await asSuperuser(
    primary,
    `SELECT pg_terminate_backend(active_pid, 10000) FROM pg_replication_slots WHERE slot_name = 'pgraft_node_${server.id}'`,
  );
  await setOn(primary, 'wal_keep_size', '0');
  const missed = await writeSegment(primary, 0);
  const isKept = async () => {
    await writeSegment(primary, 0);
    await asSuperuser(
      primary,
      `SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn()) FROM pg_replication_slots
       WHERE NOT active AND restart_lsn IS NOT NULL`,
      'CHECKPOINT',
    );
    return (await primary.query('SELECT FROM pg_ls_waldir() WHERE $1 LIKE $$%$$ || name', [missed])).length > 0;
  };
  await eventually('the primary to recycle that segment', isKept, (kept) => !kept, 30_000);
  for (const standby of streaming) await becomesTrue(standby, 'EXISTS (SELECT FROM note WHERE id = 0)');
  await blocked.heal();
}

async function expectNothingLost(cluster: FaultCluster): Promise<void> {
  await whole(cluster, 120_000);
  const count =
    'SELECT (SELECT count(*) FROM large)::int AS large, (SELECT count(*) FROM note WHERE id = 1)::int AS notes';
  const found = await standbysFirst(cluster, await cluster.primary(), async (server) => {
    await becomesTrue(server, 'EXISTS (SELECT FROM note WHERE id = 1)');
    return server.query(count);
  });
  expect(found).toEqual(cluster.servers.map(() => ({ large: rows, notes: 1 })));
}

describe('R31: a server whose disk is 70 % full', () => {
  it('is named by a healthy status, and comes back by itself when it needs a clone, or after reinit', async () => {
    const { cluster, primary, one, other } = three();
    await tighten(primary, one);
    const scripts = openCheckout(cluster);
    try {
      const warning = new RegExp(`- ${one.container}: a clone would not fit beside the data`);
      const isWarned = ({ output }: { output: string }) => warning.test(output);
      expect(await eventually('the warning', async () => scripts.npm('status'), isWarned, 60_000)).toMatchObject({
        status: 0,
      });

      await primary.query('INSERT INTO note VALUES (1)');
      await leaveBehind(primary, one, [other]);
      await logs(one, removes, 60_000);
      await expectNothingLost(cluster);

      await one.onVolume('fallocate --length $(($(df --output=avail -B1 . | tail -1) - 200000000)) more');
      expect(await scripts.npm('reinit', one.name)).toMatchObject({ status: 0 });
      await logs(one, removes, 1_000, 2);
      await expectNothingLost(cluster);
      expect(await one.log()).not.toContain('No space left on device');
    } finally {
      scripts.close();
    }
  });

  it('waits for the command while the other standby is stopped, and keeps that one from being promoted meanwhile', async () => {
    const { cluster, primary, one, other } = three();
    await tighten(primary, one);
    await stop(other).inject();
    await primary.query('INSERT INTO note VALUES (1)');
    await leaveBehind(primary, one, []);
    const command = `npm run reinit -- ${one.name} --in-place`;
    await one.node.reaches({ phase: 'rejoining', message: new RegExp(command) }, 60_000);
    await one.exec('test', '-s', `${major}/main/pgraft.incarnation`);
    const incarnation = await one.exec('cat', 'pgraft/incarnation');

    const scripts = openCheckout(cluster);
    try {
      expect((await scripts.npm('status')).output.replaceAll(/\s+/g, ' ')).toContain(command);
      const refused = await scripts.npm('reinit', one.name);
      expect(refused.status).toBe(1);
      expect(refused.output).toContain('--in-place');
      expect(await one.log()).not.toContain(removes);

      const held = await holdCopies(primary);
      const reinit = scripts.npm('reinit', one.name, '--in-place');
      await held.begun(one);
      await one.exec('test', '!', '-e', `${major}/main/PG_VERSION`);
      const { current_term: term } = await primary.status();
      await kill(primary).inject();
      await start(other);
      await other.node.reaches({ phase: 'running' }, 60_000);
      // With the emptied server's vote there is a leader. A promotion would follow within a second.
      await becomesTrue(other, `pgraft_get_term() > ${term} AND pgraft_get_leader() <> 0`, 90_000);
      const until = performance.now() + 15_000;
      const isPromoted = async () => (await other.status()).promotion_node_id === other.id;
      const isOver = (promoted: boolean) => promoted || performance.now() > until;
      expect(await eventually('the time for a promotion to pass', isPromoted, isOver, 60_000)).toBe(false);

      await start(primary);
      const { status, output } = await reinit;
      expect(status, output).toBe(0);
      expect(output).toContain('the only copy');
    } finally {
      scripts.close();
    }
    await expectNothingLost(cluster);
    expect(await one.exec('cat', 'pgraft/incarnation')).toBe(incarnation);
  });

  it('comes back by the command alone, and writes with it', async () => {
    const { cluster, primary, one, other } = three();
    await tighten(primary, one);
    await stop(other).inject();
    await primary.query('INSERT INTO note VALUES (1)');
    await leaveBehind(primary, one, []);
    await one.node.reaches({ phase: 'rejoining', message: /--in-place/ }, 60_000);
    const scripts = openCheckout(cluster);
    try {
      const { status, output } = await scripts.npm('reinit', one.name, '--in-place');
      expect(status, output).toBe(0);
    } finally {
      scripts.close();
    }
    await primary.query('INSERT INTO note VALUES (2)');
    await start(other);
    await expectNothingLost(cluster);
  });
});
