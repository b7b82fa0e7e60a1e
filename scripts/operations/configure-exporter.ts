/** Tells the exporter where the servers are, and lets it read what they say of themselves. */
import type { HookCluster } from '../../cluster/hook-input.js';
import type { Report } from '../lib/report.js';
import type { Live } from '../status/open.js';
import { introduceCompanions, waitForCompanion } from './introduce-companions.js';

/**
 * The exporter has only pg_monitor. Only superusers can read the files with pgBackRest's latest result, so
 * exporter/queries.yml calls this function. It answers on the primary only: a former primary's files are stale.
 */
const rights = `
  grant pg_monitor to pgraft_exporter;
  grant usage on schema pgraft_exporter to pg_monitor;
  create or replace function pgraft_exporter.backup() returns table (last_timestamp_seconds bigint, failed int)
    language sql stable security definer set search_path = pg_catalog, pg_temp
    as $$
      select coalesce((
               select max((backup -> 'timestamp' ->> 'stop')::bigint)
                 from json_array_elements(pg_read_file('/var/run/postgresql/pgraft-node.backups', true)::json -> 0 -> 'backup') backup
                where (backup ->> 'error')::boolean is not true), 0),
             ((pg_stat_file('/var/run/postgresql/pgraft-node.backup', true)).size is not null)::int
       where not pg_is_in_recovery()
         and (pg_stat_file('/var/lib/postgresql/cluster/backup.d/store.conf', true)).size is not null
    $$;
  revoke all on function pgraft_exporter.backup() from public;
  grant execute on function pgraft_exporter.backup() to pg_monitor;`;

/** Lets the exporter read the servers' metrics. @throws UserError when it reaches no server */
export async function configureExporter(
  cluster: Pick<HookCluster, 'exporter' | 'nodes'>,
  live: Live,
  report: Report,
): Promise<void> {
  if (cluster.exporter === undefined) return;
  const { container, port } = cluster.exporter;
  await report.step(`${container} has the servers' metrics for Prometheus at port ${port}`, async (progress) => {
    await introduceCompanions({ companion: 'exporter', containers: [container], rights }, cluster, live);
    // one server is enough: the exporter queries the others when they are back
    const answers = { isReady: (state: string) => state.includes('=1'), unready: 'no server answers it' };
    await waitForCompanion({ companion: 'exporter', container }, answers, { ...live, progress });
  });
}
