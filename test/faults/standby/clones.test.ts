import { describe, expect, it } from 'vitest';
import { major } from '../../support/postgres-version.js';
import { during } from '../fault.js';
import { failCheckpoints } from '../verbs/checkpoints.js';
import { kill, start } from '../verbs/containers.js';
import { fillDisk } from '../verbs/disk.js';
import { blockStreaming } from '../verbs/network.js';
import { killProcess } from '../verbs/processes.js';
import { whole } from '../verify.js';
import { asSuperuser } from '../write-alone.js';
import { becomesTrue, logs, ownCluster, replaced, setOn, writeSegment } from './own-cluster.js';

const megabyte = 1024 * 1024;
const three = ownCluster('clones', { disk: 2_048 });

describe('a clone', () => {
  it('waits for room and says so, also if the data is larger than it seems', async () => {
    const { cluster, primary, one } = three();
    // pg_basebackup copies it, and no estimate counts it
    await primary.onVolume(`fallocate --length 400M ${major}/main/ballast; chown postgres ${major}/main/ballast`);
    await during(fillDisk(cluster, one, 400 * megabyte), async () => {
      await one.query('SELECT pg_promote(false)');
      await logs(one, 'before it fills the disk', 40_000);
      await one.node.reaches({ message: /^no room for a copy .* on this server's disk; the copy begins as soon/ });
      expect(one.node.attempt(['pgrep', 'pg_basebackup']).stdout).toBe('');
      expect(await one.log()).not.toContain('No space left on device');
      await primary.onVolume(`rm ${major}/main/ballast`);
    });
    await whole(cluster, 60_000);
  });

  it('takes the place of diverged data that cannot be rewound, if there is no room beside it', async () => {
    const { cluster, primary, one } = three();
    await asSuperuser(primary, "CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, 100000)");
    await asSuperuser(primary, 'CHECKPOINT');
    await becomesTrue(one, "to_regclass('large') IS NOT NULL");
    await failCheckpoints(one).inject();
    await primary.query('SELECT pgraft_transfer_leadership($1)', [one.id], undefined, 30_000);
    await whole(cluster, 30_000);
    const senders = await asSuperuser(one, "SELECT string_agg(pid::text, ' ') FROM pg_stat_replication");
    await asSuperuser(
      one,
      `\\! kill -STOP ${senders}`,
      'SET synchronous_commit = local',
      'INSERT INTO note VALUES (1)',
    );
    await kill(one).inject();
    await failCheckpoints(one).heal();
    await (await cluster.primary()).query('INSERT INTO note VALUES (2)', [], undefined, 30_000);
    await one.onVolume(`fallocate --length $(($(df --output=avail -B1 . | tail -1) - ${200 * megabyte})) filler`);

    await start(one);
    await whole(cluster, 90_000);
    expect(await one.log()).toMatch(/has finished no checkpoint as the primary[^]*no space for a copy beside/);
    expect(await one.log()).not.toContain('No space left on device');
    await becomesTrue(one, "(SELECT array_agg(id) = '{2}' FROM note) AND (SELECT count(*) = 100000 FROM large)");
  });

  it('of a server that is no member finds the WAL that was written until it streams', async () => {
    const { cluster, primary, one } = three();
    await blockStreaming(one).inject();
    await one.exec('bash', '-c', 'echo asked for >cluster/copy_anew');
    await killProcess(one, 'postmaster').inject();
    await one.node.reaches({ phase: 'waiting', reason: 'searching' });
    await primary.query('SELECT pgraft_remove_node($1)', [one.id], undefined, 30_000);
    // the copy is made by a child of the main loop, which would start PostgreSQL right after it
    const loop = await one.exec('pgrep', '--oldest', '--full', '^bash .*pgraft-node run');
    await one.exec('kill', '-STOP', loop);
    await blockStreaming(one).heal();
    await logs(one, 'the data is a new copy', 30_000);

    await setOn(primary, 'wal_keep_size', '0');
    for (let id = 1; id <= 8; id += 1) {
      await writeSegment(primary, id);
      await primary.query('CHECKPOINT');
    }
    await one.exec('kill', '-CONT', loop);
    await one.node.reaches({ phase: 'running' });
    const member = [one.id, one.container, one.node.raftPort];
    await primary.query('SELECT pgraft_add_node($1, $2, $3)', member, undefined, 60_000);
    await whole(cluster, 60_000);
    expect(await one.log()).not.toContain(replaced);
    await becomesTrue(one, '(SELECT count(*) = 8 FROM note)');
    await becomesTrue(primary, "(SELECT bool_and(active) FROM pg_replication_slots WHERE slot_name !~ '_kept$')");
  });
});
