import { rmSync } from 'node:fs';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterDirectory, projectDirectory } from '../../../scripts/lib/paths.js';
import { progressSchema } from '../../../scripts/verify/progress.js';
import { eventually } from '../../support/eventually.js';
import { run } from '../../support/shell.js';
import { application, FaultCluster, superuser, type FaultServer } from '../fault-cluster.js';
import { saveLogsOfFailed } from '../saved-logs.js';
import type { Scripts } from '../scripts-on.js';
import { start, stop } from '../verbs/containers.js';
import { whole } from '../verify.js';
import { openCheckout, runVerify } from './run-verify.js';
import { replace, tamper } from './tamper.js';

const deadline = 120_000;
/** `large` has three ranges of the check of its structure. */
const tables = `
  CREATE TABLE early AS SELECT 'the first line' AS line;
  CREATE TABLE large AS SELECT g AS id, rpad('line ' || g || '.', 1000) AS line FROM generate_series(1, 35000) AS g`;

describe('npm run verify, after a run was stopped,', () => {
  let cluster: FaultCluster;
  let scripts: Scripts;
  let primary: FaultServer;
  let damaged: FaultServer;

  const whileLocked = async <T>(table: string, work: () => Promise<T>) => {
    const client = new pg.Client({ ...primary.endpoint, ...application });
    await client.connect();
    await client.query(`BEGIN; LOCK TABLE ${table}`);
    return work().finally(async () => client.end());
  };
  const stopped = async (
    flags: readonly string[],
    signal: NodeJS.Signals,
    until: (output: () => string) => Promise<unknown>,
  ) => {
    let pid = NaN;
    let output = '';
    const running = run('node', ['pgraft_cluster.mjs', 'verify', ...flags], {
      cwd: projectDirectory,
      env: { ...process.env, PGRAFT_PREFIX: scripts.live.prefix },
      deadline: 2 * deadline,
      started: (id) => (pid = id),
      printed: (text) => (output += text),
    });
    await until(() => output).finally(() => process.kill(pid, signal));
    return running;
  };
  /** With one job, all tables before it are done by then. */
  const interruptAtLarge = async () => {
    const waiting = async () => primary.query('SELECT FROM pg_locks WHERE NOT granted');
    const { output } = await whileLocked('large', async () =>
      stopped(['--jobs=1'], 'SIGINT', async () =>
        eventually('the check to wait for the lock', waiting, (rows) => rows.length > 0, deadline, 50),
      ),
    );
    expect(output).toContain('The progress is saved on the servers');
  };
  const expectStartOver = async (why: string, ...flags: string[]) => {
    const { status, stdout } = await scripts.npm('verify', ...flags);
    expect(stdout).toContain(`A stopped verification is not resumed: ${why}.`);
    expect(stdout).toContain('✓ compare the files');
    expect(stdout).not.toContain(' runs since ');
    return status;
  };

  beforeAll(async () => {
    cluster = await FaultCluster.form(3, { settings: 'autovacuum = off' });
    await whole(cluster, deadline);
    scripts = openCheckout(cluster);
    primary = await cluster.primary();
    [damaged] = cluster.others(primary) as [FaultServer];
    await primary.query(tables, [], application, deadline);
    await primary.query('VACUUM FREEZE early, large', [], application, deadline);
    await tamper(cluster, damaged, [
      { relation: 'early', change: replace('first', 'wrong'), checksum: 'valid' },
      { relation: 'large', change: replace('line 34999.', 'line XXXXX.'), checksum: 'valid' },
    ]);
  });
  saveLogsOfFailed('verification', () => cluster);
  afterAll(() => {
    scripts.close();
    cluster.remove();
  });

  it('has made the cluster unhealthy with what it has found so far', async () => {
    await interruptAtLarge();
    const { status, stdout } = await scripts.npm('status');
    expect(stdout).toContain(`- the last verification of the data failed: ${damaged.container}: public.early`);
    expect(status).toBe(1);
  });

  it('goes on inside a table after a kill and a restart, from an empty checkout, and keeps the findings', async () => {
    const blocks = async () => {
      const text = await primary.exec('cat', 'cluster/verification-progress.json');
      const open = progressSchema.parse(JSON.parse(text)).position.database?.open ?? {};
      return Object.values(open).map((table) => table?.block ?? 0);
    };
    const timeLeft = /\d+% done, about .+ left; table \d+ of \d+, structure of public.large/;
    await stopped(['--max-rate=100kB'], 'SIGKILL', async (output) => {
      await eventually('a part of the table to be saved', blocks, (seen) => seen.some((block) => block > 0), deadline);
      await eventually(
        'the time left',
        async () => Promise.resolve(output()),
        (text) => timeLeft.test(text),
        deadline,
      );
    });
    await stop(damaged).inject();
    await start(damaged);
    await whole(cluster, deadline);
    rmSync(clusterDirectory(scripts.live.prefix), { recursive: true });
    // reading it again would be a gap
    const { status, runs, findings, gaps } = await whileLocked('early', async () => runVerify(scripts));
    scripts.live.close();
    scripts = openCheckout(cluster);
    expect({ status, runs, gaps }).toEqual({ status: 1, runs: 3, gaps: [] });
    expect(findings.map(({ server, relation }) => `${server} ${relation ?? ''}`)).toEqual([
      `${damaged.container} public.early`,
      `${damaged.container} public.large`,
    ]);
  });

  it("starts over when a server's data was replaced", async () => {
    await interruptAtLarge();
    expect(await scripts.npm('reinit', damaged.container)).toMatchObject({ status: 0 });
    await whole(cluster, deadline);
    expect(await expectStartOver(`the data of ${damaged.container} was replaced since`)).toBe(0);
  });

  it('says since when it has checked, also in the status', async () => {
    await interruptAtLarge();
    const { status, stdout } = await scripts.npm('verify');
    const passed = /passed: 3 servers .*; each part was checked once, in 2 runs since [\d :-]+ UTC$/m;
    expect(stdout).toMatch(passed);
    expect(stdout).not.toContain('compare the files');
    expect(status).toBe(0);
    expect((await scripts.npm('status')).stdout).toMatch(passed);
  });

  it('starts over with --fresh', async () => {
    await interruptAtLarge();
    expect(await expectStartOver('--fresh is given', '--fresh', '--jobs=4')).toBe(0);
  });

  it('starts over after an election, also if the same server leads again', async () => {
    await interruptAtLarge();
    for (const [from, to] of [
      [primary, damaged],
      [damaged, primary],
    ] as const) {
      await from.query('SELECT pgraft_transfer_leadership($1)', [to.id], superuser, 30_000);
      await whole(cluster, deadline);
    }
    await expectStartOver('there was an election since');
  });
});
