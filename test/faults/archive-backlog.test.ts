import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { messageOf } from '../../scripts/lib/errors.js';
import { eventually } from '../support/eventually.js';
import { major } from '../support/postgres-version.js';
import { docker } from '../support/shell.js';
import { FaultCluster, type FaultServer } from './fault-cluster.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { Store } from './store.js';

const deadline = 60_000;
/** MiB of WAL that may wait: the least that can be set. */
const waiting = 64;
const storedWal = `archive/archive/pgraft/${major}-1`;

let cluster: FaultCluster;
let server: FaultServer;
let store: Store;

beforeAll(async () => {
  cluster = await FaultCluster.form(1, { settings: "shared_buffers = '32MB'\nwal_keep_size = '256MB'" });
  server = await cluster.primary();
  server.node.sql('CREATE TABLE numbers (n int)', 'app');
  store = await Store.open(cluster, waiting);
});
saveLogsOfFailed('archive-backlog', () => cluster);
afterAll(() => {
  cluster.remove();
});

/** Each statement commits on its own. */
function sql(...statements: string[]): string[] {
  const input = statements.map((statement) => `${statement};\n`).join('');
  return server.node.exec(['psql', '-XAtq', '--set', 'ON_ERROR_STOP=1', 'postgres'], input).trim().split('\n');
}

const count = (from: string) => Number(sql(`SELECT count(*) FROM ${from}`)[0]);
const archiver = (column: string) => Number(sql(`SELECT ${column} FROM pg_stat_archiver`)[0]);
const message = (kilobytes: number) => `pg_logical_emit_message(true, 'test', repeat('x', ${kilobytes} << 10))`;

/** @returns their names */
function writeSegments(segments: number): string[] {
  const one = [`DO $$ BEGIN PERFORM ${message(64)}; END $$`, 'SELECT pg_walfile_name(pg_switch_wal())'];
  return sql(...Array.from({ length: segments }, () => one).flat());
}

async function whileArchiverRests<T>(work: () => Promise<T> | T): Promise<T> {
  await store.catchUp(deadline);
  const [pid = ''] = sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'archiver'");
  await server.exec('bash', '-c', `kill -STOP ${pid}`);
  try {
    return await work();
  } finally {
    await server.exec('bash', '-c', `kill -CONT ${pid}`);
  }
}

async function promoteAgain(): Promise<void> {
  await docker('restart', server.container);
  await cluster.primary(deadline);
}

/** Statements of bash that use the functions of pgraft-node. */
const call = async (script: string) =>
  server.exec('bash', '-c', `source "$(readlink -f "$(command -v pgraft-node)")"; ${script}`);

describe('a promotion', () => {
  it('sends the store only the retained segments that it lacks', async () => {
    const [, lacking = ''] = writeSegments(24);
    await store.catchUp(deadline);
    await store.change(`file=$(ls ${storedWal}/*/${lacking}-*); mv $file $file.pgbackrest.tmp`);
    sql("SELECT pg_stat_reset_shared('archiver')");
    await promoteAgain();
    await store.catchUp(deadline);
    expect(await store.change(`ls ${storedWal}/*/${lacking}-*.lz4`)).toContain(lacking);
    expect(archiver('archived_count')).toBeLessThan(10);
  });
});

describe('a queue that is longer than backup.waiting', () => {
  const segments = waiting / 4 + 8;
  const gaps = () => count('pgraft_archive_gaps');

  it('is kept while the store is well', async () => {
    const before = gaps();
    await whileArchiverRests(() => writeSegments(segments));
    await store.catchUp(deadline);
    expect(gaps()).toBe(before);
  });

  it('is kept if the store refuses one file for a moment', async () => {
    const [before, failed] = [gaps(), archiver('failed_count')];
    const obstacle = await whileArchiverRests(async () => {
      const [, name = ''] = writeSegments(segments);
      const sum = (await server.exec('sha1sum', `${major}/main/pg_wal/${name}`)).slice(0, 40);
      const path = `${storedWal}/${name.slice(0, 16)}/${name}-${sum}.lz4.pgbackrest.tmp`;
      await store.change(`mkdir -p ${path}`);
      return path;
    });
    const hasTried = () => archiver('failed_count') > failed || gaps() > before;
    await eventually('the refusal', hasTried, Boolean, deadline);
    await store.change(`rmdir ${obstacle}`);
    await store.catchUp(deadline);
    expect(gaps()).toBe(before);
  });

  it('is dropped if the store is away', async () => {
    const before = gaps();
    await whileArchiverRests(async () => {
      await store.goAway();
      writeSegments(segments);
    });
    await eventually('a gap', gaps, (now) => now > before, deadline).finally(async () => store.comeBack());
    await store.catchUp(deadline);
    await store.backUp();
  });
});

describe('a backup', () => {
  const archiveBy = (command: string) =>
    sql(`ALTER SYSTEM SET archive_command = '${command}'`, 'SELECT pg_reload_conf()');
  afterEach(() => {
    sql('ALTER SYSTEM RESET archive_command', 'SELECT pg_reload_conf()');
  });

  it('waits for an archive that is more than a minute behind', async () => {
    await whileArchiverRests(() => {
      archiveBy('sleep 3; pgbackrest --stanza=pgraft --no-archive-async archive-push %p');
      writeSegments(30);
    });
    await expect(store.backUp()).resolves.toBeUndefined();
  }, 300_000);

  it('waits longer than its patience while the archive makes progress', async () => {
    await whileArchiverRests(() => {
      archiveBy('sleep 1; pgbackrest --stanza=pgraft --no-archive-async archive-push %p');
      writeSegments(12);
    });
    await expect(call('archive_patience=5; command_backup')).resolves.toBe('');
  });

  it.each([
    ['takes nothing', 'false'],
    ['has dropped its WAL', 'true'],
  ])('fails if the archive %s', async (_, command) => {
    archiveBy(`${command} # pgbackrest looks for its name`);
    const failure = await call('archive_patience=2; command_backup').then(() => '', messageOf);
    expect(failure).toMatch(/the backup failed: the archive lacks WAL up to segment \w{24}, and has taken none/);
  });
});

describe('WAL on the primary', () => {
  const due = async () =>
    call(`refresh_archive; find_holes; backup_plan_file=/tmp/plan
      date -u -d '-1 hour' +schedule=%R >/tmp/plan; due_backup`);

  beforeAll(async () => {
    await store.catchUp(deadline);
    await store.backUp();
  });

  it('is sound with records that span segments, and beside unused files', async () => {
    const unused = `${major}/main/pg_wal/${writeSegments(1).join().slice(0, 8)}000000FF00000{100..399}`;
    await server.exec('bash', '-c', `truncate --size 4M ${unused}`);
    for (const kilobytes of [3_000, 3_000, 9_000, 1, 13_000]) sql(`SELECT ${message(kilobytes)}`);
    await store.catchUp(deadline);
    await server.exec('bash', '-c', `rm ${unused}`);
    expect(await due()).toBe('');
    expect(count('pgraft_damaged_wal')).toBe(0);
    expect(await server.log()).not.toContain('was not checked');
  });

  it.each([
    ['in its first record', 'printf damage | dd of=$0 bs=1 seek=60 conv=notrunc'],
    ['in a later record', 'printf damage | dd of=$0 bs=1 seek=100000 conv=notrunc'],
    ['in the header of a page', 'printf damage | dd of=$0 bs=1 seek=8192 conv=notrunc'],
    ['by a cut', 'truncate --size 8192 $0'],
  ])('makes a backup due if it is damaged %s', async (_, damage) => {
    const segment = await whileArchiverRests(async () => {
      const [name = ''] = sql(
        `DO $$ BEGIN PERFORM ${message(64)}; END $$`,
        'SELECT pg_walfile_name(pg_current_wal_lsn())',
      );
      writeSegments(3);
      await server.exec('sh', '-c', damage, `${major}/main/pg_wal/${name}`);
      return name;
    });
    await store.catchUp(deadline);
    expect((await due()).trim()).toBe('incr fast');
    expect((await store.status()).problems).toEqual([expect.stringContaining(`WAL file ${segment} is damaged`)]);
    await store.backUp();
    expect(await due()).toBe('');
  });

  it('stays a fault of the earlier backups when the archive is verified', async () => {
    const [segment = ''] = sql('SELECT min(segment) FROM pgraft_damaged_wal');
    expect(await store.attempt('verify-archive')).toContain(`WAL file ${segment} is damaged`);
  });
});

describe('a restore', () => {
  it('is whole across ten timelines', async () => {
    await store.backUp();
    for (let timeline = 1; timeline <= 10; timeline += 1) {
      // some timelines begin and end in one segment
      if (timeline % 3 !== 0) writeSegments(4);
      server.node.sql(`INSERT INTO numbers VALUES (${timeline})`, 'app');
      if (timeline < 10) await promoteAgain();
    }
    await store.catchUp(deadline);
    expect(await store.answersAt({ kind: 'latest' }, ['SELECT count(*), sum(n) FROM numbers'])).toEqual([
      [{ count: 10, sum: 55 }],
    ]);
    expect(await server.log()).not.toContain('was not checked');
  }, 300_000);
});
