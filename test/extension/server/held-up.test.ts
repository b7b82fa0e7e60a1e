/** What ordinary sessions, a busy server or a hung process do to a failover: nothing, or a few seconds. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually, happensWithin } from '../../support/eventually.js';
import { docker } from '../../support/node-container.js';
import { replayWaits } from './rules/terms.js';
import { ServerGroup, type Server } from './server-group.js';
import { serving, type Serving } from './serving.js';
import { failAndHang } from './stopped-client.js';

const transfer = 'SELECT pgraft_transfer_leadership($1)';
const replication = 'host=127.0.0.1 user=pgraft_replication replication=true';
/** Allows for the sanitizers and a busy machine. */
const moment = 5_000;
/** Covers a stalled leader's timeout, a restart and an election. */
const seconds = 20_000;

/** Replay waits for readers for ever, and a promotion for the WAL summarizer. */
const settings = () => [
  '--env',
  `PGRAFT_POSTGRES_SETTINGS=${[
    "shared_buffers = '32MB'",
    "max_standby_streaming_delay = '-1'",
    "archive_mode = 'on'",
    "archive_command = 'true'",
    "summarize_wal = 'on'",
  ].join('\n')}`,
];

let group: ServerGroup;
let now: Serving;
let target: Server;
const stopped: { server: Server; pid: string }[] = [];

beforeAll(async () => {
  group = await ServerGroup.create(['primary', 'replica1', 'replica2'], settings);
  await group.form();
});
afterAll(() => {
  group.remove();
});
beforeEach(async () => {
  group.showLogsOnFailure();
  now = await serving(group, 40_000);
  target = now.standbys[0] as Server;
});
afterEach(() => {
  for (const { server, pid } of stopped.splice(0)) server.attempt(['kill', '-CONT', pid]);
  for (const server of group.servers) docker(['start', server.hostname]);
});

/** A hung process, like one that waits for a dead disk. */
function stop(server: Server, title: string): void {
  const pid = server.exec(['pgrep', '-f', `postgres: .*${title}`]).trim();
  server.exec(['kill', '-STOP', pid]);
  stopped.push({ server, pid });
}

/** In the server's container, for as long as it lives. */
function inBackground(server: Server, command: string): void {
  docker(['exec', '--detach', server.hostname, 'bash', '-c', command]);
}

/** Consecutive checks of an export whose client is stopped. It stalls once the buffers are full. */
const still = 5;

/** An export whose client stops in the middle. */
async function exportAndHang(standby: Server, database: string, rows: string): Promise<void> {
  const copy = `COPY (SELECT repeat('x', 1000) FROM ${rows}, generate_series(1, 1000)) TO STDOUT`;
  inBackground(standby, `timeout --signal=KILL 60 psql -XU postgres -d ${database} -c "${copy}" >/dev/null`);
  const sessions = 'SELECT count(*) FROM pg_stat_activity WHERE datname = $1 AND';
  const runs = async () => (await standby.value(`${sessions} query LIKE 'COPY%'`, [database])) === 1;
  await eventually(`the export on ${standby.name} to begin`, runs, (seen) => seen, 10_000);
  standby.exec(['pkill', '-STOP', '-x', 'psql']);
  // The kernel wakes a writer only for much room. With some left, a cancel would finish the write and end the export.
  standby.exec(['pkill', '-HUP', '-f', 'postgres: .* COPY']);
  let looks = 0;
  const hangs = async () => {
    looks = (await standby.value(`${sessions} wait_event = 'ClientWrite'`, [database])) === 1 ? looks + 1 : 0;
    return looks;
  };
  await eventually(`the export on ${standby.name} to hang`, hangs, (seen) => seen >= still, 10_000);
}

const acceptsCommits = (server: Server) => async () => (await server.status()).writable;

/** Whichever server accepts commits now, other than `than`. */
async function anotherPrimary(than: readonly Server[], deadline: number): Promise<Server> {
  const others = group.servers.filter((server) => !than.includes(server));
  const look = async () => {
    const shown = await Promise.all(others.map((server) => server.status().catch(() => undefined)));
    return others.find((_, i) => shown[i]?.writable);
  };
  return (await happensWithin('another server to accept commits', deadline, look)).value;
}

describe('a new primary accepts commits in a moment although', () => {
  it('a replication connection to it is idle', async () => {
    const passfile = 'PGPASSFILE=/var/lib/postgresql/cluster/replication.pgpass';
    inBackground(target, `sleep 60 | ${passfile} psql -X "${replication}"`);
    // a standby that has connected and does not stream yet is in the same state
    const idle = "SELECT count(*) FROM pg_stat_replication WHERE state = 'startup' AND application_name = 'psql'";
    await eventually(
      'the idle connection',
      () => target.value(idle),
      (count) => count === 1,
      20_000,
    );
    expect(await now.primary.value(transfer, [target.id])).toBe(true);
    await happensWithin(`${target.name} to accept commits`, moment, acceptsCommits(target));
    expect(await target.value(idle)).toBe(1);
    await target.query('CREATE TABLE beside_idle ()');
  });

  it('its checkpointer is busy', async () => {
    stop(target, 'checkpointer');
    expect(await now.primary.value(transfer, [target.id])).toBe(true);
    await happensWithin(`${target.name} to accept commits`, moment, acceptsCommits(target));
    await target.query('CREATE TABLE beside_busy ()');
  });

  it.each([
    ['rows', async (standby: Server) => exportAndHang(standby, 'postgres', 'export')],
    ['an error', failAndHang],
  ])('readers on all standbys have stopped reading %s, and replay waits for them', async (_, hang) => {
    const { primary, standbys } = now;
    await primary.query('DROP TABLE IF EXISTS export');
    await primary.query(
      'CREATE TABLE export WITH (autovacuum_enabled = off) AS SELECT g FROM generate_series(1, 100000) g',
    );
    await serving(group, 10_000);
    for (const standby of standbys) await hang(standby);
    await primary.query('DELETE FROM export');
    await primary.query('VACUUM export');
    for (const standby of standbys) await replayWaits(standby, 'RecoveryConflictSnapshot', 10_000);

    const logged = standbys.map((standby) => standby.log().length);
    docker(['kill', primary.hostname]);
    const promoted = await anotherPrimary([primary], moment);
    await promoted.logs('whose client has stopped reading: process', logged[standbys.indexOf(promoted)]);
  });

  it('clients on all standbys have stopped reading in a database that is dropped', async () => {
    const { primary, standbys } = now;
    await primary.query('CREATE DATABASE gone');
    await serving(group, 10_000);
    const behind = 'SELECT pg_last_wal_replay_lsn() < $1::pg_lsn';
    const end = await primary.value('SELECT pg_current_wal_lsn()');
    for (const standby of standbys) {
      await eventually(
        `${standby.name} to have the database`,
        () => standby.value(behind, [end]),
        (is) => is === false,
        20_000,
      );
      await exportAndHang(standby, 'gone', 'generate_series(1, 100000) AS lines');
    }
    await primary.query('DROP DATABASE gone');
    const dropped = await primary.value('SELECT pg_current_wal_lsn()');
    for (const standby of standbys) expect(await standby.value(behind, [dropped])).toBe(true);

    const logged = standbys.map((standby) => standby.log().length);
    docker(['kill', primary.hostname]);
    const promoted = await anotherPrimary([primary], moment);
    await promoted.logs('whose client has stopped reading: process', logged[standbys.indexOf(promoted)]);
  });

  it('it has had no WAL to summarize for long', async () => {
    // the summarizer has doubled its sleep up to many seconds by then
    await new Promise((resolve) => setTimeout(resolve, 45_000));
    docker(['kill', now.primary.hostname]);
    await anotherPrimary([now.primary], moment);
  });
});

it('a client that has stopped reading holds replay up no longer than PostgreSQL waits for it', async () => {
  const { primary } = now;
  await target.query("ALTER SYSTEM SET max_standby_streaming_delay = '1s'");
  await target.query('SELECT pg_reload_conf()');
  try {
    await primary.query(
      'CREATE TABLE slow WITH (autovacuum_enabled = off) AS SELECT g FROM generate_series(1, 100000) g',
    );
    await serving(group, 10_000);
    await exportAndHang(target, 'postgres', 'slow');
    await primary.query('DELETE FROM slow');
    await primary.query('VACUUM slow');
    await replayWaits(target, 'RecoveryConflictSnapshot', 10_000);
    await serving(group, seconds);
  } finally {
    await target.query('ALTER SYSTEM RESET max_standby_streaming_delay');
    await target.query('SELECT pg_reload_conf()');
  }
});

it('a killed server is started again at once although a program that it has left behind runs on', async () => {
  const [standby] = now.standbys as [Server];
  const program = 'cat >/dev/null; setsid sleep 60 >/dev/null 2>&1 &';
  standby.sql(`COPY (SELECT 1) TO PROGRAM '${program}'`);
  const runs = () => standby.attempt(['pgrep', '-fx', 'sleep 60']).status === 0;
  await eventually('the program to run', runs, (is) => is, seconds);
  const started = standby.log().length;
  standby.exec(['kill', '-9', standby.postmasterPid()]);
  await standby.logs('entering standby mode', started, seconds);
  expect(runs()).toBe(true);
});

describe('R25: a server that is elected and cannot accept commits gives up leadership, and says why:', () => {
  it('its promotion hangs', async () => {
    stop(target, 'walsummarizer');
    const logged = target.log().length;
    expect(await now.primary.value(transfer, [target.id])).toBe(true);
    const message = async () => (await target.status().catch(() => undefined))?.message ?? '';
    await eventually('the cause in the status', message, (text) => /startup.*WalSummaryReady/.test(text), moment);
    const promoted = await anotherPrimary([target], seconds);
    await target.logs(`gives up leadership to node ${promoted.id}`, logged);
    const detail = "SELECT detail FROM pgraft_get_events() WHERE event_type = 'gave_up' AND node_id = $1";
    expect(await promoted.value(detail, [target.id])).toContain("PostgreSQL's recovery does not end");
  });

  it('its replay hangs before it is asked to promote', async () => {
    stop(target, 'startup');
    expect(await now.primary.value(transfer, [target.id])).toBe(true);
    await anotherPrimary([target], seconds);
  });
});
