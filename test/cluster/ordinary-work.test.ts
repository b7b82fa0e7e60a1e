/** What teams do every day with PostgreSQL does no harm to a cluster. */
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.js';
import { holdSession } from '../support/held-session.js';
import { failureOf, rulesFor } from '../support/rules.js';
import { docker, mustRun } from '../support/shell.js';
import { names, sharedProject } from './shared/common.js';

const project = sharedProject();
const deadline = 120_000;
const withWorkers = (limit: number, settings: object = {}) => ({
  postgresSettings: { max_worker_processes: limit, checkpoint_timeout: '1h', ...settings },
});
const prewarm = { preloadLibraries: ['pg_stat_statements', 'pg_prewarm'] };

const status = async () => (await project().npm('status')).output.replaceAll(/\s+/g, ' ');
const wholeLog = async () => (await mustRun('docker', ['logs', project().container('primary')])).output;
const starts = async () =>
  docker('inspect', '--format', '{{.Id}} {{.State.StartedAt}}', ...names.map((name) => project().container(name)));

async function healthy() {
  await eventually(
    'a healthy cluster',
    async () => project().npm('status'),
    (ended) => ended.status === 0,
    deadline,
  );
  const primary = await project().primary();
  const [standby = '', other = ''] = names.filter((name) => name !== primary);
  return { primary, standby, other };
}

async function replayedBy(standby: string): Promise<void> {
  const end = await project().sqlAtPrimary('select pg_current_wal_flush_lsn()');
  const ask = async () => project().sql(standby, `select pg_last_wal_replay_lsn() >= '${end}'`);
  await eventually(`${standby} to replay ${end}`, ask, (answer) => answer === 't', deadline);
}

async function checkpointOn(...standbys: string[]): Promise<void> {
  await project().sqlAtPrimary('checkpoint');
  for (const standby of standbys) {
    await replayedBy(standby);
    await project().sql(standby, 'checkpoint');
  }
}

async function rules(context: object) {
  const { prefix, ports } = project();
  return rulesFor({ prefix, postgresPort: ports.postgres, raftPort: ports.raft, ...context });
}

beforeAll(async () => {
  project().configure(withWorkers(4));
  await project().mustStart({}, { deadline: 480_000 });
}, 600_000);

describe('STRATEGY FILE_COPY', () => {
  it('gives the same database on a standby that replays it twice, and a notice', async () => {
    const { primary, standby } = await healthy();
    const inLive = async (text: string) => project().sql(primary, text, 'live');
    await project().sql(primary, 'create database live');
    await inLive('create table t as select generate_series(1, 1000) as i');
    // otherwise a read of the copy logs its pages, which repairs the standby
    await inLive('vacuum analyze');
    await checkpointOn(standby);

    const copy = "create database kept template live strategy 'File_Copy'";
    const { output } = await mustRun('docker', ['exec', project().container(primary), 'psql', '-c', copy]);
    await inLive('delete from t where i > 200');
    await inLive('vacuum t');
    await replayedBy(standby);
    await docker('restart', '--signal', 'KILL', project().container(standby));
    await replayedBy(standby);

    expect(await project().sql(standby, 'select count(*) from t', 'kept')).toBe('1000');
    expect(output).toContain('NOTICE:  using STRATEGY WAL_LOG instead of FILE_COPY');
  }, 300_000);

  it.each([
    ['strategy file_copy strategy wal_log', 'conflicting or redundant options'],
    ['strategy 1', 'invalid create database strategy'],
  ])("leaves %s to PostgreSQL's error", async (options, error) => {
    await expect(project().sqlAtPrimary(`create database wrong ${options}`)).rejects.toThrow(error);
  });
});

describe('room for background workers', () => {
  it('is enough at the least value', async () => {
    expect(await rules(withWorkers(4))).toMatchObject({ refusals: [], warnings: [] });
    expect(await wholeLog()).not.toContain('too many background workers');
  });

  it.each([
    ['logicalReplication', { ...withWorkers(4), logicalReplication: true }, 5],
    ['a library', { ...withWorkers(4), ...prewarm }, 6],
    ['both', { ...withWorkers(6), ...prewarm, logicalReplication: true }, 7],
    ['an image that is not built', { ...withWorkers(3), postgresRelease: '17.0' }, 4],
  ])('is missed with %s', async (_, context, least) => {
    expect((await rules(context)).refusals).toEqual([expect.stringContaining(`set it to at least ${least} `)]);
  });

  it('is not needed for workers that are turned off', async () => {
    const off = { max_logical_replication_workers: 0, 'pg_prewarm.autoprewarm': 'off' };
    expect(await rules({ ...withWorkers(3, off), ...prewarm })).toMatchObject({ refusals: [], warnings: [] });
  });

  it('is only warned of where the cluster lacks it already, unless the edit takes more', async () => {
    const sql = async (text: string) => project().sqlAtPrimary(text);
    await sql("create subscription s connection 'dbname=app' publication p with (connect = false)");
    onTestFinished(async () => {
      await sql('alter subscription s disable; alter subscription s set (slot_name = none); drop subscription s');
    });
    await sql('alter subscription s enable');
    const shortage = [expect.stringMatching(/at least 5 .* 1 for subscriptions/) as string];
    expect(await rules(withWorkers(4, { work_mem: '8MB' }))).toMatchObject({ refusals: [], warnings: shortage });
    expect(await rules(withWorkers(3))).toMatchObject({ refusals: shortage, warnings: [] });
  });

  it('is asked for by the review and the deploy, which touches no server', async () => {
    const before = await starts();
    const refusal = 'max_worker_processes = 2 leaves a background worker no room; set it to at least 4 ';
    project().configure(withWorkers(2));
    expect((await project().npm('plan')).output.replaceAll(/\s+/g, ' ')).toContain(refusal);
    expect(failureOf(await project().start())).toContain(`no server was changed: ${refusal}`);
    expect(await starts()).toBe(before);
  }, 300_000);
});

describe('a batch job with 200 subtransactions', () => {
  async function beginJob() {
    const { primary, standby, other } = await healthy();
    const password = await docker('exec', project().container(primary), 'pgraft-node', 'secret', 'superuser');
    const port = project().ports.postgres + names.indexOf(primary);
    const job = await holdSession({ host: '127.0.0.1', port, user: 'postgres', password: password.trim() });
    onTestFinished(job.close);
    await project().sql(primary, 'create table if not exists batch (i int)');
    const inserts = 'savepoint s; insert into batch values (1); release s;'.repeat(200);
    const pid = await job.ask(`begin; ${inserts} select pg_backend_pid()`);
    await checkpointOn(standby, other);
    return { job, session: `pid ${pid} of postgres in database postgres`, primary, standby, other };
  }

  it('is named by the status of a restarted standby, which counts as the voter that it is', async () => {
    const { session, primary, standby, other } = await beginJob();
    await docker('restart', project().container(standby));

    const page = await eventually(
      'the status to name the job',
      status,
      (seen) => seen.includes(session) && seen.includes('3 of 3 voters'),
      60_000,
    );
    expect(page).toContain(`${standby}: starting: it votes and confirms commits, but refuses logins`);
    expect(page).not.toContain('replays its WAL');

    await docker('stop', project().container(other));
    onTestFinished(async () => {
      await docker('start', project().container(other));
    });
    expect(await project().sql(primary, 'insert into batch values (2)')).toBe('INSERT 0 1');
    await expect(project().sql(standby, 'select 1')).rejects.toThrow('not yet accepting connections');
  }, 300_000);

  it('is named by the review, and holds up a roll before the first standby', async () => {
    const { job, session } = await beginJob();
    const before = await starts();
    const edit = { ...withWorkers(6), ...prewarm };
    expect((await rules(edit)).warnings).toEqual([expect.stringContaining(session)]);

    project().configure(edit);
    const deploy = project().start({}, { deadline: 480_000 });
    // start prints only one line of progress in ten seconds, of any hook
    const log = () => readFileSync(project().file('cdktf.log'), 'utf8');
    const isWaiting = (seen: string) => new RegExp(`waiting for .*${session}`).test(seen);
    await eventually('the roll to wait for the job', log, isWaiting, 240_000);
    expect(await starts()).toBe(before);

    await job.ask('commit');
    expect(await deploy).toMatchObject({ status: 0 });
    expect(await project().sqlAtPrimary('select count(*) from batch where i = 1')).toBe('200');
    expect(await wholeLog()).not.toContain('too many background workers');
  }, 600_000);
});
