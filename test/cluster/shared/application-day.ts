import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterProject } from '../../support/cluster-project.js';
import { eventually } from '../../support/eventually.js';
import { readUrl } from '../../support/primary-connection.js';
import { docker, mustRun } from '../../support/shell.js';
import { haveRunning, names } from './common.js';

const minutes = 60_000;

/** As `knex migrate:make` makes them, with what applications have. */
const migrations = {
  '1_customers.mjs': `
    export const up = async (knex) => {
      await knex.schema.createTable('customers', (table) => {
        table.increments('id');
        table.string('name').notNullable().index();
        table.jsonb('tags').defaultTo('[]');
        table.timestamps(true, true);
      });
      await knex('customers').insert([{ name: 'Ada' }, { name: 'Grace' }]);
    };
    export const down = (knex) => knex.schema.dropTable('customers');`,
  '2_orders.mjs': `
    export const up = (knex) => knex.schema.createTable('orders', (table) => {
      table.uuid('id').primary().defaultTo(knex.raw('gen_random_uuid()'));
      table.integer('customer').references('customers.id').onDelete('CASCADE');
      table.decimal('total', 10, 2).notNullable();
    });
    export const down = (knex) => knex.schema.dropTable('orders');`,
  '3_orders_index.mjs': `
    export const config = { transaction: false };
    export const up = (knex) => knex.raw('create index concurrently orders_customer on orders (customer)');
    export const down = (knex) => knex.raw('drop index concurrently orders_customer');`,
};

export function applicationDay(shared: () => ClusterProject): void {
  describe('an application that was written for one PostgreSQL server', () => {
    let project: ClusterProject;
    let password: string;

    /** A program of PostgreSQL on the primary's host, as the application's role. */
    const asApplication = async (program: string, ...args: string[]) => {
      const container = project.container(await project.primary());
      const login = ['--env', `PGPASSWORD=${password}`, '--env', 'PGUSER=app', '--env', 'PGHOST=127.0.0.1'];
      return mustRun('docker', ['exec', ...login, container, program, ...args]);
    };
    const knex = async (...args: string[]) => {
      const { endpoints, login } = readUrl((await project.npm('url')).stdout);
      const primary = names.indexOf(await project.primary());
      const connection = { ...login, ...endpoints[primary] };
      writeFileSync(
        join(project.directory, 'knexfile.mjs'),
        `export default ${JSON.stringify({ client: 'pg', connection, migrations: { loadExtensions: ['.mjs'] } })};`,
      );
      const ended = await project.run('node_modules/.bin/knex', ['--knexfile', 'knexfile.mjs', ...args]);
      expect(ended.status, ended.output).toBe(0);
      return ended.stdout;
    };
    /** The primary dies, and comes back as a standby. */
    const failOver = async () => {
      const old = await project.primary();
      await docker('kill', project.container(old));
      await eventually(
        'another primary',
        async () => project.primary().catch(() => old),
        (now) => now !== old,
        20_000,
      );
      await docker('start', project.container(old));
      const status = async () => (await project.npm('status')).status;
      await eventually('all servers to be healthy', status, (seen) => seen === 0, 60_000);
    };

    beforeAll(async () => {
      project = shared();
      await haveRunning(project, {});
      password = readUrl((await project.npm('url')).stdout).login.password;
    }, 10 * minutes);

    it('is migrated by its own tool, down and up, before and after a failover', async () => {
      const directory = join(project.directory, 'migrations');
      mkdirSync(directory);
      for (const [name, text] of Object.entries(migrations)) writeFileSync(join(directory, name), text);
      expect(await knex('migrate:latest')).toContain('3 migrations');
      await failOver();
      expect(await knex('migrate:rollback', '--all')).toContain('3 migrations');
      expect(await knex('migrate:latest')).toContain('3 migrations');
      expect(await project.sqlAtPrimary('select name from customers order by name', 'app')).toBe('Ada\nGrace');
    });

    it('works with unlogged and temporary tables under load', async () => {
      await asApplication('pgbench', '--initialize', '--unlogged-tables', '--scale=2', '--quiet', 'app');
      const script = [
        'create temp table if not exists basket (item int) on commit delete rows;',
        'begin;',
        'insert into basket select generate_series(1, 5);',
        'update pgbench_accounts set abalance = abalance + 1 where aid = (select min(item) from basket);',
        'select pg_current_xact_id();',
        'commit;',
      ].join('\n');
      const container = project.container(await project.primary());
      await mustRun('docker', ['exec', '-i', container, 'sh', '-c', 'cat >/tmp/basket.sql'], { input: script });
      const load = ['--client=4', '--transactions=100', '--no-vacuum'];
      const mixed = await asApplication('pgbench', ...load, '--file=/tmp/basket.sql@1', '--builtin=tpcb-like@1', 'app');
      expect(mixed.stdout).toContain('number of transactions actually processed: 400/400');
      expect(mixed.stdout).toContain('number of failed transactions: 0 ');
    });

    it('is dumped, and restored by its owner into another database', async () => {
      await project.sqlAtPrimary('create database copy owner app');
      await asApplication('pg_dump', '--format=custom', '--file=/tmp/app.dump', 'app');
      const restored = await asApplication('pg_restore', '--exit-on-error', '--dbname=copy', '/tmp/app.dump');
      expect(restored.output).toBe('');
      expect(await project.sqlAtPrimary('select count(*) from customers', 'copy')).toBe('2');
      // as a dump of an older version names it
      await project.sqlAtPrimary("create database sorted template template0 locale 'en_US.UTF-8'");
      expect(await project.sqlAtPrimary("select 'a' < 'B'", 'sorted')).toBe('t');
    });

    it('adds an extension, and finds it after a failover', async () => {
      await asApplication('psql', '--command=create extension pg_trgm', 'app');
      await failOver();
      const { stdout } = await asApplication(
        'psql',
        '-XAt',
        "--command=select similarity('pgraft', 'pgrift') > 0.3",
        'app',
      );
      expect(stdout).toBe('t\n');
    });

    it('has a setting changed, and taken back, by a deploy', async () => {
      const before = await project.sqlAtPrimary('show work_mem');
      for (const [postgresSettings, shown] of [
        [{ work_mem: '9MB', search_path: 'shop, public' }, '9MB'],
        [{}, before],
      ] as const) {
        project.configure({ postgresSettings });
        const deployed = await project.start();
        expect(deployed.status, deployed.output).toBe(0);
        expect(await project.sqlAtPrimary('show work_mem')).toBe(shown);
      }
    });

    it('is backed up from a standby by a role that the operator has made, and the backup is whole', async () => {
      await project.sqlAtPrimary("create role keeper login replication password 'kept'");
      const standby = project.container((await project.primary()) === 'replica2' ? 'replica1' : 'replica2');
      const asKeeper = ['--env', 'PGPASSWORD=kept', standby];
      await mustRun('docker', [
        ...['exec', ...asKeeper, 'pg_basebackup', '--host=127.0.0.1', '--username=keeper'],
        ...['--pgdata=/tmp/backup', '--checkpoint=fast'],
      ]);
      const { output } = await mustRun('docker', ['exec', standby, 'pg_verifybackup', '/tmp/backup']);
      expect(output).toContain('backup successfully verified');
      const options = '-p 5499 -c unix_socket_directories=/tmp -c listen_addresses= -c restore_command=false';
      const recover = [
        'cd /tmp/backup && rm standby.signal && touch recovery.signal',
        `pg_ctl --pgdata . --wait --log /tmp/backup.log --options '${options}' start >/tmp/backup.start`,
        "psql -XAt -h /tmp -p 5499 -d app -c 'select count(*) from customers'",
        'pg_ctl --pgdata . --mode immediate stop >/tmp/backup.stop',
      ];
      const restored = await mustRun('docker', ['exec', standby, 'sh', '-ec', recover.join(' && ')]);
      expect(restored.stdout).toBe('2\n');
    });

    it('may come from a machine whose time zone has an old name', async () => {
      const { stdout } = await mustRun('docker', [
        ...['exec', '--env', `PGPASSWORD=${password}`, '--env', 'PGTZ=US/Eastern'],
        ...[
          project.container('replica1'),
          'psql',
          '-XAt',
          '--host=127.0.0.1',
          '--username=app',
          '--command=show timezone',
        ],
      ]);
      expect(stdout).toBe('US/Eastern\n');
    });
  });
}
