/** Reads everything that the verdict on a cluster depends on. Each command that gives one calls this, so they agree. */
import { readVerification } from '../verify/record.js';
import { readBackups } from './backups.js';
import { readMissing } from './dependencies.js';
import type { ClusterObjects, Docker } from '../access/docker.js';
import type { Sql } from '../access/sql.js';
import type { Live } from '../access/open.js';
import { readPendingSettings } from './pending-settings.js';
import { readPreloadProblems } from './preloads.js';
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
  // first, because it counts the connections, and readMissing() makes some
  const pressures = sql && (await readPressures(sql, answeringServers(view), detailsDeadline));
  const writer = sql && primaryOf(view)?.container;
  const [missing, exporter, protection, details] = await Promise.all([
    writer === undefined ? undefined : readMissing(docker, writer, databasesDeadline),
    readExporter(docker, objects, view),
    readProtectionView(view, { docker, sql, volumes: objects.volumes, deadline: detailsDeadline }),
    sql && readDetails({ docker, sql }, { ...view, poolers }, objects),
  ]);
  return { ...view, poolers, exporter, protection, ...(details && { ...details, pressures, missing }) };
}

/** A server has one session, and a query's deadline includes its wait for those before it. */
async function readDetails(
  { docker, sql }: { readonly docker: Docker; readonly sql: Sql },
  view: ClusterView,
  { containers }: ClusterObjects,
) {
  const answering = answeringServers(view);
  const primary = primaryOf(view)?.endpoint;
  const differences = await readSettingDifferences(sql, answering, detailsDeadline);
  const backups = primary === undefined ? undefined : await readBackups(sql, primary, detailsDeadline);
  const [failovers, pendingSettings] = await Promise.all([
    readFailovers({ docker, sql }, view, detailsDeadline),
    readPendingSettings(sql, answering, { containers, deadline: detailsDeadline }),
  ]);
  const verification = await readVerification({ sql }, view);
  const preloadProblems = await readPreloadProblems({ docker, sql }, view, detailsDeadline);
  return { differences, backups, failovers, pendingSettings, verification, preloadProblems };
}
