import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { showLogsOfFailed } from '../../support/failed-logs.js';
import { faultsOfCluster } from '../../support/interrupted.js';
import { applyTime, deployKilled, deployNext } from '../../support/killed.js';
import { seed } from '../../support/seed.js';
import { WrittenCluster } from '../../support/written-cluster.js';
import { sample } from '../../support/sample.js';
import { grown, rolled, roundsOf, steady, type Change } from './rounds.js';

/** The second round of a pair undoes the first, so every pair begins with the steady cluster. */
const pairs = roundsOf(seed).flatMap((_, index, all) => (index % 2 === 0 ? [all.slice(index, index + 2)] : []));
const rounds = sample('killed deploys', pairs).flat();
const plays = (wanted: Change) => rounds.some(({ change }) => change === wanted);
const failoverEnabled = "select value from pgraft_get_config() where key = 'failover_enabled'";

describe('the deploy after one that was killed ends well, and nothing is lost:', () => {
  let cluster: WrittenCluster;
  const table: string[] = [];
  /** Milliseconds, undisturbed. */
  const takes: Record<Change, number> = { roll: 0, grow: 0, shrink: 0 };

  beforeAll(async () => {
    cluster = await WrittenCluster.open(steady);
    if (plays('grow')) {
      takes.grow = await applyTime(cluster, grown);
      takes.shrink = await applyTime(cluster, steady);
    }
    if (plays('roll')) {
      // the faster one: a kill that is timed by a slow deploy comes after the end of a fast one
      takes.roll = Math.min(await applyTime(cluster, rolled), await applyTime(cluster, steady));
    }
    console.info('undisturbed, in milliseconds:', takes);
  });
  showLogsOfFailed(() => cluster.project);
  afterAll(async () => {
    console.info(table.join('\n'));
    await cluster.close();
  });

  it.each(rounds.map((round) => [round.about, round] as const))(
    '%s',
    async (about, { change, context, victim, percent }) => {
      const begun = performance.now();
      const after = (takes[change] * percent) / 100;
      const broken = await deployKilled(cluster, context, { victim, after });
      const next = await deployNext(cluster, context);
      const gap = await cluster.gapSince(begun);
      const missing = await cluster.missing();
      table.push(
        `${about} ${broken.killed ? '' : ' (it had ended)'}: status ${broken.status} after ${broken.milliseconds} ms; next: status ${next.status} ` +
          `in ${next.milliseconds} ms, refused ${next.refusals} times before; gap ${gap.toFixed(0)} ms, ${missing.length} lost`,
      );
      console.info(table.at(-1));
      expect(broken.killed, broken.output).toBe(true);
      expect(next.status, `${broken.output}\n${next.output}`).toBe(0);
      expect(missing).toEqual([]);
      expect(await faultsOfCluster(cluster.project, cluster.names)).toEqual([]);
      const { project, names } = cluster;
      expect(await project.sqlAtPrimary(failoverEnabled)).toBe('true');
      const buffers = names.map(async (name) => project.sql(name, 'show shared_buffers'));
      expect(new Set(await Promise.all(buffers))).toEqual(new Set([context.postgresSettings.shared_buffers]));
    },
  );
});
