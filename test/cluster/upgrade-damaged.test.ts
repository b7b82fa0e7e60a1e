import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { nodeName } from '../../cluster/topology.js';
import { rewindUnreplayedWal, sqlIn } from '../faults/unreplayed-wal.js';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, run } from '../support/shell.js';
import { expectThisVersion } from '../support/taken-over.js';

/** Its rewind skips WAL that a standby has received and not replayed. */
const released = '1c339b6';
const nodes = 5;
/** Autovacuum would bring the standby's pages up to date by chance. */
const postgresSettings = { autovacuum: 'off' };
const minutes = 60_000;
const accounts = { query: 'SELECT count(*), sum(balance) FROM account', expected: '1000|1000' };

describe(`a cluster of ${released} in which a rewound standby lacks acknowledged changes`, () => {
  let project: ClusterProject;
  let containers: string[];
  let damaged: string;
  let refusal: string;

  const answers = async () => Promise.all(containers.map(async (name) => sqlIn(name, accounts.query)));
  const identity = async () => ({
    ids: await docker('inspect', '--format', '{{.Id}}', ...containers),
    primary: await project.primary(),
  });
  const streams = async () => {
    const count = "select count(*) from pg_stat_replication where state = 'streaming' and sync_state = 'quorum'";
    await eventually(
      'all to stream',
      async () => project.sqlAtPrimary(count),
      (seen) => seen === String(nodes - 1),
      2 * minutes,
    );
  };

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes, postgresSettings });
    await project.checkOut(released);
    // with the real provider that version builds its image twice, which upgrade-aged.test.ts has the time for
    await project.useEmbeddedProvider();
    const started = await project.start({}, { deadline: 10 * minutes });
    expect(started.status, started.output).toBe(0);
    containers = Array.from({ length: nodes }, (_, index) => project.container(nodeName(index + 1)));
    damaged = await rewindUnreplayedWal(containers);
    await streams();
    // It has kept the replay busy, and would take most of the time of both comparisons.
    await project.sqlAtPrimary('DROP TABLE filler');
    expect(await sqlIn(damaged, accounts.query)).not.toBe(accounts.expected);
    project.checkOutThis();
  }, 15 * minutes);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it('is not upgraded: npm start names that server, and replaces none', async () => {
    const before = await identity();
    const { status, stderr, output } = await project.start();
    expect(status, output).toBe(1);
    expect(stderr).toContain('the servers do not hold the same data, so the deploy stops before leadership moves');
    // Not a certain table: a read on the primary can log a whole page for its hint bits, which mends it on the standby.
    expect(stderr).toMatch(
      new RegExp(`- ${damaged}: \\S+ in database postgres: its (rows|pages) differ from those of `),
    );
    const sum = await sqlIn(damaged, 'SELECT sum(balance) = count(*) AND count(*) = max(id) FROM account');
    expect(sum === 't' || stderr.includes(`- ${damaged}: public.account in database postgres: `), stderr).toBe(true);
    expect(new Set([...stderr.matchAll(/^ +- (pgtest\S+): /gm)].map(([, server]) => server))).toEqual(
      new Set([damaged]),
    );
    expect(await identity()).toEqual(before);
    expect((await project.npm('status')).stdout).toContain(`- the last verification of the data failed: ${damaged}`);
    refusal = stderr;
  });

  it(
    'is upgraded after the repair that it prints, also while it grows, and has every row on every server',
    async () => {
      const advised = new Set(refusal.match(/(?<=^ +)npm run reinit .*$/gm));
      expect([...advised], refusal).toEqual([`npm run reinit -- ${damaged}`]);
      const { status: ended, output: printed } = await project.npm('reinit', damaged);
      expect(ended, printed).toBe(0);
      expect((await run('docker', ['logs', damaged])).output).toContain('the data is a new copy');
      await streams();
      project.configure({ nodes: nodes + 1, postgresSettings });
      containers.push(project.container(nodeName(nodes + 1)));
      const { status, stdout, output } = await project.start({}, { deadline: 10 * minutes });
      expect(status, output).toBe(0);
      expect(stdout).toContain('Cluster is healthy: 6 of 6 servers up');
      expect(await answers()).toEqual(containers.map(() => accounts.expected));
    },
    15 * minutes,
  );

  it('is then of this version', async () => {
    const names = containers.map((_, index) => nodeName(index + 1));
    await expectThisVersion(project, names, ['pg_stat_statements', 'pgraft']);
  });
});
