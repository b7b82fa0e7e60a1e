/** `diagnose` on a cluster: each kind of trouble is planted, named with its culprit, and ended by the printed command. */
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import type { Diagnosis } from '../../../scripts/diagnose/diagnosis.js';
import type { Finding } from '../../../scripts/diagnose/finding.js';
import { ClusterProject } from '../../support/cluster-project.js';
import { eventually, wide } from '../../support/eventually.js';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { holdSession, type HeldSession } from '../../support/held-session.js';
import { docker, run } from '../../support/shell.js';

vi.setConfig({ testTimeout: 10 * 60_000, hookTimeout: 15 * 60_000 });

const poolSize = 3;
let project: ClusterProject;
let primary: string;
let standby: string;
let password: string;
const held: HeldSession[] = [];

const portOf = (server: string) => project.ports.postgres + ['primary', 'replica1', 'replica2'].indexOf(server);
const poolPort = () => project.ports.postgres + 5;
const sql = async (text: string, server = primary) => project.sql(server, text, 'app');

beforeAll(async () => {
  project = await ClusterProject.open({ pooler: true });
  project.configure({
    pooler: { port: poolPort(), sessionPort: poolPort() + 2, connections: poolSize },
    logicalReplication: true,
    postgresSettings: {
      'pgraft.election_timeout': '5s',
      max_connections: 40,
      max_prepared_transactions: 5,
      max_standby_streaming_delay: '10min',
    },
  });
  await project.mustStart();
  primary = await project.primary();
  standby = primary === 'replica1' ? 'replica2' : 'replica1';
  password = decodeURIComponent(/app:([^@]+)@/.exec((await project.npm('url')).stdout)?.[1] ?? '');
  await (
    await session()
  ).ask('create table orders (id int primary key, paid bool); insert into orders values (1), (2)');
});
showLogsOfFailed(() => project);
afterEach(() => {
  for (const one of held.splice(0)) void one.close().catch(() => undefined);
});
afterAll(async () => project.close());

async function session(port = portOf(primary)): Promise<HeldSession> {
  const opened = await holdSession({ host: '127.0.0.1', port, user: 'app', password, database: 'app' });
  held.push(opened);
  return opened;
}

/** Leaves a transaction open. @returns its process */
async function begin(text: string, port?: number): Promise<number> {
  const pid = await (
    await session(port)
  ).ask(`begin isolation level repeatable read; ${text}; select pg_backend_pid()`);
  expect(pid).toMatch(/^\d+$/);
  return Number(pid);
}

async function diagnose(...args: string[]): Promise<Diagnosis> {
  const { status, stdout, output } = await project.npm('diagnose', '--json', ...args);
  expect(stdout, output).toMatch(/^\{/);
  const diagnosis = JSON.parse(stdout) as Diagnosis;
  expect(status).toBe({ clear: 0, findings: 1, incomplete: 3 }[diagnosis.outcome]);
  return diagnosis;
}

/** Waits until the findings are of exactly these kinds, in this order. */
async function findings(...kinds: Finding['kind'][]): Promise<readonly Finding[]> {
  const look = async () => (await diagnose()).findings;
  return eventually(
    kinds.join(', ') || 'no findings',
    look,
    (all) => all.map(({ kind }) => kind).join() === kinds.join(),
    3 * wide,
  );
}

async function paste(finding: Finding | undefined): Promise<void> {
  const { status, output } = await project.run('sh', ['-c', finding?.command ?? 'false']);
  expect(status, output).toBe(0);
}

it('has no finding under pgbench, and lists its statements and tables', async () => {
  const pgbench = ['exec', project.container(primary), 'pgbench', '--username=postgres'];
  await docker(...pgbench, '--initialize', '--scale=2', 'app');
  let isRunning = true as boolean;
  const load = run('docker', [...pgbench, '--client=4', '--time=70', 'app']).finally(() => (isRunning = false));
  let last: Diagnosis;
  do {
    last = await diagnose();
    expect([last.findings, last.unchecked]).toEqual([[], []]);
  } while (isRunning);
  expect((await load).status).toBe(0);
  expect(last.statements[0]?.statement).toContain('pgbench_');
  expect(last.tables[0]).toMatchObject({ name: 'public.pgbench_accounts', database: 'app' });
});

it('names the idle transaction behind a queue of locks and a full pool', async () => {
  const culprit = await begin("update orders set paid = 'yes' where id = 1");
  const clients = await Promise.all(Array.from({ length: 20 }, async () => session(poolPort())));
  for (const client of clients) void client.ask('update orders set paid = false where id = 1');
  const [lock, pool] = await findings('lock', 'pool');
  expect(lock).toMatchObject({
    tree: { pid: culprit },
    problem: expect.stringContaining(`${poolSize} sessions`) as string,
  });
  expect(pool).toMatchObject({ command: lock?.command, problem: expect.stringContaining('17 clients') as string });
  const { stdout } = await project.npm('diagnose');
  expect(stdout).toContain(`\n     ${lock?.command ?? ''}\n`);
  expect(stdout.split('\n').length).toBeLessThan(45);
  expect((await diagnose('--database', 'postgres')).findings).toEqual([]);
  await paste(lock);
  await findings();
});

it('names the transactions that fill a pool, and spares a direct client of the same role', async () => {
  const direct = await session();
  await direct.ask('begin');
  const late = await session(poolPort());
  for (let taken = 0; taken < poolSize; taken += 1) await begin('select', poolPort());
  void late.ask('select');
  await paste((await findings('pool'))[0]);
  expect(await direct.ask('commit; select 1')).toBe('1');
  await findings();
});

it("follows a standby's wait to the primary's lock, and replay's wait to the standby's reader", async () => {
  const culprit = await begin('lock orders');
  // a commit sends the WAL that has the lock
  await sql('create table flushed ()');
  const isLocked = async () => sql("select count(*) from pg_locks where mode = 'AccessExclusiveLock'", standby);
  await eventually('the lock on the standby', isLocked, (count) => count === '1', wide);
  void (await session(portOf(standby))).ask('table orders');
  const [lock] = await findings('lock');
  expect(lock?.tree).toMatchObject({ server: primary, pid: culprit, blocks: [{ server: standby }] });
  await paste(lock);
  await findings();

  const reader = await begin('table orders', portOf(standby));
  await sql('alter table orders add note text');
  const [replay] = await findings('replay');
  expect(replay?.tree).toMatchObject({ server: standby, pid: reader });
  await paste(replay);
  await findings();
});

it('names all that holds vacuum back, the dead rows, a key near its end and an invalid index', async () => {
  await sql("select pg_create_logical_replication_slot('forgotten', 'pgoutput')");
  await sql("begin; insert into orders values (3); prepare transaction 'half done'");
  const idle = await begin('table orders');
  const sleeper = await session();
  const long = await sleeper.ask('select pg_backend_pid()');
  void sleeper.ask('select pg_sleep(600)');
  await sql('create table queue with (autovacuum_enabled = off) as select generate_series(1, 50000) id');
  await sql('delete from queue');
  await sql('do $$ begin for n in 1..1100 loop perform pg_current_xact_id(); commit; end loop; end $$');
  await sql(
    "create table events (id serial); select setval('events_id_seq', 2100000000); insert into events values (0)",
  );
  // well after the other idle transaction, because their order comes from ages that two servers report
  const reader = await begin('table orders', portOf(standby));
  await expect(sql('create index concurrently broken on events ((1 / id))')).rejects.toThrow('division by zero');

  const all = await findings(
    ...(['key', 'prepared-transaction', 'idle-transaction', 'idle-transaction', 'long-transaction'] as const),
    ...(['slot', 'dead-rows', 'invalid-index'] as const),
  );
  const culprits = [
    'events.id',
    '"half done"',
    `session ${idle} `,
    `feedback[^]*session ${reader} `,
    `session ${long} `,
    'forgotten',
    'public.queue',
    'public.broken',
  ];
  expect(all.map(({ problem, cause }) => `${problem} ${cause}`)).toEqual(
    culprits.map((one) => expect.stringMatching(one) as string),
  );
  // widening the key would build the broken index again
  for (const finding of [...all.slice(1, 6), all[7], all[0]]) await paste(finding);
  await eventually(
    'the end of all that holds vacuum back',
    diagnose,
    ({ vacuumHolders }) => vacuumHolders.length === 0,
    wide,
  );
  const feedback = async () => sql('select coalesce(max(age(xmin)), 0) < 1000 from pg_replication_slots');
  await eventually("the standbys' feedback", feedback, (isNew) => isNew === 't', wide);
  await paste(all[6]);
  await findings();
});

it('works when max_connections is full', async () => {
  // a health check may have one of the connections for a moment, and leave it free afterwards
  const fill = async () => {
    let refusal: unknown;
    while (refusal === undefined) await session().catch((error: unknown) => (refusal = error));
    expect(refusal).toMatchObject({ code: '53300' });
    return diagnose();
  };
  const diagnosis = await eventually('a finding', fill, ({ outcome }) => outcome !== 'clear', wide);
  const [full, unchecked] = [diagnosis.findings[0], diagnosis.unchecked];
  expect([full?.kind, full?.cause, unchecked]).toEqual(['connections', expect.stringContaining('app in app'), []]);
  await paste(full);
  await findings();
});

it('calls an index unused only if all servers say so, and only since the last crash of one', async () => {
  await sql('create index by_standby on orders (paid); create index by_none on orders (note)');
  const use = 'set enable_seqscan = off; explain analyze select from orders where paid';
  await eventually(
    'the use of the index',
    async () => sql(use, standby),
    (plan) => plan.includes('by_standby'),
    wide,
  );
  const unused = async () => (await diagnose()).unusedIndexes;
  await eventually('one unused index', unused, (all) => all.map(({ name }) => name).join() === 'public.by_none', wide);

  const crash = Date.now();
  await docker('kill', project.container(standby));
  onTestFinished(async () => {
    await docker('start', project.container(standby));
  });
  const without = await diagnose();
  expect(without.outcome).not.toBe('clear');
  expect(without.unusedIndexes).toEqual([]);
  expect(without.unchecked).toContainEqual(expect.objectContaining({ check: 'unused-indexes', server: standby }));

  await docker('start', project.container(standby));
  const after = await eventually('all checks', diagnose, ({ outcome }) => outcome === 'clear', 2 * wide);
  expect(after.unusedIndexes.map(({ since }) => Date.parse(since) > crash)).toEqual([true, true]);
});

it('refuses a database that does not exist', async () => {
  const { status, stderr } = await project.npm('diagnose', '--database', 'shpo');
  expect([status, stderr]).toEqual([1, expect.stringMatching(/there is no database "shpo"; choose one of .*app/)]);
});
