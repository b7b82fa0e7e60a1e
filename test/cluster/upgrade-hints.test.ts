import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sqlIn } from '../faults/unreplayed-wal.js';
import { hintCommitted, renewChecksums } from '../faults/verification/tamper.js';
import { ClusterProject } from '../support/cluster-project.js';
import { eventually } from '../support/eventually.js';
import { showLogsOfFailed } from '../support/failed-logs.js';
import { docker, run } from '../support/shell.js';

/** Its rewind keeps the hint bits of an abandoned commit. */
const released = '7b03924';
const minutes = 60_000;
/** Autovacuum would overwrite the standby's pages by chance. */
const postgresSettings = { autovacuum: 'off' };
const announcement = 'The deploy compares them first';

describe(`a cluster of ${released} in which a standby has the hint bits of an abandoned commit`, () => {
  let project: ClusterProject;
  let [primary, damaged, sound] = ['', '', ''];
  let refusal: string;

  const count = async (container: string) => sqlIn(container, 'SELECT count(*) FROM account');
  const inspect = async (format: string, ...containers: string[]) =>
    (await docker('inspect', '--format', format, ...containers)).split('\n');
  const review = async () => (await project.npm('plan')).stdout.replaceAll(/\s+/g, ' ');
  const becomesTrue = async (container: string, condition: string) => {
    const look = async () => sqlIn(container, `SELECT ${condition}`).catch(String);
    await eventually(`${condition} on ${container}`, look, (seen) => seen === 't', 2 * minutes);
  };
  const streams = async () =>
    becomesTrue(primary, "count(*) = 2 FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'");
  const expectRefusal = async (...kept: string[]) => {
    const before = await inspect('{{.Id}}', ...kept);
    const { status, stderr, output } = await project.start({}, { deadline: 10 * minutes });
    expect(status, output).toBe(1);
    expect(stderr).toContain('the servers do not hold the same data, so the deploy stops before leadership moves');
    expect(stderr).toContain(`- ${damaged}: public.account in database postgres: wrong hint bits`);
    expect(await inspect('{{.Id}}', ...kept)).toEqual(before);
    expect(await sqlIn(primary, 'SELECT writable FROM pgraft_get_cluster_status()')).toBe('t');
    return stderr;
  };

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: 3, postgresSettings });
    await project.checkOut(released);
    await project.mustStart({}, { deadline: 10 * minutes });
    [primary, damaged, sound] = [
      project.container('primary'),
      project.container('replica1'),
      project.container('replica2'),
    ];
    await sqlIn(primary, 'CREATE TABLE account AS SELECT generate_series(1, 1000) AS id');
    // its record of a passed verification must not count
    const verified = await project.npm('verify');
    expect(verified.status, verified.output).toBe(0);

    const xid = await sqlIn(
      primary,
      'BEGIN',
      'DELETE FROM account WHERE id <= 500',
      'SELECT pg_current_xact_id()',
      'ROLLBACK',
    );
    const path = await sqlIn(primary, "SELECT pg_relation_filepath('account')");
    const lsn = await sqlIn(primary, 'CHECKPOINT', 'SELECT pg_current_wal_flush_lsn()');
    await becomesTrue(damaged, `pg_last_wal_replay_lsn() >= '${lsn}'`);
    await docker('stop', damaged);
    const [image = ''] = await inspect('{{.Image}}', damaged);
    const script = `${hintCommitted(xid)(`17/main/${path}`)}\n${renewChecksums}`;
    await docker(
      'run',
      '--rm',
      '--network',
      'none',
      '--user',
      'root',
      '--volumes-from',
      damaged,
      '--entrypoint',
      'sh',
      image,
      '-ec',
      script,
    );
    await docker('start', damaged);
    await streams();
    expect(await count(damaged)).toBe('500');
    project.checkOutThis();
  }, 15 * minutes);
  showLogsOfFailed(() => project);
  afterAll(async () => {
    await project.close();
  });

  it(
    'is not upgraded: the review announces the comparison, and npm start names that server and replaces none',
    async () => {
      expect(await review()).toContain(announcement);
      await expectRefusal(primary, damaged, sound);
    },
    12 * minutes,
  );

  it(
    'is not upgraded further when one server has the new image already, and no result is on record',
    async () => {
      for (const container of [primary, damaged, sound])
        await docker('exec', container, 'rm', 'cluster/verification.json');
      await docker('rm', '--force', sound);
      refusal = await expectRefusal(primary, damaged);
      expect(new Set(await inspect('{{.Image}}', primary, sound)).size).toBe(2);
    },
    12 * minutes,
  );

  it(
    'is upgraded after the repair that it prints, and then compared no more',
    async () => {
      expect([...new Set(refusal.match(/(?<=^ +)npm run reinit .*$/gm))]).toEqual([`npm run reinit -- ${damaged}`]);
      const { status: ended, output: printed } = await project.npm('reinit', damaged);
      expect(ended, printed).toBe(0);
      expect((await run('docker', ['logs', damaged])).output).toContain('the data is a new copy');
      await streams();
      const { stdout } = await project.mustStart({}, { deadline: 10 * minutes });
      expect(stdout).toContain('Cluster is healthy: 3 of 3 servers up');
      expect(new Set(await inspect('{{.Image}}', primary, damaged, sound)).size).toBe(1);
      expect(await Promise.all([primary, damaged, sound].map(count))).toEqual(['1000', '1000', '1000']);

      project.configure({ nodes: 2, postgresSettings });
      const later = await review();
      expect(later).toContain('leaves the Raft group');
      expect(later).not.toContain(announcement);
    },
    15 * minutes,
  );
});
