/** Whether the WAL that waits for the backup store slows a failover, or the way back of the former primary. */
import { checkpointAll, writeMessages } from '../../test/faults/diverge.js';
import type { FaultCluster } from '../../test/faults/fault-cluster.js';
import { Store } from '../../test/faults/store.js';
import { chooseCases } from '../choose.js';
import type { Benchmark, Series } from '../kit.js';
import { cases } from '../outage/cases.js';
import { damageOf } from '../outage/damage.js';
import { measureCase } from '../outage/measure.js';
import { PgraftSite } from '../outage/pgraft-site.js';

const megabytes = 4_096;

/** A primary without a checkpoint of its own would be cloned, and would then lack the queue. */
async function prepare(cluster: FaultCluster, queued: number): Promise<() => void> {
  const primary = await cluster.primary();
  await checkpointAll(primary, []);
  const [row] = await primary.query<{ megabytes: number }>(
    `SELECT (count(*) * pg_size_bytes(current_setting('wal_segment_size')) / 1048576)::int AS megabytes
       FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'`,
  );
  if ((row?.megabytes ?? 0) < queued) throw new Error(`only ${row?.megabytes ?? 0} MB are queued on ${primary.name}`);
  return () => undefined;
}

export const queue: Benchmark = {
  name: 'queue',
  about: `a kill of the primary while the backup store is down, before and after ${megabytes} MB of WAL have queued`,
  runs: 10,
  async measure({ runs, signal }) {
    const site = await PgraftSite.form();
    try {
      const { cluster } = site;
      await (await Store.open(cluster)).goAway();
      const series: Series[] = [];
      for (const queued of [0, megabytes]) {
        const primary = await cluster.primary();
        await writeMessages(primary, queued);
        await checkpointAll(primary, cluster.others(primary));
        for (const kill of chooseCases(cases, ['kill'])) {
          const what = `${kill.what}, ${queued} MB queued`;
          series.push(
            ...(await measureCase(
              site,
              { ...kill, what, before: async () => prepare(cluster, queued) },
              { runs, signal, limited: false },
            )),
          );
        }
      }
      return [...series, ...(await damageOf(site, 'the kills', { limited: true }))];
    } finally {
      await site.remove();
    }
  },
};
