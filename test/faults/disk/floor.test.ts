/** R52: what a single server refuses below its floor and in its last room, and what goes on there. */
import pg from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { sessionOptions } from '../../../scripts/access/sql.js';
import { eventually } from '../../support/eventually.js';
import { ensureImageWithPackages } from '../../support/extended-database.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';

const deadline = 60_000;
/** Free megabytes, on a disk whose reserve is 128 MB. */
const [reserve, floor, lastRoom] = [128, 64, 32];
const belowFloor = 50;
const settings = [
  ...['max_wal_size = 1GB', 'min_wal_size = 8MB', 'wal_keep_size = 8MB', 'max_prepared_transactions = 2'],
  ...['max_worker_processes = 20', 'autovacuum_naptime = 1s'],
  ...["cron.database_name = 'app'", 'cron.use_background_workers = on', 'timescaledb.telemetry_level = off'],
].join('\n');
const asSuperuser = { ...superuser, database: 'app' };
const rows = (megabytes: number) => `SELECT generate_series(1, ${megabytes * 900}) AS i, repeat('x', 1000) AS v`;
const unvacuumed = 'WITH (autovacuum_enabled = off)';
const refusal = (line: string) => ({ code: '53100', detail: expect.stringContaining(line) as string });

let cluster: FaultCluster;
let server: FaultServer;

beforeAll(async () => {
  const dockerOptions = ['--env', 'PGRAFT_PRELOAD_LIBRARIES=timescaledb,pg_cron'];
  cluster = await FaultCluster.form(1, { disk: 700, settings, dockerOptions, image: ensureImageWithPackages() });
  server = await cluster.primary();
  await admin('CREATE EXTENSION timescaledb');
  await admin('CREATE EXTENSION pg_cron');
  await run(`CREATE TABLE event (i int, v text); CREATE SEQUENCE counter; INSERT INTO event VALUES (1);
    CREATE FUNCTION note() RETURNS int LANGUAGE sql AS 'INSERT INTO event VALUES (2) RETURNING i';
    CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS
      $$ BEGIN PERFORM nextval('counter'); INSERT INTO event VALUES (3, TG_TABLE_NAME); RETURN NULL; END $$;
    CREATE TABLE metric (at int NOT NULL); SELECT create_hypertable('metric', by_range('at', 10))`);
});
saveLogsOfFailed('floor', () => cluster);
afterEach(async () => makeRoom());
afterAll(() => {
  cluster.remove();
});

const run = async (text: string) => server.query(text, [], application, deadline);
const admin = async (text: string) => server.query(text, [], asSuperuser, deadline);
const valueOf = async (text: string) => Object.values((await admin(`SELECT (${text})::text`))[0] ?? {})[0] as unknown;
const becomes = async (text: string, wanted: string) =>
  eventually(
    `${text} to be ${wanted}`,
    async () => valueOf(text),
    (value) => value === wanted,
    deadline,
  );
const free = async () => Number(await server.exec('sh', '-c', 'df --output=avail -m /var/lib/postgresql | tail -1'));
const isRefused = async () =>
  run('NOTIFY probe').then(
    () => false,
    (error: unknown) => (error as pg.DatabaseError).code === '53100',
  );
/** psql as the application. It prints the code of an error. */
const psql = async (...commands: string[]) =>
  server.exec(
    'sh',
    '-c',
    '"$@" 2>&1 || true',
    'sh',
    'psql',
    '-XAtq',
    '-U',
    'postgres',
    '-d',
    'app',
    '-v',
    'VERBOSITY=verbose',
    ...['SET ROLE app', ...commands].flatMap((command) => ['-c', command]),
  );

async function fill(megabytesLeft: number): Promise<void> {
  const size = `$(($(df --output=avail -B1 . | tail -1) - ${megabytesLeft} * 1048576))`;
  await server.exec('sh', '-ec', `cd /var/lib/postgresql; fallocate --length ${size} filler`);
}

/** A checkpoint first removes the WAL of earlier tests, which would make room in the middle of this one. */
async function leave(megabytes: number): Promise<void> {
  await admin('CHECKPOINT');
  await fill(megabytes);
  if (megabytes < floor) await eventually('writes to be refused', isRefused, Boolean, 10_000);
}

async function makeRoom(): Promise<void> {
  await server.exec('rm', '-f', '/var/lib/postgresql/filler');
}

async function inSession(work: (client: pg.Client) => Promise<unknown>, login: pg.ClientConfig = application) {
  const client = new pg.Client({ ...server.endpoint, ...login });
  await client.connect();
  await work(client).finally(async () => client.end());
}

describe('below the floor', () => {
  it('every kind of write fails before it has written, and writes return with the room', async () => {
    await run('SELECT lo_create(7001)');
    await leave(belowFloor);
    for (const write of [
      'INSERT INTO event VALUES (2)',
      'UPDATE event SET i = 2',
      'MERGE INTO event USING (SELECT 1) one ON false WHEN NOT MATCHED THEN INSERT VALUES (2)',
      'WITH gone AS (DELETE FROM event RETURNING *) INSERT INTO event TABLE gone',
      'WITH changed AS (UPDATE event SET i = 2) SELECT 1',
      'SELECT note()',
      'DO $$ BEGIN INSERT INTO event VALUES (2); END $$',
      'EXPLAIN ANALYZE CREATE TABLE more AS SELECT 1',
      'CREATE INDEX ON event (i)',
      'ALTER TABLE event DROP COLUMN v, ADD COLUMN w int',
      'VACUUM FULL event',
      'COPY event FROM STDIN',
      'COPY metric FROM STDIN',
      "SELECT nextval('counter')",
      "SELECT lo_put(7001, 0, 'x')",
      "SELECT lo_from_bytea(0, 'x')",
      "SELECT pg_logical_emit_message(false, 'x', 'x')",
      "SELECT pg_notify('x', 'x')",
    ])
      await inSession(async (client) => {
        await client.query('BEGIN; SAVEPOINT before');
        await expect(client.query(write), write).rejects.toMatchObject(refusal('floor of 64 MB'));
        await client.query('ROLLBACK TO before');
        // a transaction gets its id with the first row that it writes
        expect((await client.query('SELECT pg_current_xact_id_if_assigned() AS id')).rows, write).toEqual([
          { id: null },
        ]);
      });
    await expect(admin('INSERT INTO event VALUES (2)')).rejects.toMatchObject({
      detail: expect.stringMatching(/^That disk has (4\d|50) MB free, and needs 0 MB for its backlog/) as string,
    });
    expect(await psql('\\lo_import /etc/passwd')).toContain('53100');
    expect(await valueOf("current_setting('pgraft.below_floor')")).toBe('1');
    await makeRoom();
    await run('INSERT INTO event VALUES (2)');
    expect(await valueOf("current_setting('pgraft.below_floor')")).toBe('');
  });

  it('a transaction that has written commits, with its deferred triggers and cursors', async () => {
    await run(`CREATE TABLE deferred (i int);
      CREATE CONSTRAINT TRIGGER later AFTER INSERT ON deferred INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION noted()`);
    await run("BEGIN; INSERT INTO deferred VALUES (1); PREPARE TRANSACTION 'undone'");
    await inSession(async (one) =>
      inSession(async (other) => {
        await one.query('BEGIN; INSERT INTO deferred VALUES (2); DECLARE held CURSOR WITH HOLD FOR SELECT note()');
        await other.query('BEGIN; INSERT INTO deferred VALUES (3)');
        await leave(belowFloor);
        await expect(one.query('SAVEPOINT s; INSERT INTO deferred VALUES (4)')).rejects.toMatchObject(refusal('floor'));
        await one.query('ROLLBACK TO s; COMMIT');
        await other.query("PREPARE TRANSACTION 'done'");
      }),
    );
    await run("COMMIT PREPARED 'done'");
    await run("ROLLBACK PREPARED 'undone'");
    expect(await valueOf('SELECT array_agg(i ORDER BY i) FROM deferred')).toBe('{2,3}');
    expect(await valueOf("SELECT count(*) FROM event WHERE v = 'deferred'")).toBe('2');
  });

  it("a login with a trigger and the cluster's own sessions write, and an application cannot claim that", async () => {
    await admin(`CREATE FUNCTION welcome() RETURNS event_trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO public.event VALUES (nextval('public.counter'), session_user); END $$;
      CREATE EVENT TRIGGER welcome ON login EXECUTE FUNCTION welcome()`);
    await leave(belowFloor);
    const logins = async () => Number(await valueOf("SELECT count(*) FROM event WHERE v = 'app'"));
    const before = await logins();
    await run('SELECT 1');
    expect(await logins()).toBe(before + 1);
    await admin('DROP FUNCTION welcome CASCADE');
    const write = async (client: pg.Client) => client.query('INSERT INTO event VALUES (4)');
    await inSession(write, { ...asSuperuser, options: sessionOptions });
    const claim = { ...application, options: '-c event_triggers=off' };
    await expect(inSession(write, claim)).rejects.toMatchObject({ code: '42501' });
  });

  it('a job of pg_cron that writes fails, and one that drops a table runs', async () => {
    await run('CREATE TABLE expired ()');
    await admin(`SELECT cron.schedule('write', '1 seconds', 'INSERT INTO event VALUES (5)');
      SELECT cron.schedule('drop', '1 seconds',
        $$ DO 'BEGIN IF current_setting(''pgraft.below_floor'') <> '''' THEN DROP TABLE IF EXISTS expired; END IF; END' $$)`);
    await leave(belowFloor);
    await becomes("SELECT count(*) > 0 FROM cron.job_run_details WHERE return_message LIKE '%short of room%'", 'true');
    await becomes("to_regclass('expired') IS NULL", 'true');
    await admin('DELETE FROM cron.job');
  });

  it('reads, a large DELETE and VACUUM go on', async () => {
    await run('CREATE TABLE narrow AS SELECT generate_series(1, 60000) AS i');
    await leave(belowFloor);
    await run('WITH gone AS (DELETE FROM narrow WHERE i <= 100 RETURNING i) SELECT count(*) FROM gone');
    await run('DELETE FROM narrow WHERE i <= 50000 AND (i % 10000 > 0 OR pg_sleep(0.1) IS NOT NULL)');
    await run('VACUUM ANALYZE narrow');
    expect(await run('SELECT count(*)::int FROM narrow')).toEqual([{ count: 10_000 }]);
  });

  it('a function may keep a record of the table that it drops, but only after the drop', async () => {
    await run('CREATE TABLE old ()');
    await leave(belowFloor);
    const record = "INSERT INTO event VALUES (nextval('counter'), 'old')";
    await expect(run(`DO $$ BEGIN DROP TABLE IF EXISTS absent; ${record}; END $$`)).rejects.toMatchObject(
      refusal('floor'),
    );
    await expect(run('DO $$ BEGIN DROP TABLE old; CREATE TABLE old (); END $$')).rejects.toMatchObject(
      refusal('floor'),
    );
    await run(`DO $$ BEGIN DELETE FROM event WHERE v = 'old'; DROP TABLE old; ${record}; END $$`);
  });

  it('writes return by themselves if a checkpoint can remove WAL', async () => {
    await run(`CREATE TABLE churn AS ${rows(60)}; DROP TABLE churn`);
    await fill(belowFloor);
    await eventually('room above the floor', free, (left) => left > floor + 20, deadline, 500);
    await run('INSERT INTO event VALUES (6)');
  });
});

describe('the last room', () => {
  it('is refused to DELETE and VACUUM, and serves everything that gives room back', async () => {
    await run(`CREATE TABLE whole (i int) PARTITION BY LIST (i); CREATE TABLE part PARTITION OF whole DEFAULT;
      INSERT INTO metric SELECT generate_series(1, 1000); SELECT lo_from_bytea(7002, 'x'), lo_from_bytea(7003, 'x')`);
    await admin("CREATE SUBSCRIPTION idle CONNECTION 'host=/nowhere' PUBLICATION none WITH (connect = false)");
    await leave(lastRoom - 8);
    for (const statement of ['DELETE FROM event', 'VACUUM event'])
      await expect(run(statement), statement).rejects.toMatchObject(refusal('its last 32 MB'));
    await run('TABLE event');
    await run('SELECT lo_unlink(7002)');
    expect(await psql('\\lo_unlink 7003')).toBe('');
    await run('ALTER TABLE whole DETACH PARTITION part');
    await run('TRUNCATE part; DROP TABLE part; DO $$ BEGIN DROP TABLE whole; END $$');
    expect(await run("SELECT drop_chunks('metric', older_than => 1000)")).toHaveLength(100);
    for (const change of ['DISABLE', 'SET (slot_name = NONE)']) await admin(`ALTER SUBSCRIPTION idle ${change}`);
    await admin('DROP SUBSCRIPTION idle');
  });

  // The first look at a page after a checkpoint logs all of it. A slot keeps that WAL from the checkpoints.
  it.each<[string, () => Promise<unknown>]>([
    ['a long read', async () => expect(run('SELECT count(*) FROM cold')).rejects.toMatchObject(refusal('its last'))],
    ['a VACUUM', async () => expect(run('VACUUM cold')).rejects.toMatchObject(refusal('its last'))],
    [
      'short reads',
      async () => {
        const reads = async (client: pg.Client) => {
          for (let page = 0; page < 12_000; page += 20)
            await client.query(`SELECT count(*) FROM cold WHERE ctid BETWEEN '(${page},0)' AND '(${page + 20},0)'`);
        };
        await expect(inSession(reads)).rejects.toMatchObject(refusal('its last'));
      },
    ],
    [
      'autovacuum',
      async () => {
        const since = new Date();
        await inSession(async (client) => client.query('ALTER TABLE cold RESET (autovacuum_enabled)'), {
          ...asSuperuser,
          options: sessionOptions,
        });
        const stops = async () => (await server.log(since)).split('this worker stops until there is more room').length;
        await eventually('autovacuum to stop several times', stops, (count) => count > 5, deadline, 500);
      },
    ],
  ])('is not used up by %s', async (_, work) => {
    await run(`CREATE TABLE cold (i int, v text) ${unvacuumed}; INSERT INTO cold ${rows(100)}`);
    await admin('CHECKPOINT');
    await admin("SELECT pg_create_physical_replication_slot('keeper', true)");
    try {
      await leave(belowFloor);
      await work();
      expect(await free()).toBeGreaterThanOrEqual(12);
      await run('DROP TABLE cold');
      await run('INSERT INTO event VALUES (7)');
    } finally {
      await admin("SELECT pg_drop_replication_slot('keeper'); DROP TABLE IF EXISTS cold");
    }
  });
});

describe('in the reserve', () => {
  it.each([
    ['in many calls', '\\lo_import /tmp/upload'],
    ['in one call', "SELECT lo_from_bytea(0, pg_read_binary_file('/tmp/upload'))"],
  ])('a large object that does not fit fails above the floor: %s', async (_, upload) => {
    await server.exec('sh', '-c', 'head -c 100M /dev/urandom >/tmp/upload');
    await leave(reserve);
    expect(await psql('RESET ROLE', upload)).toMatch(/53100: .* short of room\nDETAIL: .* reserve of 128 MB/);
    await run('INSERT INTO event VALUES (8)');
    await admin('VACUUM pg_largeobject');
  });

  it('a COPY into a hypertable fails above the floor', async () => {
    await leave(reserve);
    expect(await psql("\\copy metric from program 'yes 1 | head -n 3000000'")).toMatch(
      /53100: .*\nDETAIL: .* reserve of 128 MB/,
    );
    await run('TRUNCATE metric');
  });

  it('a small DELETE may cascade, and one that cascades to many rows fails', async () => {
    await run(`CREATE TABLE customer (i int PRIMARY KEY); INSERT INTO customer SELECT generate_series(0, 2000);
      CREATE TABLE purchase (i int REFERENCES customer ON DELETE CASCADE, v text) ${unvacuumed}; CREATE INDEX ON purchase (i);
      INSERT INTO purchase SELECT CASE WHEN i % 7 = 0 THEN i / 7 % 2000 + 1 ELSE 0 END, v FROM (${rows(30)}) made`);
    await leave(reserve - 10);
    await run('DELETE FROM customer WHERE i > 0');
    await makeRoom();
    await leave(reserve - 10);
    await expect(run('DELETE FROM customer')).rejects.toMatchObject(refusal('reserve'));
    await run('DROP TABLE customer, purchase');
  });
});

describe('a subscription', () => {
  const port = '5499';
  const publish = async (text: string) =>
    server.exec('psql', '-XAtq', '-h', '/tmp', '-p', port, '-U', 'postgres', '-c', text);
  const waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgraftRoom'";

  beforeAll(async () => {
    const options = `-p ${port} -c wal_level=logical -c fsync=off -c listen_addresses= -c unix_socket_directories=/tmp -c logical_decoding_work_mem=1MB`;
    await server.exec('initdb', '--no-sync', '--pgdata', '/tmp/publisher', '--username', 'postgres', '--auth', 'trust');
    await server.exec(
      'pg_ctl',
      '--pgdata',
      '/tmp/publisher',
      '--log',
      '/tmp/publisher.log',
      '--options',
      options,
      'start',
    );
    await publish('CREATE TABLE fed (i int, v text); CREATE PUBLICATION fed FOR TABLE fed');
  });

  const small = `DO $$ BEGIN FOR n IN 1..600 LOOP INSERT INTO fed ${rows(0.1)}; COMMIT; END LOOP; END $$`;
  const large = `INSERT INTO fed ${rows(60)}`;
  it.each([
    { what: 'small transactions', feed: small, streaming: 'off', isCopied: false },
    { what: 'a large transaction', feed: large, streaming: 'off', isCopied: false },
    { what: 'a streamed transaction', feed: large, streaming: 'on', isCopied: false },
    { what: 'its first copy', feed: large, streaming: 'off', isCopied: true },
  ])('waits without a lock or an error, and misses no row: $what', async ({ feed, streaming, isCopied }) => {
    await publish('TRUNCATE fed');
    if (isCopied) await publish(feed);
    await run('CREATE TABLE fed (i int, v text)');
    await admin("SELECT pg_create_physical_replication_slot('keeper', true)");
    await leave(floor + 30);
    await admin(`CREATE SUBSCRIPTION fed CONNECTION 'host=/tmp port=${port} user=postgres dbname=postgres' PUBLICATION fed
      WITH (disable_on_error, streaming = ${streaming}, copy_data = ${String(isCopied)})`);
    try {
      if (!isCopied) await publish(feed);
      await becomes(`(${waiting}) > 0`, 'true');
      await run('BEGIN; LOCK fed NOWAIT; COMMIT');
      expect(await free()).toBeGreaterThan(lastRoom);
      await makeRoom();
      await becomes('SELECT count(*) FROM fed', '54000');
      const errors = 'SELECT apply_error_count + sync_error_count FROM pg_stat_subscription_stats';
      expect(await valueOf(errors)).toBe('0');
    } finally {
      await admin('DROP SUBSCRIPTION fed');
      await admin("SELECT pg_drop_replication_slot('keeper'); DROP TABLE fed");
    }
  });

  it('goes on only with clearly more room than the floor, and can be dropped while it waits', async () => {
    await publish('TRUNCATE fed');
    await run('CREATE TABLE fed (i int, v text)');
    await admin(`CREATE SUBSCRIPTION fed CONNECTION 'host=/tmp port=${port} user=postgres dbname=postgres' PUBLICATION fed
      WITH (copy_data = false)`);
    await leave(belowFloor);
    await becomes(waiting, '1');
    const since = new Date();
    await server.exec('truncate', '--size=-28M', '/var/lib/postgresql/filler');
    await run('INSERT INTO event VALUES (9); SELECT pg_sleep(1)');
    expect(await server.log(since)).not.toContain('has room again');
    await admin('DROP SUBSCRIPTION fed');
    expect(await publish('SELECT count(*) FROM pg_replication_slots')).toBe('0');
  });
});
