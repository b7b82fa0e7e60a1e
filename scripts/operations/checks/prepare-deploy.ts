/**
 * Applies the rules of rules.ts and acts between them, once in each run of Terraform, before any server is touched.
 *
 * Terraform cannot express this order: it destroys dependent servers before it changes a resource (decision 0002). So
 * every hook that precedes a change to a server calls this. The first caller does the work, and the others wait.
 */
import { trialHash } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { exportersOf } from '../../../cluster/topology.js';
import { changeRecord, isFirstDeployUnfinished, readLocalRecord, recordMachines } from '../../state/deploy-record.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { openReport, type Report } from '../../lib/report.js';
import { ownerOfRun } from '../../lib/rolling-update-lock.js';
import { withStepLock } from '../../lib/step-lock.js';
import { once } from '../../lib/once.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { openDocker } from '../../access/docker.js';
import { writeIdentity } from '../../access/identity.js';
import type { Observation } from '../../access/observation.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import { spreadServerRecords } from '../../access/server-records.js';
import { findTls, keepTls, tlsIn } from '../../access/server-tls.js';
import { siteIfKnown } from '../../access/site.js';
import { merged } from '../../preflight/findings.js';
import { buildCompanionImage, buildImage } from '../machines/build-image.js';
import { Widening } from '../firewall/widen-rules.js';
import { beginsEmpty } from './empty-data.js';
import { trialTitle } from '../shared/step-titles.js';
import { checkMarker } from './marker-check.js';
import { pullMarker } from './stack-state.js';
import { hasPassedInReview, observeForRules, surveyOf, type PendingDeploy, type RulePart } from './pending-deploy.js';
import { hold } from '../protection/protect.js';
import { closeArchivesToRestore, forgetLostCluster } from '../backups/pending-restore.js';
import { rules, type RuleName } from './rules.js';
import { checkSignals } from './signal-check.js';
import { repairLogins, tryStore } from './trial.js';
import { isUpgradeUnsettled } from '../upgrade/decide.js';
import { settleUpgrade } from '../upgrade/settle.js';
import { recordGivenUp } from '../machines/leftovers.js';
import { holdMachinesForRun } from '../machines/lock.js';
import { checkMachines } from '../machines/preflight.js';
import { tryPorts } from '../machines/try-ports.js';
import { isVersionRecorded, recordVersion, refuseNewerIn } from '../shared/version.js';
import { allOf, walkRules, type Rule, type RuleFindings } from './walk-rules.js';
import type { Tools } from '../shared/tools.js';
import { findUnheld } from '../../migrations/missing-holders.js';
import { repairBeforeRoll } from '../../migrations/replication-role.js';

/** A hook also observes what it has to fetch for the later hooks. */
type Deploy = PendingDeploy & Tools & { readonly seen: Observation<RulePart | 'secrets' | 'tls'> };

type Given = Pick<Deploy, 'cluster' | 'docker' | 'report' | 'marker' | 'ofMachines'>;

/** Seconds to wait for the first caller to build and try the image. */
const patience = 3_600;

/**
 * Takes the lock on the machines, settles an interrupted upgrade, builds the images, widens the firewall's rules,
 * and records this version.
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
  const checkOnce = async () => {
    const { tried } = readLocalRecord(prefix);
    if (tried?.settings === settings && tried.run?.pid === run.pid && tried.run.started === run.started) {
      if (tried.problem !== undefined) throw new UserError(tried.problem);
      return;
    }
    const marker = once(async () => pullMarker(cluster));
    // the state is read meanwhile, and its rule reports a failure
    marker().catch(() => undefined);
    const [seen, ofMachines] = await Promise.all([look(cluster, tools), checkMachines(cluster, tools.docker)]);
    // not noted in the record, which a newer version may have written
    refuseNewerIn(seen);
    const widening = new Widening(cluster, tools.docker);
    try {
      await actBetweenRules(await pendingDeploy({ cluster, ...tools, marker, ofMachines }, seen), widening);
      recordMachines(cluster);
      changeRecord(prefix, { tried: { settings, run } });
    } catch (error) {
      changeRecord(prefix, { tried: { settings, problem: messageOf(error), run } });
      for (const problem of await widening.takeBack()) tools.report.note(`warning: ${problem}`);
      throw error;
    }
  };
  await withStepLock(prefix, 'trial', checkOnce, patience);
}

async function look({ prefix, server }: HookCluster, { docker }: Tools): Promise<Deploy['seen']> {
  return observeForRules(prefix, server.image, docker, ['secrets', 'tls']);
}

/** @param observed @default - the cluster is observed again */
async function pendingDeploy(given: Given, observed?: Deploy['seen']): Promise<Deploy> {
  const seen = observed ?? (await look(given.cluster, given));
  const survey = await surveyOf({ ...given, seen });
  const trial = hasPassedInReview(given.cluster) ? async () => Promise.resolve(merged()) : survey.trial;
  return { ...given, ...survey, seen, trial, deleted: [] };
}

/** It observes the cluster again only after it has taken the lock, settled an upgrade or built the image. */
async function actBetweenRules(first: Deploy, widening: Widening): Promise<void> {
  const { cluster, docker, report } = first;
  const tools = { docker, report };
  let deploy = first;
  const waiting = [...rules];
  /** Applies the rules that have not been applied, up to `last` or else to the end. */
  const pass = async (last?: RuleName) => {
    const count = last === undefined ? waiting.length : waiting.findIndex(({ name }) => name === last) + 1;
    const found: RuleFindings[] = [];
    for (const rule of waiting.splice(0, count)) found.push(enforce(await walkRules([rule], deploy), report, rule));
    return allOf(found);
  };

  await pass('machines');
  if (await holdMachinesForRun(cluster, docker)) deploy = await pendingDeploy(deploy);
  const ofMarker = await pass('marker');
  await followMarker(ofMarker, deploy);
  const noted = new Set((await pass('signals')).remarks);
  const checkSignalsAgain = async () => {
    const { remarks = [], ...ofSignals } = await checkSignals(deploy);
    enforce({ ...ofSignals, remarks: remarks.filter((remark) => !noted.has(remark)) }, report);
    for (const remark of remarks) noted.add(remark);
  };
  await holdVolumes(deploy);
  if (isUpgradeUnsettled(deploy.seen)) {
    await settleUpgrade(cluster.prefix, deploy.seen.objects, tools);
    deploy = await pendingDeploy(deploy);
    // the rule has let only the settling pass, and a new upgrade may follow
    await checkSignalsAgain();
  }
  await pass('host');
  recordGivenUp(cluster, deploy.ends);
  if (!deploy.isBuilt) {
    await buildImage(cluster.server, tools);
    // a new machine can take part in the lock, and listen, only with the image
    await holdMachinesForRun(cluster, docker);
    deploy = { ...(await pendingDeploy(deploy)), isTrialDue: true };
    // and a volume without a server can be read only with an image
    if (ofMarker.marked?.kind === 'unknown') await followMarker(enforce(await checkMarker(deploy), report), deploy);
    // and so can a new container be tested
    await checkSignalsAgain();
  }
  if (deploy.isTrialDue) {
    await tryNewMachines(deploy, widening);
    await closeArchivesToRestore(cluster, docker);
    await pass('own backups');
    // the quickest trial comes first
    enforce(await tryStore(cluster, tools, siteIfKnown(deploy.seen).following?.archive), report);
    // build now: clients are disconnected while a pooler is replaced, and must not wait for a build too
    if (cluster.poolers !== undefined) await buildCompanionImage(cluster, 'pooler', tools);
    if (exportersOf(cluster).length > 0) await buildCompanionImage(cluster, 'exporter', tools);
    await report.step(trialTitle, async () => pass('settings'));
    await repairLogins(cluster, deploy.seen.objects, tools);
  }
  await pass('site');
  await fetchSecrets(deploy);
  const { restore } = await pass();
  await widenFirewall(deploy, widening);
  // the hooks that follow would wait for the lost cluster's leader
  if (restore?.acts === true) forgetLostCluster(cluster.prefix);
  await prepareServers(deploy);
}

async function holdVolumes({ cluster, docker, report }: Deploy): Promise<void> {
  // an unfinished first deploy has no data, and stays free to be destroyed
  const unheld = isFirstDeployUnfinished(cluster.prefix) ? undefined : await findUnheld(cluster, docker);
  if (unheld !== undefined) await hold(unheld, [], { docker, report });
}

/** Only a cluster that would begin empty is refused for a firewall that fails. Any other deploy may be urgent. */
async function widenFirewall(deploy: Deploy, widening: Widening): Promise<void> {
  const hasNewMachine = deploy.ends.some(({ isNew }) => isNew);
  const problems = await widening.widen(deploy.seen.objects, { hasNewMachine });
  if (problems.length === 0) return;
  enforce((await beginsEmpty(deploy)) ? { refusals: problems } : { warnings: problems }, deploy.report);
}

async function tryNewMachines(deploy: Deploy, widening: Widening): Promise<void> {
  const { cluster, ends, report } = deploy;
  if (!ends.some(({ isNew }) => isNew)) return;
  await widenFirewall(deploy, widening);
  await report.step("the machines reach each other's ports", async () => {
    enforce(await tryPorts(cluster, ends), report);
  });
}

/** The hooks that follow need the secrets and the certificates in this checkout, and would fail half-way. */
async function fetchSecrets({ cluster: { prefix, server }, docker, seen }: Deploy): Promise<void> {
  await refreshSecrets(docker, prefix, server.image, seen);
  const tls = tlsIn(seen);
  // the observation has waited only for a majority
  keepTls(prefix, tls.silent.length === 0 ? tls : await findTls(prefix, docker));
}

/** Call it after all rules, so that a refused deploy does not lock the former version out. */
async function prepareServers({ cluster, docker, report, seen }: Deploy): Promise<void> {
  if (!isVersionRecorded(cluster, seen)) await recordVersion(cluster, { docker, report });
  const unrepaired = await repairBeforeRoll(cluster.prefix, seen.objects.containers);
  if (unrepaired !== undefined) report.note(unrepaired);
  // the servers that leave may be the only ones with the newest copies
  if (seen.servers.some(({ id }) => !(id in cluster.definitions))) await spreadServerRecords(cluster.prefix, docker);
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
async function followMarker({ marked }: RuleFindings, deploy: Deploy): Promise<void> {
  const { prefix } = deploy.cluster;
  const marker = await deploy.marker();
  if (marker !== undefined && marked?.kind === 'unmarked') await writeIdentity(prefix, marker.id, deploy.docker);
  if (marked?.kind !== 'empty') return;
  deploy.report.note(`no server has data, and beginEmpty is new: cluster ${prefix} begins with an empty database`);
  forgetLostCluster(prefix);
}
