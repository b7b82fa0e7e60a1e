/** What could keep a switchover from happening, and where the pooler for reads leads while standbys fall behind. */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually, happensWithin } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, run } from '../support/shell.js';
import { Writers } from '../support/writers.js';
import { ask, throughPoolers } from './pooler-clients.js';

const servers = ['primary', 'replica1', 'replica2'];
const serverName = `select current_setting('pgraft.name')`;

let project: ClusterProject;
let writes: string;
let reads: string;
let undo: (() => Promise<unknown>)[] = [];
const { url } = throughPoolers(() => project);

beforeAll(async () => {
  const postgresSettings = { wal_level: 'logical', max_standby_streaming_delay: '5min' };
  project = await ClusterProject.open({ nodes: 3, pooler: true, postgresSettings });
  await project.mustStart();
  [writes, reads] = [await url(), await url('--read-only')];
  for (const table of ['written (client int)', 'report (n int)', 'bulk (t text)'])
    await ask(writes, `create table ${table}`);
  await project.sqlAtPrimary(
    `create role cdc login replication password 'cdc'; alter role cdc set wal_sender_timeout = '10min'`,
  );
});
showLogsOfFailed(() => project);
afterEach(async () => {
  await Promise.allSettled(undo.map(async (one) => one()));
  undo = [];
});
afterAll(async () => {
  await project.close();
});

async function connect(connectionString: string, name = 'test'): Promise<pg.Client> {
  const client = new pg.Client({ connectionString, application_name: name }).on('error', () => undefined);
  undo.push(async () => client.end());
  await client.connect();
  return client;
}

function clients(...args: ConstructorParameters<typeof Writers>): Writers {
  const group = new Writers(...args);
  undo.push(async () => group.end());
  return group;
}

async function reaches(what: string, count: string, expected: number, deadline = 30_000): Promise<void> {
  const look = async () => project.sqlAtPrimary(count);
  await eventually(what, look, (seen) => seen === String(expected), deadline);
}

async function switchOver(command: string, ...args: string[]) {
  const before = await project.primary();
  const moved = await project.npm(command, ...args);
  console.log(moved.output);
  expect(moved.status, moved.output).toBe(0);
  expect(await project.primary()).not.toBe(before);
  return moved.output;
}

/** How often a client of the pool had to wait for longer than a switchover alone takes. */
async function countStalls(): Promise<() => Promise<number>> {
  const client = await connect(writes);
  const ended = new AbortController();
  const counted = (async () => {
    let stalls = 0;
    while (!ended.signal.aborted) {
      const begun = performance.now();
      await client.query('select pg_sleep(0.05)');
      if (performance.now() - begun > 1_500) stalls += 1;
    }
    return stalls;
  })();
  counted.catch(() => undefined);
  return async () => {
    ended.abort();
    return counted;
  };
}

describe('replication connections', () => {
  it('log in at a pool that has been quiet for longer than PgBouncer trusts a connection', async () => {
    const lookups = `from pg_stat_activity where usename = 'pgraft_pooler' and application_name !~ '^pgraft-watch'`;
    const fill = async () => {
      await Promise.all(Array.from({ length: 8 }, async () => ask(writes, 'select 1')));
      return project.sqlAtPrimary(`select count(*) ${lookups}`);
    };
    await eventually('both connections of the lookup', fill, (count) => Number(count) >= 2, 30_000);
    await reaches(
      'them to be quiet',
      `select count(*) ${lookups} and state_change > now() - interval '31 s'`,
      0,
      60_000,
    );
    const address = `postgresql://cdc:cdc@${project.container('rw')}/app?replication=database&connect_timeout=10`;
    const psql = ['exec', project.container('primary'), 'psql', address, '-Atc', 'IDENTIFY_SYSTEM'];
    expect((await run('docker', psql)).output).toMatch(/^\d+\|\d+\|.*\|app$/m);
  });

  it('do not delay a switchover, also if their consumers are stuck', async () => {
    const primary = project.container(await project.primary());
    const inBackground = ['exec', primary, 'bash', '-c', '"$@" &>/dev/null & echo $!', 'bash'];
    const stuck: string[] = [];
    const routes = [`${project.container('rw')}:5432`, `${project.container('rw')}:5433`, `${primary}:5432`];
    for (const [index, route] of routes.entries()) {
      const options = ['--no-loop', '--dbname', `postgresql://cdc:cdc@${route}/app`];
      const logical = ['pg_recvlogical', ...options, `--slot=cdc${index}`, '--create-slot', '--start', '--file=-'];
      const directory = (await docker('exec', primary, 'mktemp', '--directory')).trim();
      for (const consumer of [logical, ['pg_receivewal', ...options, '--directory', directory]])
        stuck.push((await docker(...inBackground, ...consumer)).trim());
    }
    const streams = `select count(*) from pg_stat_replication where usename = 'cdc'`;
    await reaches('all to stream', `${streams} and state = 'streaming'`, stuck.length);
    undo.push(async () => docker('exec', primary, 'bash', '-c', `kill -KILL ${stuck.join(' ')}`));
    await docker('exec', primary, 'bash', '-c', `kill -STOP ${stuck.join(' ')}`);
    await ask(writes, `insert into bulk select repeat('x', 1000) from generate_series(1, 30000)`);
    await reaches(
      'the streams to be behind',
      `${streams} and flush_lsn is distinct from pg_current_wal_flush_lsn()`,
      stuck.length,
    );
    const writers = clients(writes, 2, 50);
    await switchOver('switchover');
    await writers.end();
    expect(writers.errors).toEqual([]);
    expect(writers.longest).toBeLessThan(4_000);
    expect(await docker('exec', primary, 'psql', '-U', 'postgres', '-Atc', streams)).toMatch(/^0/);
  });
});

describe('transactions through the pool', () => {
  it('that are short and always overlap delay a switchover once, and none fails', async () => {
    const sleeper = 'select pg_sleep(3), $1::int';
    const first = clients(writes, 1, 0, sleeper);
    await sleep(1_500); // the distance between the two
    const second = clients(writes, 1, 0, sleeper);
    const stalls = await countStalls();
    await switchOver('switchover');
    expect(await stalls()).toBeLessThanOrEqual(1);
    await Promise.all([first.end(), second.end()]);
    expect([...first.errors, ...second.errors]).toEqual([]);
  });

  it('that are long refuse a switchover without a stall, until --force ends them', async () => {
    const [job, failed] = [await connect(writes, 'job'), await connect(writes, 'failed job')];
    const session = await connect((await project.npm('url', '--session')).stdout.trim(), 'session');
    await session.query('begin; select 1');
    await job.query('begin; insert into written values (-1)');
    await expect(failed.query('begin; select 1 / 0')).rejects.toThrow('division by zero');
    const named = (name: string) => new RegExp(`app \\(${name}\\) has a transaction open for \\d+ s, process \\d+`);
    const stalls = await countStalls();
    const refused = await project.npm('switchover');
    expect(await stalls()).toBe(0);
    expect(refused.status).toBe(1);
    expect(refused.stderr).toContain('npm run switchover -- --force');

    const writers = clients(writes, 4, 50);
    const forced = await switchOver('switchover', '--force');
    await writers.end();
    for (const name of ['job', 'failed job']) {
      expect(refused.stderr).toMatch(named(name));
      expect(forced).toMatch(new RegExp(`ended by --force: ${named(name).source}`));
    }
    expect(refused.output + forced).not.toContain('(session)');
    await expect(session.query('select 1')).rejects.toThrow();
    expect(writers.errors).toEqual([]);
    await expect(job.query('commit')).rejects.toThrow();
    expect(await ask(writes, 'select count(*)::int from written where client = -1')).toBe(0);
  });

  it('are ended by maintain --force too, and only once if their client retries', async () => {
    const job = await connect(writes, 'job');
    await job.query('begin; select 1');
    job.once(
      'error',
      () =>
        void connect(writes, 'job')
          .then(async (again) => again.query('begin; select 1'))
          .catch(() => undefined),
    );
    const forced = await switchOver('maintain', await project.primary(), '--force');
    expect(forced.match(/ended by --force: app \(job\)/g)).toHaveLength(1);
  });
});

describe('the pooler for reads', () => {
  const targets = async () => {
    const state = await docker('exec', project.container('ro'), 'pgraft-pooler', 'state');
    return /^target=(.*)$/m.exec(state)?.[1];
  };
  const leadsTo = async (...names: string[]) => {
    const expected = names.map((name) => project.container(name)).join(' ');
    await eventually(`it to lead to ${expected}`, targets, (seen) => seen === expected, 30_000);
  };
  /** The servers that answer several clients at once. */
  const answering = async () => {
    const asked = Array.from({ length: 6 }, async () => ask(reads, `${serverName} from pg_sleep(0.1)`));
    return [...new Set(await Promise.all(asked))].sort().join(' ');
  };
  const answeredBy = async (...names: string[]) =>
    eventually(`reads from ${names.join(' and ')}`, answering, (seen) => seen === names.join(' '), 30_000);
  const roles = async () => {
    const primary = await project.primary();
    const standbys = servers.filter((name) => name !== primary);
    await leadsTo(...standbys);
    return { primary, standbys };
  };
  /** Its lock will block the replay of a TRUNCATE. */
  const beginReport = async () => {
    const client = await connect(reads);
    await client.query('begin');
    await client.query('table report');
    return { client, server: (await client.query<{ name: string }>(`${serverName} as name`)).rows[0]?.name };
  };

  it('avoids a standby whose replay waits for a report, lets the report finish, and returns', async () => {
    const { standbys } = await roles();
    const report = await beginReport();
    const others = standbys.filter((name) => name !== report.server);
    await ask(writes, 'truncate report');
    await leadsTo(...others);
    await answeredBy(...others);
    const readers = clients(reads, 8, 0, 'select pg_sleep(0.05), $1::int');
    expect((await report.client.query('commit')).command).toBe('COMMIT');
    await leadsTo(...standbys);
    await answeredBy(...standbys);
    await readers.end();
    expect(readers.errors).toEqual([]);
  });

  it('leads to the primary while all standbys lag', async () => {
    const { primary, standbys } = await roles();
    const reports: Awaited<ReturnType<typeof beginReport>>[] = [];
    const oneMore = async () => {
      reports.push(await beginReport());
      return new Set(reports.map(({ server }) => server)).size;
    };
    await eventually('a report on each standby', oneMore, (count) => count === standbys.length, 30_000);
    await ask(writes, 'truncate report');
    await answeredBy(primary);
    for (const { client } of reports) await client.query('commit');
    await answeredBy(...standbys);
  });

  it('stays with the standbys of a quiet cluster, in which an open transaction has written', async () => {
    const { standbys } = await roles();
    const since = new Date().toISOString();
    await (
      await connect(writes)
    ).query(`begin; insert into bulk select repeat('x', 1000) from generate_series(1, 100)`);
    await sleep(6_000); // twice the limit of the lag
    expect((await run('docker', ['logs', '--since', since, project.container('ro')])).output).not.toContain('lags');
    await leadsTo(...standbys);
  });

  it('leaves a frozen standby after two seconds of silence, and admits clients meanwhile', async () => {
    const [frozen = '', other = ''] = (await roles()).standbys;
    await answeredBy(frozen, other);
    await docker('pause', project.container(frozen));
    undo.push(async () => docker('unpause', project.container(frozen)));
    const left = async () => (await targets()) === project.container(other);
    console.log('left after', (await happensWithin('it to leave the frozen standby', 3_500, left)).took, 'ms');
    const connections = async () =>
      docker('exec', project.container('ro'), 'pgraft-pooler', 'backends', project.container(frozen));
    await eventually('its idle connections to be closed', connections, (seen) => seen.trim() === '', 5_000);
    expect(await answering()).toBe(other);
  });
});
