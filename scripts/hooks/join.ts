/** Join runs after all servers are created. It forms the cluster, or verifies that it has formed and runs as declared. */
import { declaredPolicy, hasRules } from '../../cluster/access.js';
import { readHookCall, readHookCatalog, type HookCluster } from '../../cluster/hook-input.js';
import { systemClock } from '../lib/clock.js';
import { main } from '../lib/command.js';
import { beginJoining, finishFirstDeploy, recordMachines } from '../state/deploy-record.js';
import { openReport, type Report } from '../lib/report.js';
import { afresh, withOneReading } from '../lib/one-reading.js';
import { readSecrets, secretsPath, writeSecrets } from '../state/secrets.js';
import { backUpState } from '../state/terraform-state.js';
import { closeServers } from '../operations/access/send.js';
import { bootstrap } from '../operations/members/bootstrap.js';
import { checkAndPrepareDeploy } from '../operations/checks/prepare-deploy.js';
import { carryMarkerOn } from '../operations/checks/marker-check.js';
import {
  expectNoRestore,
  forgetLostCluster,
  pendingRestore,
  stopAbandonedRestore,
} from '../operations/backups/pending-restore.js';
import { prepareTls } from '../operations/tls/apply.js';
import { openDocker } from '../access/docker.js';
import { openClusterSql } from '../access/open.js';
import { recoverFromServers } from '../access/recover-secrets.js';
import { reconcileHook } from '../operations/reconcile/reconcile.js';
import { beginSite } from '../operations/sites/reconcile-site.js';
import { sendSizing } from '../operations/machines/sizing.js';
import { forgetFormerState } from '../migrations/former-files.js';
import { projectDirectory } from '../lib/paths.js';

await main(async () => {
  const { cluster } = readHookCall('join', process.env);
  await backUpState(cluster.prefix);
  forgetFormerState(projectDirectory, cluster.prefix);
  // no other hook precedes a change of the backup settings alone, or the retry of a failed Join
  await checkAndPrepareDeploy(cluster);
  beginJoining(cluster.prefix);
  const report = openReport();
  await withOneReading(async () => {
    await formOrVerify(cluster, report);
    await reconcileHook('join', report);
  });
  recordMachines(cluster, { settled: true });
  return 0;
});

async function formOrVerify(cluster: HookCluster, report: Report): Promise<void> {
  const { prefix } = cluster;
  const docker = openDocker();
  const path = secretsPath(prefix);
  if (await beginSite(cluster, docker, report)) {
    if (cluster.beginEmpty !== undefined) await carryMarkerOn(cluster, docker);
    return;
  }
  const source = await afresh(async () => pendingRestore(cluster, docker));
  if (source !== undefined) forgetLostCluster(prefix);
  await prepareTls(cluster, source?.archive, { docker, report });
  await bootstrap(cluster, {
    docker,
    openSql: (password) => openClusterSql(docker, prefix, password),
    clock: systemClock,
    report,
    secrets: {
      load: () => readSecrets(path),
      save: (secrets) => {
        writeSecrets(path, secrets);
        // the group has members from now on, even if one of them never becomes healthy
        if (secrets.formed) finishFirstDeploy(prefix);
      },
      recover: async () => (await recoverFromServers(docker, prefix))?.secrets,
    },
    beforeFirstData: async (secrets) => {
      await stopAbandonedRestore(prefix, docker);
      await sendSizing(cluster, docker, report);
      if (hasRules(declaredPolicy(readHookCatalog(process.env)))) await closeServers(cluster.nodes, docker);
      if (source === undefined) {
        expectNoRestore(cluster);
        return secrets;
      }
      const { restoreFirstData } = await import('../operations/backups/restore-first-data.js');
      return afresh(async () => restoreFirstData(cluster, { source, secrets }, { docker, report }));
    },
  });
  if (source !== undefined || cluster.beginEmpty !== undefined) await carryMarkerOn(cluster, docker);
}
