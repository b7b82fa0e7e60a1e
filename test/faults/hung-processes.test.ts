/** R36 on five servers with backups and logical replication, which are written to all the time. */
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually, happensWithin } from '../support/eventually.js';
import { WriteLoad } from '../support/write-load.js';
import { application, FaultCluster, superuser, type FaultServer } from './fault-cluster.js';
import { during } from './fault.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { setOn } from './standby/own-cluster.js';
import { Store } from './store.js';
import { kill } from './verbs/containers.js';
import { processesOf, stopListed } from './verbs/process-list.js';
import { verify, whole } from './verify.js';

const promised = 30_000;
/** Longer than a part may go without progress, and than the probe's interval on top. */
const watched = 14_000;
const deadline = 120_000;
const eachProcess = { timeout: 30 * 60_000 };
const settings = "shared_buffers = '32MB'\nmax_connections = '40'";

let cluster: FaultCluster;
let load: WriteLoad;

beforeAll(async () => {
  cluster = await FaultCluster.form(5, { settings, logicalReplication: true });
  await whole(cluster, deadline);
  await Store.open(cluster);
  await (await cluster.primary()).query('CREATE TABLE note (id int)', [], application);
  load = await WriteLoad.begin({ endpoints: cluster.endpoints, login: application, loyal: true, pace: 250 });
});
saveLogsOfFailed('hung-processes', () => cluster);
afterEach(async () => {
  expect(await verify(cluster, load, deadline, 500)).toMatchObject({ lost: [], stale: [], stuck: undefined });
}, 3 * deadline);
afterAll(async () => {
  await load.end();
  cluster.remove();
});

/** @returns the server at which a new connection has got a commit in the promised time */
async function commits(servers = cluster.servers): Promise<{ value: FaultServer; took: number }> {
  const insert = async (server: FaultServer) => {
    await server.query('INSERT INTO note VALUES (1)', [], application, 3_000);
    return server;
  };
  const anywhere = async () => Promise.any(servers.map(insert)).catch(() => undefined);
  return happensWithin('a new connection gets a commit', promised, anywhere);
}

/** Repeats `check` for as long as a hang would take to show. */
async function throughout(check: () => Promise<unknown>): Promise<void> {
  const until = performance.now() + watched;
  let failure: { readonly error: unknown } | undefined;
  const look = async () => {
    await check().catch((error: unknown) => (failure = { error }));
    return failure !== undefined || performance.now() >= until;
  };
  await eventually('the watch to end', look, Boolean, deadline, 1_000);
  if (failure !== undefined) throw failure.error;
}

async function sessionOn({ endpoint }: FaultServer): Promise<pg.Client> {
  const client = new pg.Client({ ...endpoint, ...superuser });
  client.on('error', () => undefined);
  await client.connect();
  onTestFinished(() => void client.end());
  return client;
}

async function statusIn(session: pg.Client) {
  const query = 'SELECT current_term::int AS term, state, message FROM pgraft_get_cluster_status()';
  return (await session.query<{ term: number; state: string; message: string | null }>(query)).rows[0];
}

async function httpStatus(server: FaultServer, path: string): Promise<number> {
  const get = `exec 3<>/dev/tcp/127.0.0.1/8008; printf 'GET ${path} HTTP/1.0\\r\\n\\r\\n' >&3; head -1 <&3`;
  return Number((await server.exec('bash', '-c', get)).split(' ')[1]);
}

/** @returns the cause that `hung` has recorded */
async function takenOverFrom(hung: FaultServer): Promise<string | undefined> {
  const { value: primary } = await commits(cluster.others(hung));
  const newest = `
    SELECT detail FROM pgraft_get_events() WHERE event_type = 'gave_up' AND node_id = $1 ORDER BY term DESC LIMIT 1`;
  return (await primary.query<{ detail: string }>(newest, [hung.id]))[0]?.detail;
}

/** Leaders that give up in a row double the timeout. A switchover ends the row. */
async function freshPrimary(): Promise<FaultServer> {
  const old = await cluster.primary();
  const transfer = async () => old.query('SELECT pgraft_transfer_leadership()', [], superuser, promised);
  await eventually('a switchover', transfer, Boolean, deadline);
  await whole(cluster, deadline, 500);
  return cluster.primary();
}

describe('another server takes over when', () => {
  it('the postmaster cannot fork', async () => {
    const primary = await cluster.primary();
    await primary.exec('prlimit', '--nproc=1', '--pid', (await processesOf(primary)).get('postmaster') ?? '');
    expect(await takenOverFrom(primary)).toContain('its postmaster hangs');
  });

  it('every statement is logged, and nothing reads the log', async () => {
    const primary = await cluster.primary();
    const session = await sessionOn(primary);
    await setOn(primary, 'log_statement', 'all');
    await during(stopListed(primary, 'tee'), async () => {
      // more than the pipe holds
      void session.query(`SELECT '${'x'.repeat(1 << 18)}'`).catch(String);
      expect(await takenOverFrom(primary)).toContain('its log hangs');
    });
    await whole(cluster, deadline, 500);
    await setOn(primary, 'log_statement', 'none');
  });

  it('a session is stopped while it holds a lock of the WAL', async () => {
    const primary = await cluster.primary();
    const [holder, observer] = [await sessionOn(primary), await sessionOn(primary)];
    const pid = (await holder.query<{ pid: number }>('SELECT pg_backend_pid() AS pid')).rows[0]?.pid ?? 0;
    const writes =
      "DO $$ BEGIN LOOP PERFORM pg_logical_emit_message(false, 'x', repeat('x', 1 << 18)); END LOOP; END $$";
    const ended = holder.query(writes).catch(String);
    const blocks = `
      SELECT bool_or(pid = $1 AND wait_event IS NULL) AND bool_or(wait_event = 'WALInsert' AND pid <> $1) AS is
      FROM pg_stat_activity`;
    const stopsWithLock = async () => {
      await primary.exec('bash', '-c', `kill -CONT ${pid}; sleep 0.002; kill -STOP ${pid}`);
      const insert = primary.query('INSERT INTO note VALUES (2)', [], application, 1_000);
      if (await insert.then(Boolean, () => false)) return false;
      return (await observer.query<{ is: boolean | null }>(blocks, [pid])).rows[0]?.is === true;
    };
    await eventually('the session to be stopped with a lock', stopsWithLock, Boolean, deadline, 10);
    expect(await takenOverFrom(primary)).toContain('a process hangs with a lock');
    await ended;
  });

  it('a session is stopped while it holds the lock of the extension, and R17 stops the deposed primary', async () => {
    const primary = await cluster.primary();
    const holder = await sessionOn(primary);
    const pid = (await holder.query<{ pid: number }>('SELECT pg_backend_pid() AS pid')).rows[0]?.pid ?? 0;
    let ending: string | undefined;
    holder.query('DO $$ BEGIN LOOP PERFORM pgraft_is_leader(); END LOOP; END $$').catch((error: unknown) => {
      ending = String(error);
    });
    // the consensus worker answers HTTP unless it waits for the lock
    const ask = `exec 3<>/dev/tcp/127.0.0.1/8008; printf 'GET /primary HTTP/1.0\\r\\n\\r\\n' >&3; read -t 3 <&3`;
    const stopsWithLock = async () =>
      primary.exec('bash', '-c', `kill -CONT ${pid}; sleep 0.002; kill -STOP ${pid}; sleep 0.2; ${ask}; echo $?`);
    await eventually(
      'the session to be stopped with the lock',
      stopsWithLock,
      (code) => Number(code) > 128,
      deadline,
      10,
    );
    await commits(cluster.others(primary));
    await eventually('the deposed primary to end its sessions', () => ending, Boolean, promised + watched);
    expect(await primary.log()).toContain('its lease has run out, and its role worker hangs');
  });
});

describe('leadership stays', () => {
  it('with a full max_connections and a long query', async () => {
    const primary = await cluster.primary();
    const [observer, sleeper] = [await sessionOn(primary), await sessionOn(primary)];
    const before = await statusIn(observer);
    const slept = sleeper.query('SELECT pg_current_xact_id(), pg_sleep(20)');
    const more: pg.Client[] = [];
    const fill = async () => sessionOn(primary).then((session) => String(more.push(session)), String);
    await eventually('no connection to be left', fill, (answer) => answer.includes('too many clients'), deadline, 1);
    await throughout(async () => {
      expect(await statusIn(observer)).toEqual({ ...before, state: 'leader', message: null });
      expect(await httpStatus(primary, '/primary')).toBe(200);
    });
    await Promise.all([slept, ...more.map(async (session) => session.end())]);
  });

  it('while failover is paused, and the status and /primary tell what hangs', async () => {
    const primary = await freshPrimary();
    const session = await sessionOn(primary);
    const term = (await statusIn(session))?.term;
    const staysWith = async (cause: string, http: number) => {
      const message = async () => (await statusIn(session))?.message ?? '';
      await eventually('the cause in the status', message, (text) => text.includes(cause), promised);
      await throughout(async () => {
        expect(await statusIn(session)).toMatchObject({ term, state: 'leader' });
        expect(await httpStatus(primary, '/primary')).toBe(http);
        await session.query('SELECT pg_current_xact_id()');
      });
    };
    await session.query("SELECT pgraft_set_config('failover_enabled', 'false')");
    await during(stopListed(primary, 'pgraft role'), async () => staysWith('its role worker hangs', 200));
    await during(stopListed(primary, 'postmaster'), async () => {
      await staysWith('its postmaster hangs', 503);
      await cluster.others(primary)[0]?.query("SELECT pgraft_set_config('failover_enabled', 'true')");
      expect(await takenOverFrom(primary)).toContain('its postmaster hangs');
    });
  });
});

it('the probe of the postmaster leaves no line, even with log_connections', async () => {
  const [server] = cluster.others(await cluster.primary()) as [FaultServer];
  const session = await sessionOn(server);
  await session.query('ALTER SYSTEM SET log_connections = on');
  await session.query('SELECT pg_reload_conf()');
  const since = new Date();
  await throughout(async () => server.status());
  await session.query('ALTER SYSTEM RESET log_connections');
  await session.query('SELECT pg_reload_conf()');
  const log = await server.log(since);
  const count = (text: string) => log.split(text).length - 1;
  expect(count('connection received')).toBeGreaterThan(0);
  // the entry point logs in too, and one login may be under way
  expect(count('connection received: host=[local]')).toBeLessThanOrEqual(count('method=peer') + 1);
});

describe('a new connection commits within 30 s, and all is healthy after SIGCONT,', () => {
  const everywhere = ['tini', 'bash 1', 'tee', 'postmaster', 'checkpointer', 'pgraft role', 'pgraft consensus'];

  it('whichever process of the primary is stopped', eachProcess, async () => {
    const names = [...(await processesOf(await cluster.primary())).keys()];
    expect(names).toEqual(
      expect.arrayContaining([...everywhere, 'walwriter', 'walsender', 'archiver', 'pgraft slots']),
    );
    for (const name of names) {
      const primary = await cluster.primary();
      let longest = 0;
      await during(stopListed(primary, name), async () =>
        throughout(async () => (longest = Math.max(longest, (await commits()).took))),
      );
      await whole(cluster, deadline, 500);
      const moved = (await cluster.primary()) !== primary;
      console.info(`primary, ${name}: waited ${longest} ms at most${moved ? '; another server is the primary' : ''}`);
    }
  });

  it('whichever process of the next standby is stopped when the primary is killed', eachProcess, async () => {
    // the lowest id campaigns first
    const next = async () => cluster.others(await cluster.primary())[0] as FaultServer;
    const names = [...(await processesOf(await next())).keys()];
    expect(names).toEqual(expect.arrayContaining([...everywhere, 'startup', 'walreceiver', 'slotsync worker']));
    for (const name of names) {
      const [primary, standby, since] = [await cluster.primary(), await next(), new Date()];
      const { value, took } = await during(stopListed(standby, name), async () => during(kill(primary), commits));
      await whole(cluster, deadline, 500);
      const elected = (await standby.log(since)).includes(`node ${standby.id} leads`) ? 'elected' : 'not elected';
      console.info(`standby, ${name}: ${elected}; ${value === standby ? 'it' : 'another'} commits after ${took} ms`);
    }
  });
});
