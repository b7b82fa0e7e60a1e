/**
 * Clients of the pools whose state cannot move, so that each keeps a server connection, and what changes of the cluster do
 * to them. The cluster needs three servers and poolers. It is left with pools of five connections.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterProject, Context } from '../support/cluster-project.js';
import { eventually, wide } from '../support/eventually.js';
import { docker, mustRun, run } from '../support/shell.js';
import { ask, throughPoolers } from './pooler-clients.js';

const servers = ['primary', 'replica1', 'replica2'];
/** The SQLSTATE admin_shutdown. A client whose connection is merely cut gets another one, or none. */
const dismissed = '57P01';
const patience = { deadline: 480_000 };

async function open(connectionString: string, first: string) {
  const client = new pg.Client({ connectionString });
  const errors: unknown[] = [];
  client.on('error', (error) => errors.push(error instanceof pg.DatabaseError ? error.code : error.message));
  onTestFinished(async () => client.end());
  await client.connect();
  await client.query(first);
  const value = async (text: string) =>
    Object.values((await client.query<Record<string, unknown>>(text)).rows[0] ?? {})[0];
  /** @returns why the pool has disconnected it */
  const end = async () => eventually('the client to be disconnected', () => errors[0], Boolean, wide);
  return { client, errors, value, end };
}

/** A held cursor is state that a standby allows too. */
async function keep(connectionString: string) {
  const session = await open(connectionString, 'declare mine cursor with hold for select 1');
  const server = String(await session.value("select current_setting('pgraft.name')"));
  const expectUndisturbed = async () => {
    expect(await session.value('fetch first from mine')).toBe(1);
    expect(session.errors).toEqual([]);
  };
  return { ...session, server, expectUndisturbed };
}

type Kept = Awaited<ReturnType<typeof keep>>;

/** @param context that of the cluster */
export function keptClientsSuite(project: () => ClusterProject, context: Context): void {
  const { url } = throughPoolers(project);
  let writes: string;
  let reads: string;
  const inPooler = async (name: string, ...command: string[]) => docker('exec', project().container(name), ...command);
  const succeeds = async (script: string, ...args: string[]) => {
    const { status, output } = await project().npm(script, ...args);
    expect(status, output).toBe(0);
  };
  const deploy = async (changes: Context) => {
    project().configure({ ...context, ...changes });
    return (await project().mustStart({}, patience)).output;
  };

  async function keepOnEachStandby(): Promise<[Kept, Kept]> {
    const primary = await project().primary();
    const standbys = servers.filter((name) => name !== primary).map((name) => project().container(name));
    const state = async () => inPooler('ro', 'pgraft-pooler', 'state');
    await eventually('both standbys', state, (text) => text.includes(`target=${standbys.join(' ')}\n`), wide);
    await inPooler('ro', 'pgraft-pooler', 'reconnect');
    const first = await keep(reads);
    const second = await eventually(
      'a client of the other standby',
      async () => keep(reads),
      ({ server }) => server !== first.server,
      wide,
    );
    return [first, second];
  }

  describe('a client with a kept connection', () => {
    beforeAll(async () => {
      [writes, reads] = [await url(), await url('--read-only')];
      await ask(writes, 'create table kept_rows (n int)');
    });

    it('is disconnected by a switchover when it is idle, and after its open transaction', async () => {
      const [idle, busy] = [await keep(writes), await keep(writes)];
      const shared = await open(writes, "set app.tenant = 'a'");
      const before = await project().primary();
      await busy.client.query('begin; insert into kept_rows values (1)');
      const moved = succeeds('switchover');
      const looks = `select count(*) from pg_stat_activity where pid <> pg_backend_pid() and query ~ 'has a transaction open'`;
      const look = async () => project().sql(before, looks);
      await eventually('the switchover to wait for the transaction', look, (count) => count !== '0', wide);
      await idle.expectUndisturbed();
      expect((await busy.client.query('commit')).command).toBe('COMMIT');
      await moved;
      expect(await project().primary()).not.toBe(before);
      expect([await idle.end(), await busy.end()]).toEqual([dismissed, dismissed]);
      expect(await shared.value("select current_setting('app.tenant') || n from kept_rows")).toBe('a1');
    });

    it('blocks no switchover when it has stopped reading its notifications', async () => {
      const { client, value } = await open(writes, 'listen flood');
      const activity = `select wait_event from pg_stat_activity where pid = ${Number(await value('select pg_backend_pid()'))}`;
      const stream = client.connection.stream.pause();
      try {
        // 105 MB, because the sockets on the way can take some 70
        await ask(writes, `select count(pg_notify('flood', n || repeat('x', 7000))) from generate_series(1, 15000) n`);
        const look = async () => project().sqlAtPrimary(activity);
        await eventually('its server to wait for it', look, (event) => event === 'ClientWrite', wide);
        await succeeds('switchover');
      } finally {
        stream.destroy();
      }
    });

    it('may finish its transaction during a hold, and stays if the hold ends first', async () => {
      const [idle, early, late] = [await keep(writes), await keep(writes), await keep(writes)];
      for (const { client } of [early, late]) await client.query('begin; insert into kept_rows values (2)');
      try {
        expect(await inPooler('rw', 'pgraft-pooler', 'hold', '600')).toBe('busy');
        expect(await idle.end()).toBe(dismissed);
        expect((await early.client.query('commit')).command).toBe('COMMIT');
        expect(await early.end()).toBe(dismissed);
      } finally {
        await inPooler('rw', 'pgraft-pooler', 'release');
      }
      // its answer shows that the pool has been released
      expect(await ask(writes, 'select count(*)::int from kept_rows where n = 2')).toBe(1);
      await late.client.query('commit');
      await late.expectUndisturbed();
    });

    it('blocks no reconnect, also in a transaction, and its connection is replaced when it lets go', async () => {
      const [idle, busy] = [await keep(writes), await keep(writes)];
      await busy.client.query('begin');
      const process = await idle.value('select pg_backend_pid()');
      expect(await inPooler('rw', 'pgraft-pooler', 'reconnect')).toBe('reconnected');
      await busy.client.query('commit');
      for (const one of [idle, busy]) await one.expectUndisturbed();
      await idle.client.query('close mine');
      expect(await idle.value('select pg_backend_pid()')).not.toBe(process);
    });

    it('is disconnected by a standby that lags, and not by the return of that standby', async () => {
      const [behind, other] = await keepOnEachStandby();
      await project().sql(behind.server, 'select pg_wal_replay_pause()');
      try {
        await ask(writes, 'insert into kept_rows values (3)');
        expect(await behind.end()).toBe(dismissed);
      } finally {
        await project().sql(behind.server, 'select pg_wal_replay_resume()');
      }
      const settings = async () => inPooler('ro', 'cat', '/var/lib/pgraft-pooler/pgbouncer.ini');
      const state = async () => inPooler('ro', 'pgraft-pooler', 'state');
      await eventually('its return', state, (text) => text.includes(project().container(behind.server)), wide);
      await eventually('the end of the rebalancing', settings, (text) => text.includes('lifetime = 3600'), wide);
      await other.expectUndisturbed();
    });

    it('is disconnected by a standby that is about to stop', async () => {
      const [stopping, other] = await keepOnEachStandby();
      const writer = await keep(writes);
      const since = new Date().toISOString();
      await succeeds('maintain', stopping.server);
      expect(await stopping.end()).toBe(dismissed);
      // a stopping server has the same SQLSTATE for the sessions that it still has
      const { output } = await mustRun('docker', ['logs', '--since', since, project().container(stopping.server)]);
      expect(output).not.toMatch(/app.*terminating connection/);
      for (const one of [other, writer]) await one.expectUndisturbed();
    });

    it("stays, and is named, when a deploy changes its role's settings", async () => {
      const worker = (workMem: string) => ({
        roles: { worker: { readOnly: ['app'], settings: { work_mem: workMem } } },
      });
      await deploy(worker('5MB'));
      const address = await url('--role', 'worker', '--database', 'app');
      const [kept, shared] = [await keep(address), await open(address, 'select')];
      const output = await deploy(worker('6MB'));
      expect(output).toContain('pool clients of worker that have a connection to themselves');
      expect(output).not.toContain('is still open');
      expect([await kept.value('show work_mem'), await shared.value('show work_mem')]).toEqual(['5MB', '6MB']);
      await kept.client.query('close mine');
      expect(await kept.value('show work_mem')).toBe('6MB');
    }, 600_000);

    it('blocks no deploy that replaces the servers, which the other clients do not notice', async () => {
      const kept = [await keep(writes), ...(await keepOnEachStandby())];
      const shared = [await open(writes, "set app.tenant = 'w'"), await open(reads, "set app.tenant = 'r'")];
      await deploy({ sharedMemory: 1024 });
      for (const one of kept) expect(await one.end()).toBe(dismissed);
      expect(await Promise.all(shared.map(async ({ value }) => value('show app.tenant')))).toEqual(['w', 'r']);
    }, 600_000);

    it('lets the poolers end by themselves when a deploy replaces them', async () => {
      const kept = [await keep(writes), await keep(reads)];
      const waiting = ['rw', 'ro'].map(async (name) => run('docker', ['wait', project().container(name)], patience));
      await deploy({ sharedMemory: 1024, pooler: { connections: 5 } });
      // Docker kills one that takes ten seconds, which gives 137
      expect((await Promise.all(waiting)).map(({ output }) => output)).toEqual(['0\n', '0\n']);
      for (const one of kept) expect(await one.end()).toBe(dismissed);
    }, 600_000);
  });

  it('keeps 50 tenants under row security apart on five connections, through a switchover', async () => {
    await ask(
      writes,
      'select',
      `create table notes (tenant text not null default current_setting('app.tenant'));
       create index on notes (tenant);
       alter table notes enable row level security, force row level security;
       create policy own on notes using (tenant = current_setting('app.tenant'))`,
    );
    const tenants = [];
    for (let index = 0; index < 50; index += 1)
      tenants.push({ name: `t${index}`, rows: 0, ...(await open(writes, `set app.tenant = 't${index}'`)) });
    const all = tenants;
    const [faults, processes] = [[] as unknown[], new Map<string, Set<number>>()];
    const ended = new AbortController();
    const text = `select array_agg(distinct tenant) as tenants, count(*)::int as rows,
                         current_setting('pgraft.name') as server, pg_backend_pid() as process from notes`;
    const work = async (tenant: (typeof all)[number]) => {
      while (!ended.signal.aborted) {
        await tenant.client.query({ name: 'add', text: 'insert into notes default values' });
        tenant.rows += 1;
        const result = await tenant.client.query<{ tenants: string[]; rows: number; server: string; process: number }>({
          name: 'look',
          text,
        });
        const { server, process, ...seen } = result.rows[0] ?? expect.unreachable();
        expect(seen).toEqual({ tenants: [tenant.name], rows: tenant.rows });
        processes.set(server, (processes.get(server) ?? new Set<number>()).add(process));
        await sleep(100 * Math.random()); // leaves the processor to the switchover
      }
    };
    const working = all.map(async (tenant) => work(tenant).catch((error: unknown) => faults.push(error)));
    const moreRows = async () => {
      const goals = all.map(({ rows }) => rows + 10);
      const left = () => all.filter(({ rows }, index) => rows < (goals[index] ?? 0)).length;
      await eventually('ten more rows of each tenant', left, (count) => count === 0 || faults.length > 0, wide);
    };
    try {
      await moreRows();
      await succeeds('switchover');
      await moreRows();
    } finally {
      ended.abort();
      await Promise.all(working);
    }
    expect(faults).toEqual([]);
    expect(processes.size).toBe(2);
    // no tenant had a connection to itself; the switchover replaces those of the first server before it holds the clients
    expect([...processes.values()].at(-1)?.size).toBeLessThanOrEqual(5);
    const stored = await project().sqlAtPrimary('select tenant, count(*) from notes group by tenant', 'app');
    expect(stored.split('\n').sort()).toEqual(all.map(({ name, rows }) => `${name}|${rows}`).sort());
  });
}
