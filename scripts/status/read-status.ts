/** Reads everything that the verdict on a cluster depends on. Each command that gives one calls this, so they agree. */
import { addressOf } from '../../cluster/endpoints.js';
import { UnreachableError } from '../access/docker-errors.js';
import { caught, UserError } from '../lib/errors.js';
import { readVerification } from '../access/verification-record.js';
import { readAccessProblems } from './access.js';
import { readArchitecture } from './architecture.js';
import { readBackups } from './backups.js';
import { askTlsOnHosts, readTlsView } from './certificates.js';
import { databaseReaders } from './databases.js';
import { readMissing } from './dependencies.js';
import { diskSentences, readMissingDisks } from './disks.js';
import { readFirewallView } from './firewall.js';
import { problemsOf } from './health.js';
import { readHeartbeat } from './heartbeat.js';
import { readIdleBackup } from './idle-backup.js';
import { readProtection, type Protection } from '../access/protection.js';
import { answering, answeringObjects, type ClusterObjects } from '../access/docker.js';
import { joining } from '../access/joint-query.js';
import type { Live } from '../access/open.js';
import { readLostServers } from './lost-servers.js';
import { readPendingSettings } from './pending-settings.js';
import { confirmUnreached } from './pooler-reach.js';
import { readPreloadProblems } from './preloads.js';
import { readPressures } from './pressure.js';
import { readProtectionView } from './protection.js';
import { readCluster } from '../access/read.js';
import { readTakeover } from './read-takeover.js';
import { readFailovers } from './recent-failovers.js';
import { withoutReportSettings } from './report-replicas.js';
import { readSettingDifferences } from './setting-differences.js';
import { poolerProblems, readExporters, readPoolers, withDockerRestarts } from './sidecars.js';
import { readSlots } from './slots.js';
import { standbyOf } from './standby.js';
import { withRecordsIfFollowing } from './standby-records.js';
import { readAll } from './unchecked.js';
import { readUpgrade } from './upgrade.js';
import type { Sql } from '../access/sql.js';
import { answeringServers, primaryOf, whyBusy, type ClusterView } from '../access/view.js';
import { readVersionView } from './version.js';

/** Milliseconds for each step, and for another try while a server is slow: a login at a pooler waits for that. */
const poolersDeadlines = { usual: 2_000, slow: 30_000 };

/**
 * The view for problemsOf() and the status page.
 *
 * @returns undefined when there is no cluster
 * @throws UserError when the Docker engine does not answer, or no server is found and a machine lacks its disk
 */
export async function readStatus(live: Live): Promise<ClusterView | undefined> {
  const { engines, machines } = live.docker;
  if (machines === undefined) return readServices(live);
  const [view, { missingDisks, unasked }] = await Promise.all([
    readServices(live).catch(caught(UnreachableError)),
    readMissingDisks(engines),
  ]);
  const causes = diskSentences(machines, missingDisks).join('\n       ');
  if (view instanceof UnreachableError)
    throw causes === '' ? view : new UnreachableError(`${causes}\n       ${view.message}`);
  if (view === undefined) {
    if (causes === '') return undefined;
    throw new UserError(`no server of cluster ${live.prefix} was found: ${causes}`);
  }
  const answers = (id?: number) => view.machines?.some((one) => one.id === id && one.problem === undefined);
  const unchecked = [...(view.unchecked ?? []), ...unasked.filter(({ id }) => answers(id))];
  return { ...view, ...(missingDisks.length > 0 && { missingDisks }), unchecked };
}

/** All that Docker, the servers and their companions tell. */
async function readServices(live: Live): Promise<ClusterView | undefined> {
  const { prefix, docker } = live;
  const objects = await answeringObjects(prefix, docker);
  const [cluster, quickly, { holders }, tlsAnswers] = await Promise.all([
    readCluster(live, { objects, askWorker: true }),
    readPoolers(docker, objects, poolersDeadlines.usual),
    readProtection(prefix, answering(docker, objects)),
    askTlsOnHosts(docker, objects),
  ]);
  if (cluster === undefined) return undefined;
  const isPassive = standbyOf(cluster) !== undefined;
  const isSlow = cluster.nodes.some(({ postgres }) => postgres.accepting && postgres.slow === true);
  const asksAgain = !isPassive && isSlow && poolerProblems({ ...cluster, poolers: quickly }).length > 0;
  const read = asksAgain ? await readPoolers(docker, objects, poolersDeadlines.slow) : quickly;
  const poolers = isPassive ? undefined : read && (await confirmUnreached(live, cluster, read));
  // the poolers and the exporter need a primary, which makes their logins
  const view = isPassive ? await withRecordsIfFollowing(docker, cluster) : { ...cluster, poolers };
  const [exporters, lostServers, details, tls] = await Promise.all([
    readExporters(docker, isPassive ? {} : objects, view),
    readLostServers(docker, objects, view),
    readDetails(live, view, { ...objects, holders }),
    readTlsView(docker, objects, view, tlsAnswers),
  ]);
  const unchecked = [...(view.unchecked ?? []), ...(details.unchecked ?? [])];
  const lost = lostServers.length > 0 && { lostServers };
  return withDockerRestarts({ ...view, ...exporters, ...lost, ...details, unchecked, tls });
}

/** A server that has just been waited for in vain is not waited for with each detail. */
function sparingBusy(sql: Sql, { nodes }: ClusterView): Sql {
  return {
    ...sql,
    async query(endpoint, ...question) {
      const node = nodes.find((one) => one.endpoint !== undefined && addressOf(one.endpoint) === addressOf(endpoint));
      const why = node && whyBusy(node);
      if (why !== undefined) throw new Error(why);
      return sql.query(endpoint, ...question);
    },
  };
}

/** All at once, so that a server gets one statement for them, and more only for its backups and logical slots. */
async function readDetails(
  { docker, sql: plain }: Live,
  view: ClusterView,
  { containers, volumes, holders }: ClusterObjects & Pick<Protection, 'holders'>,
): Promise<Partial<ClusterView>> {
  const sql = plain && joining(sparingBusy(plain, view));
  const [servers, primary] = [answeringServers(view), primaryOf(view)];
  const isPassive = standbyOf(view) !== undefined;
  const reader = isPassive ? view.nodes.find(({ postgres }) => postgres.accepting) : primary;
  // those that need a primary ask for it; only it can end what the last verification has found
  return readAll(problemsOf(view).length === 0, {
    missing: async (deadline, onUnknown) =>
      reader && readMissing(docker, reader.container, deadline, onUnknown.bind(undefined, reader.id)),
    takeover: async (...asking) => readTakeover(docker, view, ...asking),
    ...(primary && databaseReaders(docker, primary)),
    protection: async (deadline, onUnknown) => readProtectionView(view, { holders, sql, volumes, deadline }, onUnknown),
    version: async (...asking) => readVersionView(sql, view, ...asking),
    ...(sql && {
      pressures: async (...asking) => readPressures(sql, servers, ...asking),
      backups: async (deadline, onUnknown) =>
        primary?.endpoint && readBackups(sql, primary.endpoint, deadline, onUnknown.bind(undefined, primary.id)),
      isBackupIdle: async (...asking) => readIdleBackup(sql, view, ...asking),
      heartbeat: async (...asking) => readHeartbeat(sql, view, ...asking),
      firewall: async (...asking) => readFirewallView({ docker, sql }, view, ...asking),
      logicalSlots: async (...asking) => readSlots(sql, view, ...asking),
      verification: async (...asking) => (isPassive ? undefined : readVerification({ sql }, view, ...asking)),
      upgrade: async (...asking) => readUpgrade(sql, view, ...asking),
      architectureChange: async (...asking) => reader && readArchitecture({ docker, sql, reader }, view, ...asking),
      preloadProblems: async (...asking) => readPreloadProblems({ docker, sql }, view, ...asking),
      accessProblems: async (...asking) => readAccessProblems(sql, view, ...asking),
      differences: async (...asking) =>
        withoutReportSettings(view, await readSettingDifferences(sql, servers, ...asking)),
      failovers: async (...asking) => readFailovers({ docker, sql }, view, ...asking),
      pendingSettings: async (deadline, onUnknown) =>
        readPendingSettings(sql, servers, { containers, deadline }, onUnknown),
    }),
  });
}
