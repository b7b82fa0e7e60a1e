import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { RecordedSession } from './recorded-session.js';
import { data, type Server, type ServerGroup } from './server-group.js';
import { serving, type Serving } from './serving.js';
import { confirmationAwaited, StoppedReceivers } from './stopped-receivers.js';

const cannotChange = '55P02';
const insert = 'INSERT INTO kept SELECT coalesce(max(id), 0) + 1 FROM kept';
const autoConf = `${data}/postgresql.auto.conf`;

/** Only the role worker may set the synchronous standbys and the upstream server. */
export function roleSettings(group: () => ServerGroup): void {
  let now: Serving;

  /** Edits the file directly, since ALTER SYSTEM refuses, and reloads. */
  function edit(server: Server, ...lines: readonly string[]): void {
    server.exec(['sh', '-c', `cat >>${autoConf}`], `${lines.join('\n')}\n`);
    server.sql('SELECT pg_reload_conf()');
  }

  function undoEdits(server: Server): void {
    server.exec(['sh', '-c', `: >${autoConf}`]);
    server.sql('SELECT pg_reload_conf()');
  }

  beforeEach(async () => {
    now = await serving(group(), wide);
  });
  afterEach(() => {
    for (const server of group().servers) undoEdits(server);
  });

  describe('ALTER SYSTEM SET is refused, with the cause and what to do instead, and changes nothing', () => {
    it.each([
      ['R11, R12', 'synchronous_standby_names', '', 'synchronous_commit says'],
      ['R12', 'synchronous_standby_names', 'x', 'synchronous_commit says'],
      ['R5', 'primary_conninfo', 'host=elsewhere', 'pgraft_get_cluster_status()'],
      ['R10', 'primary_slot_name', 'mine', 'nothing to set'],
      ['R8', 'restart_after_crash', 'on', 'comes back by itself'],
    ])("%s: %s = '%s'", async (_, name, value, hint) => {
      for (const server of [now.primary, ...now.standbys]) {
        const before = server.exec(['cat', autoConf]);
        await expect(server.query(`ALTER SYSTEM SET ${name} = '${value}'`)).rejects.toMatchObject({
          code: cannotChange,
          message: `parameter "${name}" cannot be set to "${value}": pgraft sets it`,
          detail: expect.stringMatching(/\w/) as string,
          hint: expect.stringContaining(hint) as string,
        });
        expect(server.exec(['cat', autoConf])).toBe(before);
      }
    });

    it.each([
      ['ALTER SYSTEM SET max_connections = 300', 'postgresSettings'],
      ["ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements'", 'preloadLibraries'],
      ["ALTER SYSTEM SET restore_command = 'cp /archive/%f %p'", 'nothing to set'],
      ['ALTER DATABASE postgres SET wal_receiver_timeout = 0', 'postgresSettings'],
      ['ALTER ROLE ALL SET password_encryption = md5', 'nothing to set'],
    ])('%s', async (statement, hint) => {
      await expect(now.primary.query(statement)).rejects.toMatchObject({
        code: cannotChange,
        message: expect.stringContaining('pgraft sets it') as string,
        hint: expect.stringContaining(hint) as string,
      });
    });

    it('but a role may choose for itself what its commits wait for, and for how long it is busy', async () => {
      const { primary } = now;
      await primary.query('CREATE ROLE hasty');
      await primary.query('ALTER ROLE hasty SET synchronous_commit = off');
      await primary.query("ALTER ROLE hasty SET wal_sender_timeout = '60s'");
      await primary.query('DROP ROLE hasty');
    });

    it('but other settings can be set, and all can be reset', async () => {
      const { primary } = now;
      await primary.query("ALTER SYSTEM SET work_mem = '5MB'");
      await primary.query('ALTER SYSTEM RESET synchronous_standby_names');
      await primary.query('ALTER SYSTEM RESET ALL');
      await primary.query(insert);
    });
  });

  it('but a replication client may choose its own timeout', () => {
    const login = "replication=database dbname=postgres options='-c wal_sender_timeout=10min'";
    expect(now.primary.exec(['psql', '-XAtc', 'SHOW wal_sender_timeout', login]).trim()).toBe('10min');
  });

  it.each(['DROP DATABASE postgres', 'ALTER DATABASE postgres RENAME TO mine', 'ALTER ROLE postgres RENAME TO root'])(
    '%s is refused: it is the way in of the others',
    async (statement) => {
      const refused = {
        code: '0A000',
        message: expect.stringContaining('the servers of the cluster log in with it') as string,
      };
      await expect(now.primary.query(statement)).rejects.toMatchObject(refused);
    },
  );

  it.each([
    'CREATE ROLE pgraft_mine',
    'CREATE USER "pgraft_Mine"',
    'CREATE ROLE mine; ALTER ROLE mine RENAME TO pgraft_mine',
  ])('%s is refused for a role with CREATEROLE: the name belongs to the cluster', async (statement) => {
    const asCreator = `CREATE ROLE creator CREATEROLE; SET LOCAL ROLE creator; ${statement}`;
    const refused = { code: '42939', detail: expect.stringContaining('belong to the cluster') as string };
    await expect(now.primary.query(asCreator)).rejects.toMatchObject(refused);
  });

  it('CREATE TABLESPACE is refused where its directory would be missing on the others', async () => {
    const { primary } = now;
    await expect(primary.query("CREATE TABLESPACE fast LOCATION '/var/lib/postgresql'")).rejects.toMatchObject({
      code: '0A000',
      hint: expect.stringContaining('Leave TABLESPACE out') as string,
    });
  });

  it('R11, R12: a synchronous setting in an edited postgresql.auto.conf releases no waiting commit, and is named', async () => {
    const { primary } = now;
    const wanted = await primary.value('SHOW synchronous_standby_names');
    const session = await RecordedSession.open(primary);
    const receivers = StoppedReceivers.at(now.standbys);
    try {
      session.forget();
      const answered = session.extended('CREATE TABLE waited (id int)');
      await confirmationAwaited(primary, [session.pid]);
      const logged = primary.log().length;
      edit(primary, "synchronous_standby_names = ''", 'log_checkpoints = off');
      await primary.logs('"synchronous_standby_names" cannot be set to "": pgraft sets it', logged);
      await checkpointerHasRead(primary);
      await confirmationAwaited(primary, [session.pid]);
      expect(await primary.value('SHOW synchronous_standby_names')).toBe(wanted);
      expect(session.received).toBe('');

      undoEdits(primary);
      receivers.resume();
      await answered;
      expect(session.received).toBe('12nCZ');
    } finally {
      receivers.resume();
      await session.end();
    }
  });

  it('R5: a primary_conninfo in an edited postgresql.auto.conf makes a standby follow nobody else', async () => {
    const standby = now.standbys[0] as Server;
    const receiver = () => standby.value('SELECT pid FROM pg_stat_wal_receiver');
    const before = { receiver: await receiver(), conninfo: await standby.value('SHOW primary_conninfo') };
    edit(standby, "primary_conninfo = 'host=elsewhere'", "primary_slot_name = 'mine'");
    await standby.logs('"primary_conninfo" cannot be set to "host=elsewhere": pgraft sets it');
    await standby.logs('"primary_slot_name" cannot be set to "mine": pgraft sets it');
    await now.primary.query(insert);
    await serving(group(), wide);
    expect({ receiver: await receiver(), conninfo: await standby.value('SHOW primary_conninfo') }).toEqual(before);
  });

  it('parallel workers start with the settings of their leader', async () => {
    const { primary } = now;
    edit(primary, "debug_parallel_query = 'on'");
    await eventually(
      'parallel workers',
      () => primary.value('SHOW debug_parallel_query'),
      (value) => value === 'on',
      wide,
    );
    expect(await primary.value('SELECT count(*) FROM generate_series(1, 10)')).toBe(10);
  });
}

/** The checkpointer applies the setting (R12). log_checkpoints, edited with it, shows when it has read the file. */
async function checkpointerHasRead(primary: Server): Promise<void> {
  const announced = () => primary.log().split('checkpoint starting').length;
  await eventually(
    'the checkpointer to have read the edited file',
    async () => {
      const before = announced();
      await primary.query('CHECKPOINT');
      return announced() - before;
    },
    (count) => count === 0,
    wide,
  );
}
