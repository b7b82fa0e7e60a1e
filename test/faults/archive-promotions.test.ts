import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/eventually.js';
import { major } from '../support/postgres-version.js';
import { FaultCluster, type FaultServer } from './fault-cluster.js';
import { during } from './fault.js';
import { saveLogsOfFailed } from './saved-logs.js';
import { Store } from './store.js';
import { failCheckpoints } from './verbs/checkpoints.js';
import { lose } from './verbs/losses.js';
import { whole } from './verify.js';

const recovery = 120_000;
/** MiB of WAL that may wait: the least that can be set. */
const waiting = 64;

describe('the archive after a promotion', () => {
  let cluster: FaultCluster;
  let store: Store;

  beforeAll(async () => {
    cluster = await FaultCluster.form(3);
    await whole(cluster, 60_000);
    store = await Store.open(cluster, waiting);
  });
  saveLogsOfFailed('promotions', () => cluster);
  afterAll(() => {
    cluster.remove();
  });

  async function writeWal(megabytes: number): Promise<void> {
    const primary = await cluster.primary();
    await primary.query(`SELECT pg_logical_emit_message(true, 'test', repeat('x', $1::int << 20))`, [megabytes]);
  }

  async function standby(): Promise<FaultServer> {
    const [server] = cluster.others(await cluster.primary());
    if (server === undefined) throw new Error('there is no standby');
    return server;
  }

  async function promote(server: FaultServer): Promise<void> {
    await whole(cluster, recovery);
    await (await cluster.primary()).query('SELECT pgraft_transfer_leadership($1)', [server.id]);
    await eventually(
      'the promotion',
      async () => server.status(),
      ({ writable }) => writable,
      recovery,
    );
    await whole(cluster, recovery);
  }

  async function gaps(): Promise<number> {
    await store.catchUp();
    const primary = await cluster.primary();
    return Number(await primary.exec('psql', '-XAtc', 'SELECT count(*) FROM pgraft_archive_gaps', 'postgres'));
  }

  it('has no gap although the new primary offers more WAL again than may wait', async () => {
    for (let part = 0; part < 3; part += 1) {
      await writeWal(waiting / 2);
      await store.catchUp();
    }
    await promote(await standby());
    expect(await gaps()).toBe(0);
  });

  it('takes a backup before a new primary has finished a checkpoint', async () => {
    const promoted = await standby();
    const isBehind = `SELECT lpad(upper(to_hex(timeline_id)), 8, '0') < left(pg_walfile_name(pg_current_wal_lsn()), 8) AS is
      FROM pg_control_checkpoint()`;
    await during(failCheckpoints(promoted), async () => {
      await promote(promoted);
      expect(await promoted.query(isBehind)).toEqual([{ is: true }]);
    });
    await store.backUp();
  });

  /** Leaves a segment on `server` as if the stream had broken just after its switch record. @returns its name */
  async function switchWithoutPadding(server: FaultServer): Promise<string> {
    await writeWal(1);
    const primary = await cluster.primary();
    const [{ name } = { name: '' }] = await primary.query<{ name: string }>(
      'SELECT pg_walfile_name(pg_switch_wal()) AS name',
    );
    const script = `cd /var/lib/postgresql/${major}/main/pg_wal && rm archive_status/${name}.done &&
      printf recycled | dd of=${name} bs=1M seek=3 conv=notrunc`;
    const changed = async () =>
      server.exec('bash', '-c', script).then(
        () => true,
        () => false,
      );
    await eventually(`${name} on the standby`, changed, Boolean, recovery);
    return name;
  }

  it('gets a segment whose padding the new primary never received, unless it has that segment', async () => {
    const next = await standby();
    await store.catchUp();
    const archived = await switchWithoutPadding(next);
    await store.catchUp();
    await store.goAway();
    const queued = await switchWithoutPadding(next);
    await promote(next);
    await store.comeBack();
    await store.catchUp(recovery);
    const stored = await next.exec('pgbackrest', 'repo-ls', '--recurse', 'archive');
    expect([archived, queued].filter((name) => !stored.includes(`${name}-`))).toEqual([]);
  });

  it('is offered no segment that lies outside its timeline, then or at a checkpoint', async () => {
    const next = await standby();
    const primary = await cluster.primary();
    const [{ name } = { name: '' }] = await primary.query<{ name: string }>(
      'SELECT pg_walfile_name(pg_switch_wal()) AS name',
    );
    await writeWal(1);
    const wal = `/var/lib/postgresql/${major}/main/pg_wal`;
    const oldest = (await next.exec('bash', '-c', `cd ${wal} && ls ????????????????????????`)).slice(0, 24);
    const afterEnd = oldest.slice(0, 8) + name.slice(8);
    const beforeBegin = name.slice(0, 8) + oldest.slice(8);
    const files = [afterEnd, beforeBegin].map((each) => `${wal}/${each}`);
    expect(await next.exec('find', wal, '-name', afterEnd, '-o', '-name', beforeBegin)).toBe('');
    await next.exec('truncate', '--size=4M', ...files);
    await promote(next);
    const statuses = await next.exec('ls', `${wal}/archive_status`);
    expect(statuses.split('\n')).toEqual(expect.arrayContaining([`${afterEnd}.done`, `${beforeBegin}.done`]));
    await store.catchUp();
  });

  it('is sent only those history files that it lacks', async () => {
    const next = await cluster.primary();
    const [kept, removed] = ['00000002.history', '00000003.history'];
    // what a primary leaves if pgBackRest pushed all in one run
    await next.exec('touch', `/var/spool/pgbackrest/archive/pgraft/out/${removed}.ok`);
    await promote(await standby());
    await store.catchUp();
    const timeOf = async (name: string) => next.exec('find', '/var/lib/pgbackrest', '-name', name, '-printf', '%T@');
    const before = await timeOf(kept);
    await next.exec('find', '/var/lib/pgbackrest', '-name', removed, '-delete');
    await promote(next);
    await store.catchUp();
    expect(before).toMatch(/^\d/);
    expect(await timeOf(kept)).toBe(before);
    expect(await timeOf(removed)).toMatch(/^\d/);
  });

  it('has a recorded gap if the new primary was cloned while the store was away', async () => {
    const before = await gaps();
    await store.goAway();
    await writeWal(12);
    const cloned = await standby();
    await during(lose(cluster, cloned, 'data directory'), async () => writeWal(12));
    await promote(cloned);
    await store.comeBack();
    expect(await gaps()).toBe(before + 1);
  });
});
