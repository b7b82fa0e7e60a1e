/** One idle transaction blocks others until the pool of two connections is full. It needs the table `customers`. */
import { describe, expect, it } from 'vitest';
import { statusLimit } from '../../../cluster/health-limits.js';
import { eventually, wide } from '../../support/eventually.js';
import { mustRun } from '../../support/shell.js';
import type { Shop } from './shop.js';

export function waitingClients(shared: () => Shop): void {
  const container = (name: string) => `${shared().app.prefix}-${name}`;
  const log = async (name = 'primary') => (await mustRun('docker', ['logs', container(name)])).output;
  const metrics = async (path: string) =>
    (await fetch(`http://127.0.0.1:${shared().props.exporter.port}${path}`)).text();

  /** The number of clients and their longest wait, for locks and then for the pool. NaN for a missing metric. */
  async function waits(): Promise<number[]> {
    const text = (await metrics(`/probe?target=${container('primary')}`)) + (await metrics('/metrics'));
    const value = (name: string) => Number(new RegExp(`^pgraft_${name} (\\S+)$`, 'm').exec(text)?.[1]);
    const names = ['waiting_clients', 'longest_wait_seconds'];
    return [
      ...names.map((name) => value(`lock_${name}(?:\\{.*\\})?`)),
      ...names.map((name) => value(`pooler_${name}\\{pooler="${container('rw')}"\\}`)),
    ];
  }

  async function expectNoWaits(): Promise<void> {
    await eventually('the metrics to show no wait', waits, (values) => String(values) === '0,0,0,0', wide);
    expect(await shared().must('status')).not.toContain('diagnose');
  }

  describe('clients that wait', () => {
    it('show in the metrics, the status and the log, and keep no deploy from working', async () => {
      const shop = shared();
      await expectNoWaits();
      const pool = await shop.url('--role', 'shop', '--pooler');
      const holder = await shop.connect(await shop.url('--role', 'shop'));
      const clients = await Promise.all(Array.from({ length: 5 }, async () => shop.connect(pool)));
      const update = "update customers set country = 'CH' where id = 3";
      await holder.query(`begin; ${update}`);
      const updates = Promise.allSettled(clients.map(async (client) => client.query(update)));

      const limit = statusLimit('PgraftClientsWait');
      const areLong = ([, lock = 0, , queue = 0]: number[]) => Math.min(lock, queue) >= limit;
      const [atLock, , atPool] = await eventually('long waits', waits, areLong, wide);
      expect([atLock, atPool]).toEqual([2, 3]);
      const status = await shop.must('status');
      expect(status).toMatch(/-primary: 2 clients wait for a lock, and the first has waited .* diagnose /);
      expect(status).toMatch(/-rw: 3 clients wait for a connection of a pool, and the first has waited .* diagnose /);
      expect(await log()).toMatch(/still waiting for ShareLock on transaction[^]*STATEMENT: +update customers/);
      await shop.must('start');

      await holder.query('commit');
      expect((await updates).map(({ status: outcome }) => outcome)).toEqual(Array(5).fill('fulfilled'));
      await expectNoWaits();
      expect(await log('rw')).not.toContain('pgbouncer/pgbouncer');
    });

    it("leave no password's verifier in the log when it is a command that waits", async () => {
      const shop = shared();
      const holder = await shop.connect(await shop.url('--role', 'staging', '--database', 'postgres'));
      await holder.query("begin; alter role staging password 'held'");
      const rotated = shop.app.command(['rotate-password', 'staging']);
      const long = "select count(*) from pg_locks where not granted and waitstart < now() - interval '2 s'";
      const count = async () => shop.app.sql(long);
      await eventually('the command to wait', count, (waiting) => waiting === '1', 3 * wide);
      await holder.query('rollback');
      const { status, output } = await rotated;
      expect(status, output).toBe(0);
      expect(await log()).not.toMatch(/SCRAM-SHA-256\$|postgres@postgres LOG: .* still waiting/);
    });
  });

  describe('the log', () => {
    const spill = (megabytes: number) =>
      `select count(*) from unnest(array_fill(repeat('x', 1000), array[${megabytes * 1000}]))`;

    it('has large temporary files, and no small ones', async () => {
      for (const megabytes of [20, 120]) await shared().ask(spill(megabytes));
      const lines = await eventually('the line', log, (text) => text.includes(spill(120)), wide);
      expect(lines).toMatch(/shop@shop LOG: +temporary file: .* size 1\d{8}\n/);
      expect(lines).not.toContain(spill(20));
    });

    it('follows postgresSettings in place of the defaults', async () => {
      const { app, props } = shared();
      const postgresSettings = { ...props.postgresSettings, log_lock_waits: 'off', log_temp_files: -1 };
      app.declare(app.prefix, { ...props, postgresSettings });
      await app.mustDeploy();
      const settings = "select current_setting('log_lock_waits'), current_setting('log_temp_files')";
      expect(await shared().ask(settings)).toEqual([['off', '-1']]);
    });
  });
}
