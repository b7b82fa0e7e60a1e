/** Reads everything that the verdict on a cluster depends on. Each command that gives one calls this, so they agree. */
import { withVerification } from '../verify/record.js';
import { readBackups } from './backups.js';
import { readMissing } from './dependencies.js';
import type { Live } from '../access/open.js';
import { readPendingSettings } from './pending-settings.js';
import { readPressures } from './pressure.js';
import { readProtectionView } from './protection.js';
import { readCluster } from '../access/read.js';
import { readFailovers } from './recent-failovers.js';
import { readSettingDifferences } from './setting-differences.js';
import { readExporter, readPoolers } from './sidecars.js';
import { answeringServers, primaryOf, type ClusterView } from '../access/view.js';

/** Milliseconds for each detail query. */
const detailsDeadline = 2_000;
/** Milliseconds for a command that connects to each database. */
const databasesDeadline = 10_000;

/**
 * The view for problemsOf() and the status page.
 *
 * @returns undefined when there is no cluster
 * @throws UserError when the Docker engine does not answer
 */
export async function readStatus(live: Live): Promise<ClusterView | undefined> {
  const { docker, sql } = live;
  const objects = await docker.objects(live.prefix);
  const [view, poolers] = await Promise.all([
    readCluster(live, { objects }),
    readPoolers(docker, objects, detailsDeadline),
  ]);
  if (view === undefined) return undefined;
  const exporter = await readExporter(objects, view);
  const protection = await readProtectionView(view, {
    docker,
    sql,
    volumes: objects.volumes,
    deadline: detailsDeadline,
  });
  if (sql === undefined) return { ...view, poolers, exporter, protection };
  const answering = answeringServers(view);
  const primary = primaryOf(view)?.endpoint;
  const differences = await readSettingDifferences(sql, answering, detailsDeadline);
  const pressures = await readPressures(sql, answering, detailsDeadline);
  const backups = primary === undefined ? undefined : await readBackups(sql, primary, detailsDeadline);
  const writer = primaryOf(view)?.container;
  const [failovers, pendingSettings, missing] = await Promise.all([
    readFailovers({ docker, sql }, view, detailsDeadline),
    readPendingSettings(sql, answering, { containers: objects.containers, deadline: detailsDeadline }),
    writer === undefined ? undefined : readMissing(docker, writer, databasesDeadline),
  ]);
  return withVerification(live, {
    ...view,
    poolers,
    exporter,
    protection,
    differences,
    pressures,
    backups,
    failovers,
    pendingSettings,
    missing,
  });
}
