/**
 * Real client programs at the session address, unchanged but for the URL and under write load. They must find it as they
 * would find one PostgreSQL server that is restarted twice.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { byDepth } from '../../support/depth.js';
import { eventually } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { docker } from '../../support/shell.js';
import { Writers } from '../../support/writers.js';
import { ask } from '../pooler-clients.js';
import { runClient, RunningClient } from './installed.js';
import { Migrations } from './migrations.js';
import { ClientSite } from './site.js';
import { describePrintedUrls, describeUnusualUrls } from './url-forms.js';

const address = '--session';
/** Milliseconds. Beyond the relay's two minutes of keepalive; at the full depth, beyond PgBouncer's ten idle minutes. */
const idleTime = byDepth({ small: 125_000, full: 11 * 60_000 });
const deadline = 30_000;
const writerCount = 4;

let site: ClientSite;
let url: string;
let containerUrl: string;
let writers: Writers;
let migrations: Migrations;
let worker: RunningClient;
let asyncpgPool: RunningClient;
let listener: Listener;
/** Counts the times that all clients are tried. */
let round = 0;
/** Undone in reverse order. */
const started: (() => unknown)[] = [];

interface Listener {
  readonly since: number;
  readonly heard: string[];
  ended: boolean;
}

async function listen(): Promise<Listener> {
  const client = new pg.Client({ connectionString: url }).on('error', () => undefined);
  await client.connect();
  started.push(async () => client.end());
  await client.query('listen news');
  const state: Listener = { since: performance.now(), heard: [], ended: false };
  client.on('notification', ({ payload = '' }) => state.heard.push(payload)).on('end', () => (state.ended = true));
  return state;
}

async function expectToHear(text: string): Promise<void> {
  await ask(url, `notify news, '${text}'`);
  await eventually('the notification', () => listener.heard.includes(text), Boolean, deadline);
}

async function prints(client: RunningClient, text: string): Promise<void> {
  const output = () => client.output;
  await eventually(`"${text}"`, output, (seen) => seen.includes(text), deadline);
}

async function moreWrites(): Promise<void> {
  const before = writers.written;
  await eventually('more writes', () => writers.written > before + 5 * writerCount, Boolean, deadline);
}

async function succeeds(...command: string[]): Promise<string> {
  const { status, output } = await runClient(command, url);
  expect(status, output).toBe(0);
  return output;
}

const django = async (...args: string[]) => succeeds('python', '-m', 'django', ...args);

beforeAll(async () => {
  site = await ClientSite.open();
  started.push(async () => site.close());
  await site.start();
  [url, containerUrl] = await Promise.all([site.url(address), site.url(address, '--container')]);
  const stock = [1, 2, 3, 4].map((n) => `create table stock.t${n} as select generate_series(1, ${n} * 5000) as id`);
  const tables = ['create table written (client int)', 'create table growing as select 1 as id', 'create schema stock'];
  await ask(url, 'select', [...tables, ...stock].join(';'));
  listener = await listen();
  migrations = await Migrations.open(url);
  writers = new Writers(url, writerCount, 50);
  // it polls once an hour, so only NOTIFY can wake it
  worker = new RunningClient(['graphile-worker', '--poll-interval', '3600000'], url);
  asyncpgPool = new RunningClient(['python', 'asyncpg_columns.py', '--follow'], url);
  started.push(async () => {
    migrations.remove();
    await Promise.all([writers.end(), worker.stop(), asyncpgPool.stop()]);
  });
  await Promise.all([prints(worker, 'looking for jobs'), prints(asyncpgPool, '1 columns')]);
}, 10 * 60_000);
showLogsOfFailed(() => site.project);
afterAll(async () => {
  for (const undo of started.toReversed()) await undo();
});

function everyClientWorks(): void {
  beforeAll(() => {
    round += 1;
  });

  it('node-pg-migrate applies each migration once, keeps a second run out, and leaves no lock', async () => {
    const { ended } = await migrations.begin();
    const second = await migrations.up().finally(async () => migrations.openGate());
    const first = await ended;
    expect(second.output).toContain('Another migration is already running');
    expect(first).toMatchObject({ status: 0, stderr: '' });
    migrations.add();
    expect(await migrations.up()).toMatchObject({ status: 0, stderr: '' });
    expect(await migrations.applied()).toEqual(Array.from({ length: migrations.count }, (_, index) => index + 1));
    expect(await ask(url, "select count(*)::int from pg_locks where locktype = 'advisory'")).toBe(0);
  });

  it('graphile-worker is woken by NOTIFY', async () => {
    const listening = `select count(*)::int from pg_stat_activity where state = 'idle' and query ~ '^LISTEN "jobs'`;
    await eventually('the worker to listen', async () => ask(url, listening), Boolean, deadline);
    for (const text of ['one', 'two', 'three'].map((job) => `${job} of round ${round}`)) {
      await ask(url, `select graphile_worker.add_job('echo', '{"text": "${text}"}')`);
      await prints(worker, `echo: ${text}`);
    }
  });

  it('Django migrates, and iterates with server-side cursors', async () => {
    await django('migrate', 'auth', 'zero');
    expect(await django('migrate')).toContain('Applying auth.0001_initial... OK');
    // four permissions for each of four models
    expect(await succeeds('python', 'django_iterate.py')).toBe('{16}\n');
  });

  it('asyncpg sees an added column, in a running process and in a new one', async () => {
    await ask(url, `alter table growing add column c${round} int`);
    expect(await succeeds('python', 'asyncpg_columns.py')).toBe(`${round + 1} columns\n`);
    await prints(asyncpgPool, `${round + 1} columns`);
  });

  it('Ctrl-C in psql cancels its query, with sslmode=prefer', async () => {
    const query = "do $$ begin raise notice 'running'; perform pg_sleep(20); end $$";
    const script = 'exec 3< <(PGSSLMODE=prefer exec psql "$1" -c "$2" 2>&1); read -r <&3; kill -INT $!; cat <&3';
    const { output } = await site.inContainer(script, containerUrl, query);
    expect(output).toContain('canceling statement due to user request');
  });

  it('psycopg cancels its query after an SSLRequest', async () => {
    expect(await succeeds('python', 'psycopg_cancel.py')).toBe('canceling statement due to user request\n');
  });

  it('pg_dump -j3 and pg_restore -j3 bring tables back, and inserts go on', async () => {
    const errorsBefore = writers.errors.length;
    const script = `pg_dump -j3 -Fd -f "$2" "$1"
      psql -qc 'drop table stock.t1, stock.t2, stock.t3, stock.t4' "$1"
      pg_restore -j3 --schema stock -d "$1" "$2"`;
    expect(await site.inContainer(script, containerUrl, `/tmp/dump-${round}`)).toMatchObject({ status: 0, output: '' });
    const all = [1, 2, 3, 4].map((n) => `table stock.t${n}`).join(' union all ');
    expect(await ask(url, `select count(*)::int from (${all}) restored`)).toBe(50_000);
    await ask(url, 'insert into written values (-1)');
    await moreWrites();
    expect(writers.errors.slice(errorsBefore)).toEqual([]);
  });

  it('the writers have had no error meanwhile, and lost no row', async () => {
    const { written, errors } = writers;
    expect([...new Set(errors.splice(0))]).toEqual([]);
    expect(await ask(url, 'select count(*)::int from written where client >= 0')).toBeGreaterThanOrEqual(written);
  });
}

/** The primary changes during a migration. */
function sessionsEndAt(change: () => Promise<void>): void {
  it('ends every session, and rolls the running migration back', async () => {
    const before = await site.project.primary();
    const applied = await migrations.applied();
    const { ended } = await migrations.begin();
    try {
      await change();
      await eventually('the session of the listener to end', () => listener.ended, Boolean, deadline);
    } finally {
      await migrations.openGate();
    }
    expect((await ended).status).not.toBe(0);
    expect(await migrations.applied()).toEqual(applied);
    expect(await site.project.primary()).not.toBe(before);
  });

  it('lets clients go on with the same URL, which never leads them to a standby', async () => {
    listener = await listen();
    await expectToHear('again');
    await moreWrites();
    const errors = writers.errors.splice(0);
    expect(errors.length).toBeGreaterThanOrEqual(writerCount);
    expect(errors.filter((error) => error.includes('read-only'))).toEqual([]);
    expect(await migrations.up()).toMatchObject({ status: 0, stderr: '' });
  });
}

describe('on the first primary', () => {
  everyClientWorks();

  it("Django's tests create and drop their database, once the role may", async () => {
    await site.project.sqlAtPrimary('alter role app createdb');
    expect(await django('test', 'django_tests', '--noinput')).toContain('Ran 1 test');
    expect(await ask(url, "select count(*)::int from pg_database where datname = 'test_app'")).toBe(0);
  });
});

describePrintedUrls(() => site);

it('a LISTEN that has idled for long gets its notification', { timeout: idleTime + 2 * deadline }, async () => {
  await sleep(Math.max(0, listener.since + idleTime - performance.now()));
  await expectToHear('at last');
});

describe('a switchover', () => {
  sessionsEndAt(async () => {
    const { status, output } = await site.project.npm('switchover');
    expect(status, output).toBe(0);
  });
  everyClientWorks();
});

describe('a kill of the primary', () => {
  sessionsEndAt(async () => {
    const { project } = site;
    const healthy = async () => (await project.npm('status')).status === 0;
    await eventually('a healthy cluster', healthy, Boolean, deadline);
    await docker('kill', project.container(await project.primary()));
  });
  everyClientWorks();
});

describeUnusualUrls(() => site);
