import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../scripts/lib/clock.js';
import { readSecrets } from '../../scripts/state/secrets.js';
import { openSql } from '../../scripts/access/sql.js';
import { Replay } from '../../scripts/verify/replay.js';
import { goesOn } from '../faults/verify.js';
import { ClusterProject } from '../support/cluster-project.js';
import { depth } from '../support/depth.js';
import { readUrl } from '../support/primary-connection.js';
import { docker, mustRun } from '../support/shell.js';
import { expectEmptyPlan, expectThisVersion } from '../support/taken-over.js';
import { WriteLoad } from '../support/write-load.js';
import { longestGap } from '../support/write-record.js';

/** Whoever has a cluster of this version takes it over with any later one. */
const released = '19e392f';
const names = ['primary', 'replica1', 'replica2'];
const minutes = 60_000;
/** Milliseconds that writes wait in any roll, on a machine with much to do. */
const ordinaryGap = 3_000;

/**
 * The later releases share their layers of Debian's packages, which have all that this one installs. Its own would be
 * another 1.5 GB to unpack. Its extension, entry point and labels stay.
 */
async function sharePackages(dockerfile: string): Promise<void> {
  const later = (await mustRun('git', ['show', '1c339b6:image/Dockerfile'], { cwd: import.meta.dirname })).stdout;
  const own = readFileSync(dockerfile, 'utf8');
  const afterPackages = 'ENV LANG=';
  writeFileSync(dockerfile, later.slice(0, later.indexOf(afterPackages)) + own.slice(own.indexOf(afterPackages)));
}

describe(`a cluster that ${released} has made with the embedded provider:`, () => {
  let project: ClusterProject;

  const images = async () => {
    const containers = names.map((name) => project.container(name));
    return new Set((await docker('inspect', '--format', '{{.Config.Image}}', ...containers)).split('\n'));
  };

  beforeAll(async () => {
    project = await ClusterProject.open({ nodes: names.length });
    await project.checkOut(released);
    await sharePackages(join(project.directory, 'image', 'Dockerfile'));
    await project.useEmbeddedProvider();
    const started = await project.start({}, { deadline: 10 * minutes });
    expect(started.status, started.output).toBe(0);
  }, 12 * minutes);
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => {
      console.error(await project.logs());
    });
  });
  afterAll(async () => {
    await project.close();
  });

  // a comparison does this only when a write falls between two of its reads
  it('lets a comparison wait for the commits that a standby has shown', async () => {
    const server = (name: string, index: number) => ({
      container: project.container(name),
      endpoint: { host: '127.0.0.1', port: project.ports.postgres + index },
    });
    const sql = openSql(readSecrets(project.file('secrets.json'))?.superuser_password ?? '');
    onTestFinished(() => {
      sql.close();
    });
    const replay = new Replay(sql, systemClock, server('primary', 0), 1);
    for (let round = 0; round < 10; round += 1)
      await expect(replay.awaitCommitsOf(server('replica1', 1))).resolves.toBeUndefined();
  });

  it(
    'is repaired by the commands of this version, before any deploy',
    async () => {
      project.checkOutThis();
      // only its state says which provider it uses
      rmSync(join(project.directory, '.env'), { force: true });
      const copied = await project.npm('reinit', 'replica2');
      expect(copied.status, copied.output).toBe(0);
      const status = await project.npm('status');
      expect(status.stdout, status.output).toContain('3 of 3 servers up');
    },
    5 * minutes,
  );

  it(
    'is rolled by npm start while it is written to and a standby is locked out, and loses nothing',
    async () => {
      const before = await images();
      const begun = performance.now();
      const load = await WriteLoad.begin({ ...readUrl((await project.npm('url')).stdout), clients: 2, pace: 20 });
      try {
        // a gap is only measured between two acknowledged writes
        await goesOn(load, minutes);
        // its primary does not repair that role by itself
        await project.sqlAtPrimary('alter role pgraft_replication nologin');
        await project.sqlAtPrimary('select pg_terminate_backend(min(pid)) from pg_stat_replication');
        const upgraded = await project.start({}, { deadline: 8 * minutes });
        expect(upgraded.status, upgraded.output).toBe(0);
        expect(upgraded.stdout).toContain('Cluster is healthy: 3 of 3 servers up');
        expect(readFileSync(project.file('terraform.cluster.tfstate'), 'utf8')).not.toContain('kreuzwerker');
        await goesOn(load, minutes);
      } finally {
        await load.end();
      }
      const gap = longestGap(load.acknowledgedWrites(), begun, Infinity);
      console.info(`${load.acknowledged} commits meanwhile, ${gap.toFixed(0)} ms without one at most`);
      // no benchmark rolls this release, and the gate holds no roll to a time
      if (depth === 'full') expect(gap).toBeLessThan(ordinaryGap);
      expect([...(await images())].filter((image) => before.has(image))).toEqual([]);
      const kept = new Set((await project.sqlAtPrimary('select id from writes', 'app')).split('\n').map(Number));
      expect(load.acknowledgedWrites().filter(({ id }) => !kept.has(id))).toEqual([]);
    },
    10 * minutes,
  );

  it('is then of this version', async () => {
    // that release created no pg_stat_statements
    await expectThisVersion(project, names, ['pgraft']);
  });

  it('then has an empty plan, and can be removed', async () => {
    await expectEmptyPlan(project);
    const destroyed = await project.npm('destroy', '--yes');
    expect(destroyed.status, destroyed.output).toBe(0);
    expect(await project.objects()).toEqual([]);
  });
});
