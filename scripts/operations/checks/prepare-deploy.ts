/**
 * Builds the image and applies the rules of refusals.ts, once in each run of Terraform, before any server is touched.
 *
 * Terraform cannot express this order: it destroys dependent servers before it changes a resource (decision 0002). So
 * every hook that precedes a change to a server calls this. The first caller does the work, and the others wait.
 */
import { readRecord, recordPath } from '../../../cluster/cluster-record.js';
import { trialHash } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { exportersOf } from '../../../cluster/topology.js';
import { changeRecord, recordMachines } from '../../state/deploy-record.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { projectDirectory } from '../../lib/paths.js';
import { openReport } from '../../lib/report.js';
import { ownerOfRun } from '../../lib/rolling-update-lock.js';
import { withStepLock } from '../../lib/step-lock.js';
import { openDocker } from '../../access/docker.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import { spreadServerRecords } from '../../access/server-records.js';
import { copyTls } from '../../access/server-tls.js';
import { serverVolumes } from '../../access/server-volumes.js';
import { isPassive, readSiteIfKnown } from '../../access/site.js';
import { pendingSource, siteRefusal } from '../sites/rules.js';
import { tryTls } from '../tls/users-certificate.js';
import { buildCompanionImage, buildImage } from '../machines/build-image.js';
import { trialTitle } from '../shared/step-titles.js';
import { expectMarkedMayGo } from './expect-machines.js';
import { merged, type Findings } from '../../preflight/findings.js';
import { expectMarkedCluster } from './marker-check.js';
import { holdUnprotected } from '../protection/protect.js';
import { closeArchivesToRestore, forgetLostCluster, pendingRestore } from '../backups/pending-restore.js';
import { checkData, checkHost, hasPassedTrial } from './refusals.js';
import { repairLogins, trySettings, tryStore, type TrialTools } from './trial.js';
import { hasNewerImage } from '../../access/data-versions.js';
import { withLive } from '../../access/open.js';
import { expectUpgradable, findVersionChange } from '../upgrade/check.js';
import { settleUpgrade } from '../upgrade/settle.js';
import { hasImage } from '../../access/engines.js';
import { recordGivenUp } from '../machines/leftovers.js';
import { holdMachinesForRun } from '../machines/lock.js';
import { checkMachines } from '../machines/preflight.js';
import { endsOf, tryPorts } from '../machines/try-ports.js';
import { recordVersion, refuseNewerCluster } from '../shared/version.js';

/** Seconds to wait for the first caller to build and try the image. */
const patience = 3_600;

/** @throws UserError when the build fails or a rule refuses the deploy; no server was touched */
export async function checkAndPrepareDeploy(
  cluster: HookCluster,
  tools: TrialTools = { docker: openDocker(), report: openReport() },
): Promise<void> {
  const { prefix } = cluster;
  const settings = trialHash(cluster);
  const run = ownerOfRun();
  await withStepLock(
    prefix,
    'trial',
    async () => {
      const { tried } = readRecord(recordPath(projectDirectory, prefix));
      if (tried?.settings === settings && tried.run?.pid === run.pid && tried.run.started === run.started) {
        if (tried.problem !== undefined) throw new UserError(tried.problem);
        return;
      }
      // not noted in the record, which a newer version may have written
      await refuseNewerCluster(prefix, tools.docker);
      try {
        await applyRules(cluster, tools);
        recordMachines(cluster);
        changeRecord(prefix, { tried: { settings, run } });
      } catch (error) {
        changeRecord(prefix, { tried: { settings, problem: messageOf(error), run } });
        throw error;
      }
    },
    patience,
  );
}

async function applyRules(cluster: HookCluster, tools: TrialTools): Promise<void> {
  const { docker, report } = tools;
  const expectNone = ({ refusals, unanswered, unchecked }: Findings) => {
    const reasons = [...refusals, ...unanswered.map((problem) => `${problem}; deploy again`)];
    if (reasons.length > 0) throw new UserError(`no server was changed: ${reasons.join('\n       ')}`);
    for (const sentence of unchecked) report.note(`not checked: ${sentence}`);
  };
  const { remarks = [], ...ofMachines } = await checkMachines(cluster, docker);
  expectNone(ofMachines);
  for (const remark of remarks) report.note(`warning: ${remark}`);
  await holdMachinesForRun(cluster, docker);
  const isIdentified = await expectMarkedCluster(cluster, tools);
  await expectMarkedMayGo(cluster, docker);
  // an unfinished first deploy has no data, and stays free to be destroyed
  const { firstDeploy } = readRecord(recordPath(projectDirectory, cluster.prefix));
  if (firstDeploy?.finished !== false) await holdUnprotected(cluster, tools);
  const objects = await docker.objects(cluster.prefix);
  await settleUpgrade(cluster.prefix, objects, tools);
  const change = await findVersionChange(cluster, objects, docker);
  expectNone(merged(change));
  expectNone(await checkHost(cluster, objects, tools));
  const ends = endsOf(cluster, objects, docker);
  recordGivenUp(cluster, ends);
  const hasNewMachines = ends.some(({ isNew }) => isNew);
  let isRestoreDue: boolean | undefined;
  if (hasNewMachines || !hasPassedTrial(cluster) || !(await hasImage(cluster.server.image, docker))) {
    await buildImage(cluster.server, tools);
    // a new machine can take part in the lock, and listen, only with the image
    await holdMachinesForRun(cluster, docker);
    // and a volume without a server can be read only with an image
    if (!isIdentified) await expectMarkedCluster(cluster, tools);
    if (hasNewMachines) {
      await report.step("the machines reach each other's ports", async () => {
        expectNone(await tryPorts(cluster, ends));
      });
    }
    isRestoreDue = await closeArchivesToRestore(cluster, docker);
    // the quickest trial comes first
    expectNone(await tryStore(cluster, tools));
    // build now: clients are disconnected while a pooler is replaced, and must not wait for a build too
    if (cluster.poolers !== undefined) await buildCompanionImage(cluster.prefix, 'pooler', tools);
    if (exportersOf(cluster).length > 0) await buildCompanionImage(cluster.prefix, 'exporter', tools);
    await report.step(trialTitle, async () => {
      expectNone(await trySettings(cluster, tools));
    });
    await repairLogins(cluster, tools);
  }
  const site = await readSiteIfKnown(cluster.prefix, docker);
  expectNone(merged({ refusals: [siteRefusal(cluster, site) ?? []].flat() }));
  // the hooks that follow need them, and would fail half-way
  await refreshSecrets(docker, cluster.prefix, cluster.server.image);
  await copyTls(cluster.prefix, docker);
  expectNone(await tryTls(cluster, tools));
  // last, and never taken from an earlier deploy: the data changes, also during a build
  const ofData = await checkData(cluster, await docker.objects(cluster.prefix), true, tools);
  expectNone(ofData);
  for (const warning of ofData.warnings) report.note(`warning: ${warning}`);
  // once the roll has begun, it may be what makes the cluster healthy; Join applies these rules again
  if (change.upgrades && !hasNewerImage(objects) && !isPassive(site))
    await withLive(cluster, async (live) => expectUpgradable(cluster, live, report)).catch((error: unknown) => {
      throw error instanceof UserError ? new UserError(`no server was changed: ${error.message}`) : error;
    });
  await pendingSource(cluster, site, docker);
  // the hooks that follow would wait for the lost cluster's leader
  if ((await pendingRestore(cluster, docker, isRestoreDue)) !== undefined) forgetLostCluster(cluster.prefix);
  // after all rules, so that a refused deploy does not lock the former version out
  await recordVersion(cluster, tools);
  // the servers that leave may be the only ones with the newest copies
  if (serverVolumes(cluster.prefix, objects).some(({ id }) => !(id in cluster.definitions)))
    await spreadServerRecords(cluster.prefix, docker);
}
