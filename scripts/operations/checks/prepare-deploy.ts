/**
 * Applies the rules of rules.ts and acts between them, once in each run of Terraform, before any server is touched.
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
import { openReport, type Report } from '../../lib/report.js';
import { ownerOfRun } from '../../lib/rolling-update-lock.js';
import { withStepLock } from '../../lib/step-lock.js';
import { withOneReading } from '../../lib/one-reading.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { openDocker } from '../../access/docker.js';
import { writeIdentity } from '../../access/identity.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import { spreadServerRecords } from '../../access/server-records.js';
import { copyTls } from '../../access/server-tls.js';
import { serverVolumes } from '../../access/server-volumes.js';
import { buildCompanionImage, buildImage } from '../machines/build-image.js';
import { trialTitle } from '../shared/step-titles.js';
import { checkMarker } from './marker-check.js';
import { pullMarker } from './stack-state.js';
import { openPendingDeploy, type PendingDeploy } from './pending-deploy.js';
import { hold } from '../protection/protect.js';
import { closeArchivesToRestore, forgetLostCluster } from '../backups/pending-restore.js';
import { rules, type RuleName } from './rules.js';
import { repairLogins, tryStore } from './trial.js';
import { settleUpgrade } from '../upgrade/settle.js';
import { recordGivenUp } from '../machines/leftovers.js';
import { holdMachinesForRun } from '../machines/lock.js';
import { tryPorts } from '../machines/try-ports.js';
import { recordVersion, refuseNewerCluster } from '../shared/version.js';
import { allOf, walkRules, type Rule, type RuleFindings } from './walk-rules.js';
import type { Tools } from '../shared/tools.js';
import { findUnheld } from '../../migrations/missing-holders.js';
import { repairBeforeRoll } from '../../migrations/replication-role.js';

/** Seconds to wait for the first caller to build and try the image. */
const patience = 3_600;

/**
 * Takes the lock on the machines, settles an interrupted upgrade, builds the images, and records this version.
 *
 * @throws UserError when the build fails or a rule refuses the deploy; no server was touched
 */
export async function checkAndPrepareDeploy(
  cluster: HookCluster,
  tools: Tools = { docker: openDocker(), report: openReport() },
): Promise<void> {
  const { prefix } = cluster;
  const settings = trialHash(cluster);
  const run = ownerOfRun();
  await withStepLock(
    prefix,
    'trial',
    async () =>
      withOneReading(async () => {
        const { tried } = readRecord(recordPath(projectDirectory, prefix));
        if (tried?.settings === settings && tried.run?.pid === run.pid && tried.run.started === run.started) {
          if (tried.problem !== undefined) throw new UserError(tried.problem);
          return;
        }
        // not noted in the record, which a newer version may have written
        await refuseNewerCluster(prefix, tools.docker);
        try {
          await actBetweenRules(cluster, tools);
          recordMachines(cluster);
          changeRecord(prefix, { tried: { settings, run } });
        } catch (error) {
          changeRecord(prefix, { tried: { settings, problem: messageOf(error), run } });
          throw error;
        }
      }),
    patience,
  );
}

async function actBetweenRules(cluster: HookCluster, tools: Tools): Promise<void> {
  const { docker, report } = tools;
  const { prefix } = cluster;
  let deploy = openPendingDeploy({ cluster, ...tools, deleted: [], marker: async () => pullMarker(cluster) });
  const waiting = [...rules];
  /** Applies the rules that have not been applied, up to `last` or else to the end. */
  const pass = async (last?: RuleName) => {
    const count = last === undefined ? waiting.length : waiting.findIndex(({ name }) => name === last) + 1;
    const found: RuleFindings[] = [];
    for (const rule of waiting.splice(0, count)) found.push(enforce(await walkRules([rule], deploy), report, rule));
    return allOf(found);
  };

  await pass('machines');
  await holdMachinesForRun(cluster, docker);
  const ofMarker = await pass('marker');
  await followMarker(ofMarker, deploy, report);
  await pass('leaving');
  // an unfinished first deploy has no data, and stays free to be destroyed
  const { firstDeploy } = readRecord(recordPath(projectDirectory, prefix));
  const unheld = firstDeploy?.finished === false ? undefined : await findUnheld(cluster, docker);
  if (unheld !== undefined) await hold(unheld, [], tools);
  const objects = await deploy.objects();
  await settleUpgrade(prefix, objects, tools);
  await pass('host');
  const ends = await deploy.ends();
  recordGivenUp(cluster, ends);
  if (await deploy.isTrialDue()) {
    await buildImage(cluster.server, tools);
    deploy = { ...deploy, isBuilt: async () => Promise.resolve(true) };
    // a new machine can take part in the lock, and listen, only with the image
    await holdMachinesForRun(cluster, docker);
    // and a volume without a server can be read only with an image
    if (ofMarker.marked?.kind === 'unknown')
      await followMarker(enforce(await checkMarker(deploy), report), deploy, report);
    if (ends.some(({ isNew }) => isNew))
      await report.step("the machines reach each other's ports", async () => {
        enforce(await tryPorts(cluster, ends), report);
      });
    const isRestoreDue = await closeArchivesToRestore(cluster, docker);
    deploy = { ...deploy, isRestoreDue: async () => Promise.resolve(isRestoreDue) };
    await pass('own backups');
    // the quickest trial comes first
    enforce(await tryStore(cluster, tools, (await deploy.site()).following?.archive), report);
    // build now: clients are disconnected while a pooler is replaced, and must not wait for a build too
    if (cluster.poolers !== undefined) await buildCompanionImage(cluster, 'pooler', tools);
    if (exportersOf(cluster).length > 0) await buildCompanionImage(cluster, 'exporter', tools);
    await report.step(trialTitle, async () => pass('settings'));
    await repairLogins(cluster, tools);
  }
  await pass('site');
  // the hooks that follow need them, and would fail half-way
  await refreshSecrets(docker, prefix, cluster.server.image);
  await copyTls(prefix, docker);
  const { restore } = await pass();
  // the hooks that follow would wait for the lost cluster's leader
  if (restore?.acts === true) forgetLostCluster(prefix);
  // after all rules, so that a refused deploy does not lock the former version out
  await recordVersion(cluster, tools);
  const unrepaired = await repairBeforeRoll(prefix, objects.containers);
  if (unrepaired !== undefined) report.note(unrepaired);
  // the servers that leave may be the only ones with the newest copies
  if (serverVolumes(prefix, objects).some(({ id }) => !(id in cluster.definitions)))
    await spreadServerRecords(prefix, docker);
}

/** Stops the deploy at a refusal, and at a check without an answer. Notes the rest. */
function enforce(found: RuleFindings, report: Report, { isBare = false }: Pick<Rule, 'isBare'> = {}): RuleFindings {
  const { refusals, unanswered, unchecked, warnings, remarks } = allOf([found]);
  const reasons = [...refusals, ...unanswered.map((problem) => `${problem}; deploy again`)];
  if (reasons.length > 0)
    throw new UserError(`${isBare ? '' : 'no server was changed: '}${reasons.map(terminalLine).join('\n       ')}`);
  for (const sentence of unchecked) report.note(`not checked: ${sentence}`);
  for (const sentence of [...warnings, ...remarks]) report.note(`warning: ${sentence}`);
  return found;
}

/** Gives the marker's id to servers that lack it, or forgets the cluster that an empty one replaces. */
async function followMarker({ marked }: RuleFindings, deploy: PendingDeploy, report: Report): Promise<void> {
  const { prefix } = deploy.cluster;
  const marker = await deploy.marker();
  if (marker !== undefined && marked?.kind === 'unmarked') await writeIdentity(prefix, marker.id, deploy.docker);
  if (marked?.kind !== 'empty') return;
  report.note(`no server has data, and beginEmpty is new: cluster ${prefix} begins with an empty database`);
  forgetLostCluster(prefix);
}
