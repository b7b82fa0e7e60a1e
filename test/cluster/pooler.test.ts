import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ClusterProject } from '../support/cluster-project.js';
import { Writers } from '../support/writers.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { failedCases } from '../support/pool-cases.js';
import { limitCases, privilegedFunction } from '../support/pooled-kept.js';
import { docker, dockerLines } from '../support/shell.js';
import { ask, throughPoolers } from './pooler-clients.js';
import { sessionChangesSuite } from './session-address.js';

const clients = 20;

describe('a cluster with poolers', () => {
  let project: ClusterProject;
  const { url, shell } = throughPoolers(() => project);
  const healthy = async () =>
    eventually(
      'a healthy cluster',
      async () => (await project.npm('status')).status,
      (status) => status === 0,
      60_000,
    );

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: 3 });
    await project.mustStart();
  });
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('gets them without a change of any server', async () => {
    const servers = async () => dockerLines('ps', '--quiet', '--filter', `name=^${project.prefix}-(primary|replica)`);
    const before = await servers();
    project.configure({ nodes: 3, pooler: true });
    const port = project.ports.postgres + 1000;
    expect((await project.npm('plan')).stdout).toContain(
      `**Poolers**: created: clients reach the cluster at port ${port}`,
    );
    const changed = await project.start();
    expect(changed.status, changed.output).toBe(0);
    expect(await servers()).toEqual(before);
    expect((await project.npm('status')).stdout).toContain(
      `port ${port} for writes, leads to ${project.container('primary')}`,
    );
    expect((await project.npm('plan')).status).toBe(0);
  });

  sessionChangesSuite(() => project);

  it.each([[[]], [['--read-only']]])('cancels a query on Ctrl-C, on the server that runs it: %j', async (options) => {
    const query = `do \\$\\$ begin raise notice 'running'; perform pg_sleep(30); end \\$\\$`;
    const cancel = `exec 3< <(exec psql "$1" -c "${query}" 2>&1); read -r <&3; kill -INT $!; cat <&3`;
    // twice, because new connections alternate between the standbys
    const { stdout } = await shell(`${cancel}; ${cancel}`, ...options);
    expect(stdout.match(/canceling statement due to user request/g), stdout).toHaveLength(2);
  });

  it('limits the connections that stay with one client', async () => {
    await project.sqlAtPrimary(privilegedFunction, 'app');
    const { hostname: host, port, username: user, password } = new URL(await url());
    expect(await failedCases({ host, port: Number(port), user, password, database: 'app' }, limitCases)).toEqual({});
  });

  it('keeps its other clients when one vanishes in the middle of a large result', async () => {
    const bystander = new pg.Client({ connectionString: await url() }).on('error', () => undefined);
    await bystander.connect();
    await bystander.query('begin');
    const copy = `copy (select repeat('x', 100), generate_series(1, 1e8)) to stdout`;
    const { stdout } = await shell(`for i in {1..10}; do psql "$1" -c "${copy}" | head -c 1000000; done | wc -c`);
    expect(stdout).toBe('10000000\n');
    expect((await bystander.query('commit')).command).toBe('COMMIT');
    await bystander.end();
  });

  it('keeps a COPY whose server reads nothing for five seconds', async () => {
    const copy = `copy slow from stdin where case when n = 1 then pg_sleep(5) is not null else false end`;
    await ask(await url(), 'create table slow (n int, filler text)');
    const { output } = await shell(`seq -f $'%g\\t${'x'.repeat(500)}' 50000 | psql "$1" -c "${copy}"`);
    expect(output).toBe('COPY 1\n');
  });

  it('rejects no client when the primary changes while a connection to it is logging in', async () => {
    await project.sqlAtPrimary('create database slow_login owner app');
    await project.sqlAtPrimary(
      `create function wait() returns event_trigger language plpgsql as 'begin perform pg_sleep(0.5); end';
       create event trigger wait on login execute function wait();
       set role app;
       create table written (client int, waited text default pg_sleep(0.02))`,
      'slow_login',
    );
    const slow = (await url()).replace(/\/app\b(?!:)/, '/slow_login');
    // the first ones keep the pool growing; the others arrive one by one after the switchover
    const groups = [
      new Writers(slow, clients),
      ...[600, 900, 1_200, 1_500, 1_800].map((pause) => new Writers(slow, 2, pause)),
    ];
    const moved = await project.npm('switchover');
    await Promise.all(groups.map(async (group) => group.end()));
    expect(moved.status, moved.output).toBe(0);
    expect(groups.flatMap(({ errors }) => errors)).toEqual([]);
    await project.sqlAtPrimary('drop database slow_login with (force)');
  });

  it('changes its primary, and replaces all servers, without an error for any client', async () => {
    await ask(await url(), 'create table written (id bigserial primary key, client int)');
    const writers = new Writers(await url(), clients);
    const readers = new Writers(await url('--read-only'), 4, 20, 'select $1::int');
    for (let change = 0; change < 3; change += 1) {
      const moved = await project.npm('switchover');
      expect(moved.status, moved.output).toBe(0);
    }
    project.configure({ nodes: 3, pooler: true, sharedMemory: 1024 });
    const rolled = await project.start();
    expect(rolled.status, rolled.output).toBe(0);
    await Promise.all([writers.end(), readers.end()]);
    expect(writers.errors).toEqual([]);
    expect(readers.errors).toEqual([]);
    expect(await project.sqlAtPrimary('select count(*) from written', 'app')).toBe(String(writers.written));
    console.log(`${writers.written} rows, longest wait ${Math.round(writers.longest)} ms`);
  });

  it('takes the primary out of service without an error for readers', async () => {
    const address = await url('--read-only');
    const ended = new AbortController();
    const errors: string[] = [];
    // a transaction that is left open closes its server connection, so every standby keeps getting new ones
    const read = async (seconds: number) => {
      while (!ended.signal.aborted)
        await ask(address, `select pg_sleep(${seconds})`, 'begin').catch((error: unknown) =>
          errors.push(String(error)),
        );
    };
    const readers = Array.from({ length: 16 }, async (_, index) => read(1 + index / 16));
    const maintained = await project.npm('maintain', await project.primary());
    ended.abort();
    await Promise.all(readers);
    expect(maintained.status, maintained.output).toBe(0);
    expect(errors).toEqual([]);
  });

  it('names who keeps a transaction open, and changes nothing', async () => {
    const primary = await project.primary();
    const client = new pg.Client({ connectionString: await url(), application_name: 'nightly report' });
    await client.connect();
    await client.query('begin');
    await client.query('select 1');
    const refused = await project.npm('switchover');
    expect(refused.status).toBe(1);
    expect(refused.stderr).toMatch(
      /app \(nightly report\) has a transaction open for \d+ s, process \d+; end that transaction/,
    );
    expect(await project.primary()).toBe(primary);
    await client.query('commit');
    await client.end();
  });

  it('goes on after the primary was killed: only who was at work there notices', async () => {
    const writers = new Writers(await url(), clients);
    await eventually(
      'writes',
      () => writers.written,
      (count) => count > 100,
      20_000,
    );
    const killed = await project.primary();
    await docker('kill', project.container(killed));
    const before = writers.written;
    await eventually(
      'more writes',
      () => writers.written,
      (count) => count > before + 200,
      20_000,
    );
    await docker('start', project.container(killed));
    await writers.end();
    // each of them was at work at most once
    expect(writers.errors.length).toBeLessThanOrEqual(clients);
    expect(writers.errors.filter((error) => error.includes('at login'))).toEqual([]);
    expect(Number(await project.sqlAtPrimary('select count(*) from written', 'app'))).toBeGreaterThanOrEqual(
      writers.written,
    );
    await healthy();
  });

  it('logs a client in whose password lookup was on the primary when that failed', async () => {
    const address = await url();
    const primary = project.container(await project.primary());
    await ask(address, 'select 1');
    const lookups = await project.sqlAtPrimary(
      "select string_agg(pid::text, ' ') from pg_stat_activity where usename = 'pgraft_pooler' and application_name !~ '^pgraft-watch'",
    );
    await docker('exec', primary, 'bash', '-c', `kill -STOP ${lookups}`);
    const client = new pg.Client({ connectionString: address });
    const [login] = await Promise.allSettled([client.connect(), docker('kill', primary)]);
    await docker('start', primary);
    expect(login).toMatchObject({ status: 'fulfilled' });
    await client.end();
    await healthy();
  });

  it('ends a transaction whose standby is cut off from the network', async () => {
    const client = new pg.Client({ connectionString: await url('--read-only'), query_timeout: 20_000 });
    await client.on('error', () => undefined).connect();
    await client.query('begin');
    const { rows } = await client.query<{ name: string }>(`select current_setting('pgraft.name') as name`);
    await docker('network', 'disconnect', `${project.prefix}-network`, project.container(rows[0]?.name ?? ''));
    await expect(client.query('select 1')).rejects.toThrow(/server conn/);
    await client.end();
  });

  it('is removed with them', async () => {
    const gone = await project.npm('destroy', '--yes');
    expect(gone.status, gone.output).toBe(0);
    expect(gone.stdout).toContain(`container ${project.prefix}-rw`);
    expect(await project.objects()).toEqual([]);
  });
});
