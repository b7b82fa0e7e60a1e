import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { major } from '../support/postgres-version.js';
import { docker } from '../support/shell.js';
import { application, FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { checkpointObstacle, failCheckpoints } from './verbs/checkpoints.js';
import { kill, start } from './verbs/containers.js';
import { makeSegmentsReady } from './verbs/segments.js';
import { leaveUnloggedFile } from './unlogged-file.js';
import { whole } from './verify.js';
import { asSuperuser, shareCheckpoint, writeAlone } from './write-alone.js';

/** Hexadecimal digits of a segment's name that are its timeline. */
const ofTimeline = 8;

/**
 * pg_rewind lists the primary's segments when it begins, so it lacks those that are written while it runs. On this
 * server it gets only the first of the primary's timeline.
 */
async function copyLessWal(server: FaultServer): Promise<void> {
  const wrapper = `#!/bin/bash -e
    /tmp/rewind/pg_rewind "$@"
    cd "$2/pg_wal" && all=(????????????????????????) && newest=("\${all[-1]:0:${ofTimeline}}"????????????????)
    rm "\${newest[@]:1}"`;
  const install =
    'mkdir /tmp/rewind && p=$(type -P pg_rewind) && mv "$p" /tmp/rewind && echo "$1" >"$p" && chmod +x "$p"';
  await docker('exec', '--user', 'root', server.container, 'bash', '-c', install, '-', wrapper);
}

describe('after a failover', () => {
  let cluster: FaultCluster;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { settings: "shared_buffers = '32MB'\nmax_prepared_transactions = 1" });
    await whole(cluster, 60_000);
  });
  saveLogsOfFailed('way-back', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  it('the old primary is rewound before the new one has a checkpoint of its own', async () => {
    const primary = await cluster.primary();
    await shareCheckpoint(primary);
    for (const standby of cluster.others(primary)) await failCheckpoints(standby).inject();
    await primary.query(
      "CREATE TABLE changed AS SELECT g AS id, repeat('x', 1000) AS line FROM generate_series(1, 20000) AS g",
      [],
      application,
    );
    await writeAlone(primary);
    await kill(primary).inject();
    const successor = await cluster.primary();
    const since = new Date();
    await start(primary);
    await whole(cluster, 30_000);
    expect(await primary.log(since)).toContain('rewinding from last common checkpoint');
    expect(await primary.log(since)).not.toContain('clones instead');
    expect(await primary.query('SELECT count(*)::int FROM changed', [], application)).toEqual([{ count: 20_000 }]);
    const checkpoint = await successor.query<{ own: boolean }>(
      `SELECT lpad(to_hex(timeline_id), ${ofTimeline}, '0') = lower(left(pg_walfile_name(pg_current_wal_lsn()), ${ofTimeline})) AS own
         FROM pg_control_checkpoint()`,
    );
    // the rewind has copied the obstacle
    for (const server of cluster.servers) await failCheckpoints(server).heal();
    expect(checkpoint).toEqual([{ own: false }]);
  });

  it('R26: the new primary gives no number to a relation that the old one may have given, and lost', async () => {
    const created = async (server: FaultServer, name: string) => {
      await server.query(`CREATE TABLE ${name} ()`, [], application);
      const [row] = await server.query<{ file: number }>(
        `SELECT pg_relation_filenode('${name}')::int8::float8 AS file`,
        [],
        application,
      );
      return row?.file ?? 0;
    };
    const primary = await cluster.primary();
    const before = await created(primary, 'before_death');
    await kill(primary).inject();
    const after = await created(await cluster.primary(), 'after_death');
    // PostgreSQL takes the numbers from its log 8192 at a time
    expect(after - before).toBeGreaterThan(10 * 8192);
    await start(primary);
    await whole(cluster, 30_000);
  });

  it('R26: a table gets no rows from a file that a primary wrote with its first number, and without WAL', async () => {
    const former = await leaveUnloggedFile(cluster);
    expect(await former.query('SELECT id FROM single LIMIT 2', [], application)).toEqual([{ id: -1 }]);
  });

  it('the new primary has the WAL that a server needs which was away before', async () => {
    const primary = await cluster.primary();
    const [away, other] = cluster.others(primary) as [FaultServer, FaultServer];
    const kept = async (server: FaultServer) => {
      const query = "SELECT (restart_lsn - '0/0')::float8 AS from FROM pg_replication_slots WHERE slot_name = $1";
      const [row] = await server.query<{ from: number | null }>(query, [`pgraft_node_${away.id}`]);
      return row?.from ?? Infinity;
    };
    await kill(away).inject();
    const needed = await kept(primary);
    expect(needed).toBeLessThan(Infinity);
    await eventually(
      'the other standby to keep it',
      async () => kept(other),
      (from) => from <= needed,
      10_000,
    );
    await start(away);
    await whole(cluster, 30_000);
  });

  it('R3: a server whose data was taken from a primary that died with the rest of it is copied anew, by itself', async () => {
    const old = await cluster.primary();
    await copyLessWal(old);
    await shareCheckpoint(old);
    await writeAlone(old);
    await kill(old).inject();
    const source = await cluster.primary();
    await writeAlone(source);
    const since = new Date();
    await start(old);
    const said = async () => old.log(since);
    await eventually('its data to be rewound', said, (log) => log.includes('the data is whole again'), 30_000);
    await kill(source).inject();
    await eventually('a copy', said, (log) => log.split('the data is whole again').length === 3, 60_000);
    await docker(
      'exec',
      '--user',
      'root',
      old.container,
      'bash',
      '-c',
      'mv /tmp/rewind/pg_rewind "$(type -P pg_rewind)"',
    );
    await start(source);
    await whole(cluster, 60_000);
    expect(await said()).toContain("its data cannot follow the primary's history");
    expect(await said()).not.toMatch(/PANIC|minimum recovery point/);
  });

  it('R19: a primary that has no checkpoint in common with the next one keeps no hint of its abandoned commit', async () => {
    const first = await cluster.primary();
    const [promoted] = cluster.others(first) as [FaultServer];
    await asSuperuser(
      first,
      // a reader would prune a full page, and log that
      'CREATE TABLE account WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 100) AS id',
      "BEGIN; DELETE FROM account WHERE id <= 50; PREPARE TRANSACTION 'half'",
    );
    await shareCheckpoint(first);
    await failCheckpoints(promoted).inject();
    await first.query('SELECT pgraft_transfer_leadership($1)', [promoted.id], undefined, 30_000);
    await whole(cluster, 30_000);
    const senders = await asSuperuser(promoted, "SELECT string_agg(pid::text, ' ') FROM pg_stat_replication");
    const count = 'SELECT count(*) FROM account';
    const alone = [`\\! kill -STOP ${senders}`, 'SET synchronous_commit = local', "COMMIT PREPARED 'half'"];
    expect(await asSuperuser(promoted, ...alone, count, `\\! rm ${checkpointObstacle}`, 'CHECKPOINT')).toBe('50');
    await kill(promoted).inject();
    await asSuperuser(await cluster.primary(), "ROLLBACK PREPARED 'half'", 'CHECKPOINT');
    await start(promoted);
    await whole(cluster, 60_000);
    expect(await asSuperuser(promoted, count)).toBe('100');
  });

  it('a standby writes the new timeline to the segments that it had ready', async () => {
    const primary = await cluster.primary();
    const standbys = cluster.others(primary);
    for (const standby of standbys) await makeSegmentsReady(standby);
    await kill(primary).inject();
    const successor = await cluster.primary();
    const [follower] = standbys.filter((server) => server !== successor) as [FaultServer];
    await successor.query('CREATE TABLE after_failover (id int)', [], application);
    const [current] = await successor.query<{ name: string }>('SELECT pg_walfile_name(pg_current_wal_lsn()) AS name');
    const wanted = current?.name.slice(0, ofTimeline);
    const timelines = async () => {
      const names = await follower.exec(
        'bash',
        '-c',
        `cd ${major}/main/pg_wal && printf "%s\\n" ????????????????????????`,
      );
      const position = (name: string) => name.slice(ofTimeline);
      const newestFirst = names.split('\n').sort((one, other) => (position(one) < position(other) ? 1 : -1));
      return newestFirst.slice(0, 30).map((name) => name.slice(0, ofTimeline));
    };
    await eventually(
      'all that are ready to be of the new timeline',
      timelines,
      (found) => found.every((timeline) => timeline === wanted),
      10_000,
    );
    await start(primary);
    await whole(cluster, 30_000);
  });
});
