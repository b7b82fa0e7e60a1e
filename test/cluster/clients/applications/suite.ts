/** Real programs that keep state in their sessions, at the pool with the printed URL, and beside other clients. */
import { once } from 'node:events';
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually, wide } from '../../../support/eventually.js';
import { ask } from '../../pooler-clients.js';
import { prepare } from '../drivers/places.js';
import type { Place } from '../drivers/table.js';
import { runClient } from '../installed.js';
import { Neighbours } from './neighbours.js';

/** The cluster must have this as `pooler.connections`. `pg_dump --jobs 2` needs all three. */
export const poolSize = 3;

/** @param url what the command `url` prints with these options */
export function describeApplications(url: (...options: string[]) => Promise<string>): void {
  describe('at a small pool, beside clients that get no error and no foreign state', () => {
    let pool: string;
    let session: string;
    let neighbours: Neighbours;

    const poolFor = async (driver: string) => url('--pooler', '--driver', driver);
    const countLocks = async (where: string) => ask(session, `select count(*)::int from pg_locks where ${where}`);
    const awaitLocks = async (what: string, where: string, count: number) =>
      eventually(
        what,
        async () => countLocks(where),
        (seen) => seen === count,
        wide,
      );

    /** The last migration of each program reads the table `gate`, so it waits there until `meanwhile` has ended. */
    async function heldAtGate<T>(migrate: () => Promise<Outcome>, meanwhile: () => Promise<T>) {
      const keeper = await connect(session);
      await keeper.query('begin; lock table gate');
      const first = migrate();
      try {
        await Promise.race([
          awaitLocks('the migration to reach the gate', "relation = 'gate'::regclass and not granted", 1),
          first.then(({ output }) => Promise.reject(new Error(`The migration has ended before the gate:\n${output}`))),
        ]);
        return { first, result: await meanwhile() };
      } finally {
        await keeper.query('rollback');
      }
    }

    beforeAll(async () => {
      [pool, session] = await Promise.all([poolFor('node-postgres'), url('--session', '--driver', 'node-postgres')]);
      await ask(session, 'create table gate as select');
      neighbours = await Neighbours.start(pool, 2 * poolSize);
    });
    afterEach(async () => {
      expect(await neighbours.takeFindings(), 'what the other clients found').toEqual([]);
    });
    afterAll(async () => {
      await neighbours.end();
    });

    it("Rails' migrations keep a second run out, keep their setting, and leave no lock", async () => {
      const address = await poolFor('rails');
      const migrate = async () => runAt('debian', ['ruby', 'migrate.rb'], address);
      const { first, result: second } = await heldAtGate(migrate, migrate);
      expect(second.output).toContain('another migration process is currently running');
      expect(await first).toEqual({ status: 0, output: 'applied: CreatePosts, IndexPosts\n' });
      expect(await migrate()).toEqual({ status: 0, output: 'applied: \n' });
      expect(await ask(session, 'select array_agg(title) from posts')).toEqual(['5min']);
      expect(await countLocks("locktype = 'advisory'")).toBe(0);
    });

    it("Prisma's migrations make a second run wait, and leave no lock", async () => {
      const address = await poolFor('prisma');
      const migrate = async () => runAt('installed', ['node', 'prisma-migrate.js'], address);
      const { first, result } = await heldAtGate(migrate, async () => {
        const second = migrate();
        await awaitLocks('the second run to wait', "locktype = 'advisory' and not granted", 1);
        return { second };
      });
      expect(await first).toEqual({ status: 0, output: 'applied: 1_notes, 2_index, 3_gate\n' });
      expect(await result.second).toEqual({ status: 0, output: 'applied: \n' });
      expect(await ask(session, 'select array_agg(text) from prisma.notes')).toEqual(['passed']);
      await awaitLocks('the lock to end with its client', "locktype = 'advisory'", 0);
    });

    it('Django migrates, and iterates with server-side cursors', async () => {
      const address = await poolFor('django');
      const migrated = await runClient(['python', '-m', 'django', 'migrate'], address);
      expect(migrated.status, migrated.output).toBe(0);
      // four permissions for each of four models
      expect((await runClient(['python', 'django_iterate.py'], address)).output).toBe('{16}\n');
    });

    it('more listeners than the pool has connections each hear every notification once', async () => {
      const listeners = Array.from({ length: poolSize + 1 }, () => [] as string[]);
      for (const heard of listeners) {
        const client = await connect(pool);
        await client.on('notification', ({ payload = '' }) => heard.push(payload)).query('listen news');
      }
      const sent = Array.from({ length: 20 }, (_, index) => `number ${index}`);
      for (const text of sent) await ask(pool, `notify news, '${text}'`);
      const fewest = () => Math.min(...listeners.map(({ length }) => length));
      await eventually('all notifications', fewest, (count) => count >= sent.length, wide);
      expect(listeners).toEqual(listeners.map(() => sent));
    });

    it.each([1, 2])('pg_dump and pg_restore bring a schema back, with --jobs %i', async (jobs) => {
      const schema = `stock${jobs}`;
      await ask(session, 'select', stock(schema));
      const script = `
        session=$1 pool=$2
        contents() { pg_dump --schema ${schema} --restrict-key same "$session"; }
        contents >/tmp/before
        pg_dump --jobs ${jobs} --schema ${schema} --format directory --file /tmp/dump "$pool"
        psql -Xq -c 'set client_min_messages = warning' -c 'drop schema ${schema} cascade' "$session"
        pg_restore --jobs ${jobs} --dbname "$pool" /tmp/dump
        contents | diff /tmp/before -`;
      const command = ['bash', '-ec', script, 'bash', await url('--session')];
      expect(await runAt('server image', command, await poolFor('libpq'))).toEqual({ status: 0, output: '' });
    });
  });
}

/**
 * pg_dump reads types and functions with statements that it has made with PREPARE. pg_restore creates the function
 * before its table, which works only while the session has `check_function_bodies = off`.
 */
function stock(schema: string): string {
  return `
    create schema ${schema};
    create type ${schema}.size as enum ('small', 'large');
    create table ${schema}.items (id serial primary key, size ${schema}.size, added timestamptz default now());
    insert into ${schema}.items (size) select 'small' from generate_series(1, 20000);
    create table ${schema}.orders (item int references ${schema}.items, note text);
    insert into ${schema}.orders select id, md5(id::text) from ${schema}.items;
    create function ${schema}.total() returns bigint language sql as 'select count(*) from ${schema}.items'`;
}

/** The connection ends with the test. */
async function connect(connectionString: string): Promise<pg.Client> {
  const client = new pg.Client({ connectionString });
  await client.connect();
  onTestFinished(async () => client.end());
  return client;
}

interface Outcome {
  readonly status: unknown;
  readonly output: string;
}

/** Runs a program to its end, with the URL as its last argument. */
async function runAt(place: Place, command: readonly string[], url: string): Promise<Outcome> {
  const program = (await prepare(place))(command, url);
  program.stdin.end();
  let output = '';
  for (const stream of [program.stdout, program.stderr]) stream.on('data', (text) => (output += String(text)));
  await once(program, 'close');
  return { status: program.exitCode, output };
}
