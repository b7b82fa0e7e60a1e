/** `reportReplicas` in a user's own stack, from the first deploy to a recovery. The tests follow each other. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { byDepth } from '../support/depth.js';
import { emptyVolumeOf } from '../support/docker-objects.js';
import { eventually } from '../support/eventually.js';
import { OwnApp } from '../support/own-app.js';
import { openSession, type Login } from '../support/primary-connection.js';
import { docker } from '../support/shell.js';
import { WriteLoad } from '../support/write-load.js';
import { findLost, rangesQuery, type Range } from '../support/write-record.js';

vi.setConfig({ testTimeout: 10 * 60_000 });

const querySeconds = byDepth({ small: 45, full: 300 });
const patience = { connect: 5_000, statement: (querySeconds + 60) * 1_000 };

let app: OwnApp;
let props: { readonly postgresPort: number };

const server = (name: string) => `${app.prefix}-${name}`;
const endpoint = (id: number) => ({ host: '127.0.0.1', port: props.postgresPort + id - 1 });
const voters = async () =>
  app.sql("select string_agg(node_id::text, '' order by node_id) from pgraft_get_nodes() where voter");

function declare(more: object): void {
  app.declare(app.prefix, { ...props, ...more });
}

async function must(...args: string[]): Promise<string> {
  const { status, output } = await app.command(args);
  expect(status, output).toBe(0);
  return output;
}

async function url(...args: string[]): Promise<string> {
  return /postgresql:\S+/.exec(await must('url', ...args))?.[0] ?? '';
}

async function appLogin(): Promise<Login> {
  return { user: 'app', database: 'app', password: decodeURIComponent(new URL(await url('--report')).password) };
}

async function rowsOn<Row extends object>(at: { host: string; port: number }, login: Login, text: string) {
  const session = await openSession(at, login, { patience });
  try {
    return (await session.client.query<Row>(text)).rows;
  } finally {
    session.destroy();
  }
}

beforeAll(async () => {
  app = await OwnApp.open();
  const port = await app.takePorts();
  // a limit for the voters, which the report replica must not take over
  const postgresSettings = { max_standby_streaming_delay: '1s', max_standby_archive_delay: '1s' };
  const more = { pooler: { port, sessionPort: port + 2 }, postgresSettings };
  props = { ...(await app.clusterPorts()), ...more };
});
afterAll(async () => {
  await app.close();
});

it('a first deploy forms three voters and adds the report replica, and the next plan is empty', async () => {
  declare({ nodes: 4, reportReplicas: [4] });
  expect((await app.review()).output).toMatch(/majority \| – \| 2 of 3[^]*\*\*Report replicas\*\*: \S+replica3/);
  await app.mustDeploy();
  expect(await voters()).toBe('123');
  const status = await must('status');
  expect(status).toContain(`Report replica: ${server('replica3')}`);
  expect(status).toContain('Quorum: 3 of 3 voters answer, 2 needed');
  expect(status).not.toContain('differs');
  expect((await app.review()).output).toContain('**No change**');
});

it('only its own URL leads reads to it', async () => {
  const address = `127.0.0.1:${endpoint(4).port}`;
  expect(await url('--report')).toContain(`@${address}/app`);
  expect(await url('--report', '--driver', 'node-postgres')).toContain(`@${address}/app`);
  expect(await url('--read-only')).not.toContain(address);
  const pool = { host: '127.0.0.1', port: Number(new URL(await url('--read-only', '--pooler')).port) };
  const [login, name] = [await appLogin(), "select current_setting('cluster_name') as name, pg_sleep(1)"];
  const answers = await Promise.all(Array.from({ length: 9 }, async () => rowsOn<{ name: string }>(pool, login, name)));
  expect(new Set(answers.flat().map(({ name }) => name))).toEqual(new Set(['replica1', 'replica2']));
  expect((await app.command(['switchover', 'replica3'])).output).toContain(
    'is a report replica; so it cannot take over',
  );
});

it(`a query of ${querySeconds} s finishes through a switchover and a failover, and delays no commit`, async () => {
  const login = await appLogin();
  const onReplica = async <Row extends object>(text: string) => rowsOn<Row>(endpoint(4), login, text);
  await rowsOn(endpoint(1), login, 'create table sales as select generate_series(1, 1000) as id');
  const load = await WriteLoad.begin({ endpoints: [1, 2, 3].map(endpoint), login, pace: 10 });
  const goesOn = async () => {
    const enough = load.acknowledged + 500;
    await eventually(
      '500 more commits',
      () => load.acknowledged,
      (now) => now >= enough,
      20_000,
    );
  };
  try {
    await goesOn();
    const begun = performance.now();
    const text = `select (select count(*)::int from sales) as count from pg_sleep(${querySeconds})`;
    const report = onReplica<{ count: number }>(text);
    const sleeping = "select from pg_stat_activity where wait_event = 'PgSleep'";
    await eventually(
      'the query',
      async () => onReplica(sleeping),
      ({ length }) => length === 1,
      10_000,
    );
    // the query still needs the rows that this removes, so replay waits from here on
    for (const statement of ['delete from sales', 'vacuum sales']) await app.sql(statement);
    await goesOn();
    expect([...load.failures]).toEqual([]);

    await must('switchover');
    await goesOn();
    const killed = await app.primary();
    await docker('kill', killed);
    await goesOn();
    await docker('start', killed);
    const isHealthy = ({ status }: { status: number | null }) => status === 0;
    const { output } = await eventually('health', async () => app.command(['status']), isHealthy, 60_000);
    expect(output).toContain(`${server('replica3')} gets no new rows until its running queries have ended`);
    expect(performance.now() - begun).toBeLessThan(querySeconds * 1_000);

    const [failures, slowestInChanges] = [new Map(load.failures), load.slowest];
    load.slowest = 0;
    expect(await report).toEqual([{ count: 1000 }]);
    const ended = performance.now();
    await goesOn();
    await load.end();
    expect(load.failures).toEqual(failures);
    expect(load.slowest).toBeLessThan(2_000);
    const lost = async () => findLost(load.acknowledgedWrites(), await onReplica<Range>(rangesQuery));
    await eventually('every acknowledged row on the replica', lost, ({ length }) => length === 0, 120_000);
    console.log(
      `query: ${Math.round(ended - begun)} ms; ${load.acknowledged} commits, the slowest ${Math.round(slowestInChanges)} ms ` +
        `until the failover had ended and ${Math.round(load.slowest)} ms afterwards; caught up after ${Math.round(performance.now() - ended)} ms`,
    );
  } finally {
    await load.end();
  }
});

it('a voter is refused as a report replica before anything changes', async () => {
  const before = await app.servers();
  declare({ nodes: 4, reportReplicas: [3, 4] });
  const refusal = `reportReplicas has 3, but ${server('replica2')} exists as a voter`;
  expect((await app.review()).output).toContain(refusal);
  const { status, output } = await app.deploy();
  expect(status).not.toBe(0);
  expect(output).toContain(refusal);
  expect(await app.servers()).toEqual(before);
});

it('a roll replaces it too, and gives it no vote', async () => {
  const before = await app.servers();
  props = { ...props, ...{ maxCopyRate: 500 } };
  declare({ nodes: 4, reportReplicas: [4] });
  await app.mustDeploy();
  expect((await app.servers())[server('replica3')]).not.toBe(before[server('replica3')]);
  expect(await voters()).toBe('123');
});

it('recover promotes it when every voter has lost its data, and reinit takes the vote away again', async () => {
  const rows = await app.sql('select count(*) from writes');
  const lost = ['primary', 'replica1', 'replica2'].map(server);
  await docker('stop', ...lost);
  for (const name of lost) await emptyVolumeOf(name);
  await docker('start', ...lost);
  await must('recover', 'replica3');
  expect([await app.primary(), await voters()]).toEqual([server('replica3'), '1234']);
  expect(await app.sql('select count(*) from writes')).toBe(rows);
  expect(await must('status')).toContain('is declared as a report replica, but votes');
  await must('switchover');
  await must('reinit', 'replica3');
  expect(await voters()).toBe('123');
});

it('a deploy makes it a voter, removes it, and adds it as a report replica', async () => {
  declare({ nodes: 4 });
  expect((await app.review()).output).toContain(`makes ${server('replica3')} a voter`);
  await app.mustDeploy();
  expect(await voters()).toBe('1234');
  declare({ nodes: 3 });
  await app.mustDeploy();
  declare({ nodes: 4, reportReplicas: [4] });
  expect((await app.review()).output).toContain(`adds the report replica ${server('replica3')}`);
  await app.mustDeploy();
  expect(await voters()).toBe('123');
  expect(await must('status')).toContain(`Report replica: ${server('replica3')}`);
});

it('a deploy removes it', async () => {
  declare({ nodes: 3 });
  expect((await app.review()).output).toContain(`removes the report replica ${server('replica3')}`);
  await app.mustDeploy();
  expect(await app.sql('select count(*) from pgraft_get_nodes()')).toBe('3');
});
