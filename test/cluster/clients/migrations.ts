/** A folder of node-pg-migrate's migrations. Each one inserts its number into the table `migrated`. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../../support/eventually.js';
import type { Ended } from '../../support/shell.js';
import { ask } from '../pooler-clients.js';
import { runClient } from './installed.js';

export class Migrations {
  /** How many there are. */
  count = 0;
  readonly #directory = mkdtempSync(join(tmpdir(), `pgtest-${process.pid}-migrations-`));

  private constructor(private readonly url: string) {}

  static async open(url: string): Promise<Migrations> {
    await ask(url, 'select', 'create table migrated (n int); create table gate as select false as closed');
    return new Migrations(url);
  }

  /** Adds a migration that waits, in its transaction, while the gate is closed. */
  add(): void {
    this.count += 1;
    const wait = 'do $$ begin while (select closed from gate) loop perform pg_sleep(0.1); end loop; end $$';
    const name = `${1_700_000_000_000 + this.count}_step.sql`;
    writeFileSync(join(this.#directory, name), `insert into migrated values (${this.count}); ${wait};`);
  }

  async up(): Promise<Ended> {
    return runClient(['node-pg-migrate', 'up', '--migrations-dir', this.#directory], this.url);
  }

  /** Starts a new migration, and returns when it waits at the gate. */
  async begin(): Promise<{ readonly ended: Promise<Ended> }> {
    await ask(this.url, 'update gate set closed = true');
    this.add();
    const ended = this.up();
    const waiting = "select count(*)::int from pg_stat_activity where wait_event = 'PgSleep' and query ~ 'from gate'";
    await eventually('the migration to wait', async () => ask(this.url, waiting), Boolean, 30_000);
    return { ended };
  }

  async openGate(): Promise<void> {
    await ask(this.url, 'update gate set closed = false');
  }

  /** The numbers of those that took effect. */
  async applied(): Promise<unknown> {
    return ask(this.url, 'select array_agg(n order by n) from migrated');
  }

  remove(): void {
    rmSync(this.#directory, { recursive: true });
  }
}
