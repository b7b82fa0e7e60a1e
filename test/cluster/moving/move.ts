/** One database on its way from an old server into the cluster, as its user sees it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { outcomeOf } from '../../support/declared-roles.js';
import { awaitUnlocked } from '../../support/docker-objects.js';
import { eventually, wide } from '../../support/eventually.js';
import { stackTrace, type Ended, type RunOptions } from '../../support/shell.js';
import { contents } from './contents.js';
import { workload } from './databases.js';
import { quietly, rolePassword, type OldServer } from './old-server.js';
import type { Site } from './site.js';

/** Milliseconds. A subscription copies two tables at a time, and Gitea has more than a hundred. */
export const importDeadline = 12 * wide;

export class Move {
  readonly #running = new Set<number>();

  constructor(
    readonly site: Site,
    readonly old: OldServer,
    readonly database: string,
  ) {}

  get url(): string {
    return this.old.url(this.database);
  }

  /** The URL with which the application logs in to the old server. */
  get oldLogin(): string {
    return this.old.url(this.database, `shop:${rolePassword}`);
  }

  async newLogin(role = 'shop', database = this.database): Promise<string> {
    const form = ['--role', role, '--database', database, '--driver', 'node-postgres'];
    return (await this.site.project.npm('url', ...form)).stdout.trim();
  }

  async asOldOwner(script: string): Promise<string> {
    return this.old.sql(this.database, script, 'shop');
  }

  async inOld(script: string): Promise<string> {
    return this.old.sql(this.database, script);
  }

  async inNew(script: string): Promise<string> {
    return this.site.sql(this.database, script);
  }

  /** Runs `import` with exactly these arguments, and with the old server's password in PGPASSWORD. */
  async command(args: readonly string[], options: RunOptions = {}): Promise<Ended> {
    const env = { PGPASSWORD: this.old.password, ...options.env };
    const ended = await this.#tracked(options, async (tracking) =>
      this.site.project.run('node', ['scripts/run.mjs', 'import', ...args], {
        ...tracking,
        env,
        deadline: importDeadline,
      }),
    );
    console.info(`$ import ${args.join(' ')}\n${ended.output}`);
    expect(ended.output).not.toContain(this.old.secret);
    expect(ended.output).not.toMatch(stackTrace);
    return ended;
  }

  /** Expects the import to succeed. @returns its output */
  async import(...flags: string[]): Promise<string> {
    const { status, output } = await this.command([this.url, '--yes', ...flags]);
    expect(status, output).toBe(0);
    return output;
  }

  /** Expects the import to fail. @returns its output */
  async failingImport(...flags: string[]): Promise<string> {
    const { status, output } = await this.command([this.url, '--yes', ...flags]);
    expect(status, output).toBe(1);
    return output;
  }

  /** Runs `meanwhile` while the import waits at the table `gated`. */
  async held(flags: readonly string[], meanwhile: (pid: number) => Promise<unknown>): Promise<Ended> {
    await this.site.sql('postgres', 'create role gate_held');
    const atGate = "exists (select from pg_stat_activity where wait_event = 'PgSleep' and datname <> 'postgres')";
    return this.when(flags, this.site.until(atGate), async (pid) => {
      await meanwhile(pid);
      await this.site.sql('postgres', 'drop role gate_held');
    });
  }

  /** Begins the import, and runs `action` at `moment`. @throws Error if the import ends before that moment */
  async when(flags: readonly string[], moment: Promise<unknown>, action: (pid: number) => unknown): Promise<Ended> {
    let pid = 0;
    const importing = this.command([this.url, '--yes', ...flags], { started: (id) => (pid = id) });
    const early = await Promise.race([importing, moment.then(() => undefined)]);
    if (early !== undefined) throw new Error(`the import ended before the moment came:\n${early.output}`);
    await action(pid);
    const ended = await importing;
    await awaitUnlocked(this.site.project.prefix);
    return ended;
  }

  /** Opens a session on the old server that lasts until it is ended. */
  async session(role: string, statements = ''): Promise<{ ended: Promise<Ended> }> {
    const psql = ['psql', ...quietly, '-c', statements || 'select', '-c', 'select pg_sleep(3600)'];
    const ended = this.#client(psql, role);
    const sleeping =
      "select count(*) from pg_stat_activity where wait_event = 'PgSleep' and datname = current_database()";
    await eventually(
      'the session',
      async () => this.inOld(sleeping),
      (count) => count === '1',
      wide,
    );
    return { ended };
  }

  /** Has pgbench write to the database `varied` on the old server, until it loses its connections. */
  async serve(): Promise<{ ended: Promise<Ended> }> {
    const script = join(this.site.project.directory, 'workload.pgbench');
    writeFileSync(script, workload);
    const load = ['--no-vacuum', '--client=2', '--rate=10', '--time=3600', `--file=${script}`];
    const ended = this.#client(['pgbench', ...load], 'shop');
    await this.moreWrites();
    return { ended };
  }

  async moreWrites(): Promise<void> {
    const written = async () => Number(await this.inOld('select count(*) from documents'));
    const before = await written();
    await eventually('pgbench to write', written, (now) => now > before + 5, wide);
  }

  /** The database in which the subscription builds the copy. */
  async staging(): Promise<string> {
    const text = `select datname from pg_subscription join pg_database d on d.oid = subdbid order by d.oid desc limit 1`;
    return this.site.sql('postgres', text);
  }

  /** Both sides as they are now. @returns a check that an import has left nothing else on either */
  async remember(): Promise<() => Promise<void>> {
    const look = async () => ({
      old: await this.old.definitions(this.database),
      cluster: await this.site.inventory(),
      contents: await this.inNew(contents),
    });
    const before = await look();
    return async () => {
      expect(await look()).toEqual(before);
      expect(await this.asOldOwner('select 1')).toBe('1');
    };
  }

  async expectLockedOut(): Promise<void> {
    await expect(this.asOldOwner('select 1')).rejects.toThrow(/FATAL: .*database/);
  }

  async expectEqual(copy = this.database): Promise<string> {
    const [old, moved] = await Promise.all([this.inOld(contents), this.site.sql(copy, contents)]);
    expect(old).toMatch(/^public\.\w+\|\w+\|[1-9]\d*\|[0-9a-f]{32}$/m);
    expect(moved.split('\n')).toEqual(old.split('\n'));
    return moved;
  }

  /** The copy is equal, the old database is closed, and nothing of the import runs on either side. @returns the contents */
  async expectMoved(): Promise<string> {
    const moved = await this.expectEqual();
    await this.expectLockedOut();
    const inOld = `select slot_name from pg_replication_slots where database = current_database();
      select pubname from pg_publication; select relname from pg_class where relreplident = 'f'`;
    expect(await this.inOld(inOld)).toBe('');
    const inNew = `select subname from pg_subscription s join pg_database d on d.oid = subdbid where datname = current_database();
      select pubname from pg_publication; select relname from pg_class where relreplident = 'f';
      select nspname from pg_namespace where nspname like 'pgraft_import%'`;
    expect(await this.inNew(inNew)).toBe('');
    const temporary = "select rolname from pg_roles where rolname like 'pgraft_import%'";
    expect([await this.inOld(temporary), await this.inNew(temporary)]).toEqual(['', '']);
    expect(await this.inNew("select datname from pg_database where datname like 'pgraft_import%'")).toBe('');
    return moved;
  }

  /** @returns the first value of the result, or the error */
  async inNewAs(role: string, statement: string, database = this.database): Promise<string> {
    const url = (await this.newLogin(role)).replace(`/${this.database}`, `/${database}`);
    return outcomeOf(url, statement);
  }

  /** Ends the case's programs and sessions. After a failure, it also removes what the import has left, without the product's help. */
  async close(hasFailed: boolean): Promise<void> {
    for (const pid of this.#running) process.kill(-pid, 'SIGKILL');
    // a sleeping session outlives its client, and its open transaction would keep every later slot from being created
    await this.old.sql('postgres', endSessions(`datname = '${this.database}'`));
    if (!hasFailed) return;
    await this.site.sql(
      'postgres',
      `drop role if exists gate_held, gate_broken; ${endSessions("query like 'do $wait$%'")}`,
    );
    await awaitUnlocked(this.site.project.prefix);
    await this.site.sql('postgres', clearCluster);
    await this.old.sql('postgres', clearOldServer(this.database));
  }

  async #client(command: readonly string[], role: string): Promise<Ended> {
    return this.#tracked({ deadline: 30 * wide }, async (options) =>
      this.old.client(command, this.database, role, options),
    );
  }

  async #tracked(options: RunOptions, start: (options: RunOptions) => Promise<Ended>): Promise<Ended> {
    let own = 0;
    const started = (pid: number) => {
      this.#running.add((own = pid));
      options.started?.(pid);
    };
    return start({ ...options, started }).finally(() => this.#running.delete(own));
  }
}

const endSessions = (condition: string) =>
  `select pg_terminate_backend(pid, 10000) from pg_stat_activity where ${condition};`;

const dropTemporaryRoles = String.raw`
  select format('drop owned by %1$I; drop role %1$I', rolname) from pg_roles where rolname like 'pgraft_import%' \gexec`;

const clearCluster = String.raw`
  select coalesce(max(datname), 'postgres') as staging from pg_database where datname like 'pgraft_import%' \gset
  \connect :staging
  select format('alter subscription %I disable', subname), format('alter subscription %I set (slot_name = none)', subname),
         format('drop subscription %I', subname) from pg_subscription \gexec
  \connect postgres
  select format('drop database %I with (force)', datname) from pg_database where datname like 'pgraft_import%' \gexec
  ${dropTemporaryRoles}`;

const clearOldServer = (database: string) => String.raw`
  ${endSessions(`datname = '${database}'`)}
  select pg_drop_replication_slot(slot_name) from pg_replication_slots;
  drop database if exists ${database} with (force);
  ${dropTemporaryRoles}`;
