/** The first work of Join. It forms the cluster, or verifies that it has formed and has the declared settings. */
import { declaredPolicy, hasRules } from '../../../cluster/access.js';
import { openClusterSql } from '../../access/open.js';
import { recoverFromServers } from '../../access/recover-secrets.js';
import { systemClock } from '../../lib/clock.js';
import { finishFirstDeploy, isFirstDeployUnfinished, readLocalRecord } from '../../state/deploy-record.js';
import { readSecrets, secretsPath, writeSecrets } from '../../state/secrets.js';
import { closeServers } from '../access/send.js';
import {
  expectNoRestore,
  forgetLostCluster,
  pendingRestore,
  stopAbandonedRestore,
} from '../backups/pending-restore.js';
import { carryMarkerOn } from '../checks/marker-check.js';
import { sendSizing } from '../machines/sizing.js';
import { bootstrap, reloadFormed, runsAsDeclared } from '../members/bootstrap.js';
import { lackingSettings } from '../shared/node-commands.js';
import type { Run, Work } from '../shared/step.js';
import { beginSite } from '../sites/reconcile-site.js';
import { prepareTls } from '../tls/apply.js';

export const form: Work = {
  reads: ['view', 'settings', 'settingsCheck'],
  isDue: (run) => !hasFormed(run) || lackingSettings(run.cluster, run.seen).length > 0,
  async apply(run) {
    if (hasFormed(run)) {
      // the login follows the reload, and so shows that the new settings allow one
      await run.withNewLive(async (live) => reloadFormed(run.cluster, live, run.seen.objects, run.report));
      return ['settings', 'settingsCheck', 'view'];
    }
    await formOrVerify(run);
    return 'all';
  },
};

/** Whether the cluster is healthy with all declared servers, and this checkout has nothing left to note of that. */
function hasFormed({ cluster, seen }: Run): boolean {
  const { prefix, nodes, standbyOf, beginEmpty } = cluster;
  const secrets = readSecrets(secretsPath(prefix));
  const isNoted =
    secrets?.formed === true &&
    secrets.members.join() === nodes.map(({ id }) => id).join() &&
    !isFirstDeployUnfinished(prefix) &&
    readLocalRecord(prefix).restore === undefined;
  return isNoted && standbyOf === undefined && beginEmpty === undefined && runsAsDeclared(cluster, seen.view);
}

async function formOrVerify({ cluster, catalog, docker, report }: Run): Promise<void> {
  const { prefix } = cluster;
  const path = secretsPath(prefix);
  if (await beginSite(cluster, docker, report)) {
    if (cluster.beginEmpty !== undefined) await carryMarkerOn(cluster, docker);
    return;
  }
  const source = await pendingRestore(cluster, docker);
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
      if (hasRules(declaredPolicy(catalog))) await closeServers(cluster.nodes, docker);
      if (source === undefined) {
        expectNoRestore(cluster);
        return secrets;
      }
      const { restoreFirstData } = await import('../backups/restore-first-data.js');
      return restoreFirstData(cluster, { source, secrets }, { docker, report });
    },
  });
  if (source !== undefined || cluster.beginEmpty !== undefined) await carryMarkerOn(cluster, docker);
}
