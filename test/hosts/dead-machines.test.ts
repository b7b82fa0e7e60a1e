/** Open connections when a machine dies: that of the primary, or that of the application. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { summarize } from '../../bench/statistics.js';
import { byDepth } from '../support/depth.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { blockIn } from '../support/page-blocks.js';
import { run } from '../support/shell.js';
import { askAsApplication, installPools, PooledApplication, python, type PooledDriver } from './applications/pooled.js';
import { commandDeadline, hostsSetting, Operator } from './operator.js';
import { openRig, type Rig, type TestHost } from './rig.js';

vi.setConfig({ testTimeout: 3 * commandDeadline, hookTimeout: commandDeadline });

const rounds = byDepth({ small: 2, full: 10 });
const querySeconds = byDepth({ small: 60, full: 300 });

let rig: Rig;
let operator: Operator;
let url: string;
/** It never has the primary when the power goes. */
let survivor: TestHost;

const ask = async (text: string) => askAsApplication(rig, url, text);
const primary = async () => rig.host(Number(await ask('select node_id from pgraft_get_cluster_status()')));

async function urlAtSurvivor(...options: string[]): Promise<string> {
  return (await operator.must('url', ...options)).replace(`${rig.host(1).address}:`, `${survivor.address}:`);
}

beforeAll(async () => {
  await installPools();
  rig = await openRig(3, { disk: { megabytes: 8_192, holds: 'volumes' } });
  survivor = rig.host(3);
  operator = await Operator.open(rig, { hosts: hostsSetting(rig.hosts), pooler: true, bindAddress: 'machine' });
  await operator.must('start');
  url = await operator.must('url');
  await ask('create table acks (name text)');
});
showLogsOfFailed(() => operator);
afterAll(async () => {
  await rig.close();
  await operator.close();
});

it.each([
  ['go', 'programs/pgx/main.go'],
  ['java', 'programs/Pool.java'],
  ['js', 'node-pool.ts'],
])("the guide's lines for %s are those of the application", (language, file) => {
  const words = (text: string) => text.replaceAll(/\s+/g, ' ').trim();
  const source = readFileSync(join(import.meta.dirname, 'applications', file), 'utf8');
  expect(words(source)).toContain(words(blockIn('guide/clients.md', 'When a machine dies', language)));
});

describe('a client that is alive', () => {
  const slowly = async (address: string, kind: string, seconds: number) => {
    const [program, ...args] = rig.asApplication([...python('patient.py'), address, kind, String(seconds)]);
    return (await run(program, args, { deadline: commandDeadline })).output.trim();
  };

  it('keeps a long query, a COPY behind a lock and a paused reading; only tcp_user_timeout cuts the COPY', async () => {
    const session = await urlAtSurvivor('--driver', 'psycopg', '--session');
    const direct = await operator.must('url', '--driver', 'psycopg');
    const impatient = await operator.must('url', '--driver', 'psycopg', '--tcp-user-timeout', '10');
    const work = [direct, session].flatMap((address) => [
      slowly(address, 'query', querySeconds),
      slowly(address, 'copy', 60),
      slowly(address, 'reader', 60),
    ]);
    const [cut, ...kept] = await Promise.all([slowly(impatient, 'copy', 60), ...work]);
    expect(kept).toEqual(work.map(() => 'done'));
    expect(cut).toContain('OperationalError');
  });
});

describe("when an application's machine dies", () => {
  it('its locks are free within a minute, whether or not it has acknowledged the last answer', async () => {
    const client = await rig.addHost();
    const [session, pool] = [await urlAtSurvivor('--session'), await urlAtSurvivor('--pooler')];
    const idle = (key: number) => `begin; select pg_advisory_xact_lock(${key});\n`;
    // the answer is sent when the gate opens
    const answered = (key: number) => `${idle(key)} select pg_advisory_xact_lock_shared(0);\n`;
    const begin = (from: TestHost, address: string, input: string) => {
      const [program, ...args] = from.inNetwork(['psql', '-Xq', address]);
      const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'inherit'] });
      onTestFinished(() => void child.kill('SIGKILL'));
      child.stdin.write(input);
      return child;
    };
    const locks = async () =>
      ask(
        "select string_agg(objid || case when granted then '' else '?' end, ' ' order by objid, granted) from pg_locks where locktype = 'advisory'",
      );
    const gate = begin(survivor, url, idle(0));
    await eventually('the gate', locks, (held) => held === '0', 30_000);
    begin(client, url, idle(1));
    begin(client, session, idle(2));
    begin(client, pool, idle(3));
    begin(client, url, answered(4));
    begin(client, session, answered(5));
    await eventually('all locks', locks, (held) => held === '0? 0? 0 1 2 3 4 5', 30_000);
    await client.cut();
    gate.stdin.end('commit;\n');
    await eventually('the locks to be free', locks, (held) => held === '', 60_000);
  });
});

describe("when the primary's machine loses power", () => {
  /** Milliseconds, by the application's name. JDBC at the URL of all servers is only measured. */
  const limits: Readonly<Record<string, number>> = { session: 5_000, 'all-psycopg': 20_000, 'all-pgx': 20_000 };

  it('pools with open connections write again in seconds, and no acknowledged row is lost', async () => {
    const applications: PooledApplication[] = [];
    onTestFinished(async () => {
      await Promise.all(applications.map(async (one) => one.stop()));
    });
    for (const driver of ['node-postgres', 'psycopg', 'pgx', 'jdbc'] satisfies PooledDriver[]) {
      const options = ['--driver', driver, ...(driver === 'psycopg' ? ['--tcp-user-timeout', '10'] : [])];
      applications.push(
        new PooledApplication(rig, driver, await urlAtSurvivor(...options, '--session'), `session-${driver}`),
      );
      if (driver !== 'node-postgres')
        applications.push(new PooledApplication(rig, driver, await operator.must('url', ...options), `all-${driver}`));
    }
    const allWrite = async () => Promise.all(applications.map(async (one) => one.writes()));
    const gaps = new Map(applications.map(({ name }) => [name, [] as number[]]));
    for (let round = 0; round < rounds; round += 1) {
      if ((await primary()) === survivor) await operator.must('switchover', String((round % 2) + 1));
      await allWrite();
      const [dead, moment] = [await primary(), Date.now()];
      await dead.powerOff();
      await allWrite();
      for (const one of applications) gaps.get(one.name)?.push(one.longestGap(moment));
      await dead.powerOn();
      await eventually(
        'a healthy cluster',
        async () => operator.npm('status'),
        ({ status }) => status === 0,
        180_000,
      );
    }
    for (const [name, measured] of gaps) console.info(`${name}: ${JSON.stringify(summarize(measured))}`);
    for (const one of applications) expect(await one.lostRows(rig, url)).toEqual([]);
    const late = [...gaps].filter(
      ([name, measured]) => Math.max(...measured) > (limits[name] ?? limits[name.split('-')[0] ?? ''] ?? Infinity),
    );
    expect(late).toEqual([]);
  });
});
