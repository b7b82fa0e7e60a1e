/** The command `promote`: the order of a promotion's steps, and of its undoing (safety.md R46). */
import { commandName } from '../../../base/commands.mjs';
import { withoutReportReplicas } from '../../../cluster/report-replicas.js';
import { delaySeconds } from '../../../cluster/settings/standby.js';
import { answeringObjects } from '../../access/docker.js';
import { askState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { readExistingCluster } from '../../access/read.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import { readServerRecords, updateServerRecord } from '../../access/server-records.js';
import { siteRecord, writeSite, type Following, type Promotion } from '../../access/site.js';
import type { ClusterView } from '../../access/view.js';
import { isRefusal, unlessRefusal, UserError } from '../../lib/errors.js';
import { positionOf } from '../../lib/lsn.js';
import type { Report } from '../../lib/report.js';
import { momentText } from '../../status/backup-lines.js';
import { readStatus } from '../../status/read-status.js';
import { closeRecordedArchives } from '../backups/archive-record.js';
import { awaitFirstBackup } from '../backups/first-backup.js';
import { keepFollowedKey } from '../backups/followed-keys.js';
import { configurePoolers } from '../clients/companions.js';
import { declarationRecord, type AppliedDeclaration } from '../../access/declaration-record.js';
import { reconcileAll, reconcileBeforeDeploy } from '../reconcile/reconcile.js';
import { renewCredentials } from '../recovery/settle-passwords.js';
import { fenceIfAsked, fenceSource } from '../sites/fence.js';
import { sendSource } from '../sites/followers.js';
import { formGroup, type Formation } from '../sites/form-group.js';
import { inheritPasswords } from '../sites/inherit-secrets.js';
import { causesOf, onEach } from '../sites/node-steps.js';
import { askerOf, prepareForced, preparePlanned } from '../sites/prepare-promotion.js';
import { promoteCommand, type Forced } from '../sites/promote-command.js';
import { withSource, type AskSource, type SourcePlace } from '../sites/reach-source.js';

export interface PromoteRequest extends Forced {
  readonly force: boolean;
  readonly place: SourcePlace;
}

/** Call it under the cluster's lock. @returns the status, which is healthy unless only a fence was due @throws UserError */
export async function promote(live: Live, request: PromoteRequest, report: Report): Promise<ClusterView> {
  const { prefix, docker } = live;
  const { applied, following, promotion: earlier } = await readTarget(live);
  const cluster = votersOf(applied);
  const conclude = async (begun: Promotion, ask?: AskSource) => {
    const done = following === undefined ? begun : await takeOver(begun, { applied, following, request }, live, report);
    if (done.plan?.kind === 'forced') for (const line of forcedText(prefix, done).split('\n')) report.note(line);
    return done.plan?.kind === 'planned' && done.stage === 'done'
      ? confirm(done, ask, request.place, live, report)
      : done;
  };
  const run = async () => {
    if (earlier?.plan !== undefined && earlier.isFinished !== true) {
      expectSameRequest(earlier, request);
      report.note(
        `this run finishes the promotion that was accepted at ${momentText(earlier.plan.acceptedAt)}, and demotes no cluster now`,
      );
      return conclude(earlier);
    }
    if (following === undefined) throw noStandby(prefix);
    const target = { cluster, following, promotion: earlier, live, docker, report };
    if (request.force) return conclude(await prepareForced(target, request));
    return withSource(following.source, request.place, async (ask) => conclude(await preparePlanned(target, ask), ask));
  };
  if (request.fence === true && earlier?.plan?.kind === 'forced' && earlier.isFinished === true) {
    expectSameRequest(earlier, request);
    await fenceSource(earlier.source, cluster, { live, report });
    return (await readStatus(live)) ?? readExistingCluster(live);
  }
  const promotion = await run();
  const isForced = promotion.plan?.kind === 'forced';
  const fenceProblem = isForced ? await fenceIfAsked(request, promotion.source, cluster, { live, report }) : undefined;
  const unfenced = fenceProblem && `its source as not fenced: ${fenceProblem}`;
  const view = await completeCluster(applied, live, report).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
    throw new UserError(
      `cluster ${prefix} is promoted, but ${error.message}\nFix that, then run ${commandName('start')}` +
        (unfenced === undefined ? '' : `\nAlso treat ${unfenced}`),
    );
  });
  if (isForced || promotion.stage === 'confirmed')
    // the reconciler has admitted the latecomers meanwhile
    await writeSite(prefix, docker, { promotion: { ...promotion, latecomers: [], isFinished: true } });
  if (unfenced !== undefined)
    throw new UserError(`cluster ${prefix} is promoted and accepts writes, but treat ${unfenced}`);
  return view;
}

/** Every founder of a group gets a vote, so a report replica joins afterwards, like a server that has missed the promotion. */
function votersOf({ cluster }: AppliedDeclaration): AppliedDeclaration['cluster'] {
  return { ...cluster, nodes: withoutReportReplicas(cluster.nodes) };
}

function noStandby(prefix: string): UserError {
  return new UserError(
    `cluster ${prefix} is not a standby cluster, so there is nothing to promote; with standbyOf, ${commandName('follow')} makes it one`,
  );
}

async function readTarget({ prefix, docker }: Live) {
  const records = await readServerRecords(prefix, docker);
  const [applied, site] = [records.get(declarationRecord), records.get(siteRecord)];
  if (applied === undefined || site === undefined) throw noStandby(prefix);
  return { applied, ...site };
}

function expectSameRequest({ plan }: Promotion, request: PromoteRequest): void {
  const { time } = request;
  if (time === undefined || time === plan?.time) return;
  const target = plan?.time === undefined ? 'the end of the archive' : momentText(Number(plan.time) * 1000);
  throw new UserError(
    `a promotion to ${target} has begun, and its target time cannot be changed; run ${promoteCommand({ ...request, time: plan?.time })} to finish it`,
  );
}

interface TakeOver {
  readonly applied: AppliedDeclaration;
  readonly following: Following;
  readonly request: PromoteRequest;
}

/** From its first record on, the promotion can only be finished. */
async function takeOver(begun: Promotion, parts: TakeOver, live: Live, report: Report): Promise<Promotion> {
  const { applied, following, request } = parts;
  const { prefix, docker } = live;
  const { plan } = begun;
  if (plan === undefined) throw new Error('an accepted promotion has no plan');
  const record = async (promotion: Promotion) => writeSite(prefix, docker, { following, promotion });
  const donor = await report
    .step(`cluster ${prefix} accepts writes`, async () => {
      await record(begun);
      const recordDonor: Formation['recordDonor'] = async (one, now) => record({ ...begun, plan: now, donor: one });
      const { allowPartial } = request;
      return formGroup(
        { cluster: votersOf(applied), plan, donor: begun.donor, recordDonor, allowPartial },
        live,
        report,
      );
    })
    .catch((error: unknown) => {
      if (!isRefusal(error)) throw error;
      throw new UserError(
        `${error.message}\nFix that, then run ${promoteCommand(request)} again: it resumes from here`,
      );
    });
  // their clients wait for it; the reconciler tries again
  if (applied.cluster.poolers !== undefined) await configurePoolers(applied.cluster, live, report).catch(unlessRefusal);
  // a `follow` that was interrupted has left the archive of the former history open
  await closeRecordedArchives({ prefix, docker });
  await keepFollowedKey(prefix, docker, following);
  const latecomers = applied.cluster.nodes.map(({ id }) => id).filter((id) => !donor.founders.includes(id));
  const done = { ...begun, donor, latecomers, stage: 'done' } as const;
  await writeSite(prefix, docker, { promotion: done });
  return done;
}

/** What a forced promotion has, and what it leaves. Pure. */
export function forcedText(prefix: string, { source, plan, donor }: Promotion): string {
  const { at = 0, isExact = false } =
    donor?.lastCommit === undefined ? (plan?.lastCommit ?? {}) : { at: donor.lastCommit, isExact: true };
  // a server that had come further has failed since
  const isShort = donor?.lastCommit === undefined && positionOf(donor?.lsn ?? '') < positionOf(plan?.limit ?? '0/0');
  return (
    `The last commit that cluster ${prefix} has is ${isExact && !isShort ? 'of' : 'from before'} ${new Date(at).toISOString()}, at or before LSN ${donor?.lsn ?? ''}.\n` +
    `warning: cluster ${source} may still accept writes, and may hold commits that ${prefix} lacks. Keep all clients away from cluster ${source}. ` +
    `If you make it a standby, its data is replaced, and those commits are lost. Subscriptions of ${prefix} are disabled.`
  );
}

/** Without this, the source's data counts as the only copy of its commits. */
async function confirm(done: Promotion, ask: AskSource | undefined, place: SourcePlace, live: Live, report: Report) {
  const { prefix, docker } = live;
  const tell = async (source: AskSource) =>
    source('confirm', { id: done.id, promotedAt: done.plan?.acceptedAt ?? Date.now() });
  try {
    await (ask === undefined ? withSource(done.source, place, tell) : tell(ask));
    const confirmed = { ...done, stage: 'confirmed' } as const;
    await writeSite(prefix, docker, { promotion: confirmed });
    return confirmed;
  } catch (error) {
    if (!isRefusal(error)) throw error;
    report.note(
      `warning: cluster ${done.source} stays demoted, and does not know of the promotion: ${error.message}; run ${commandName('promote')} again when it answers`,
    );
    return done;
  }
}

/** All that the declaration asks for and a standby cluster could not have: backups, roles, poolers. */
async function completeCluster(applied: AppliedDeclaration, live: Live, report: Report): Promise<ClusterView> {
  const { prefix, docker } = live;
  const { cluster, version: storedBy } = applied;
  await inheritPasswords(prefix, [], { docker, report });
  await refreshSecrets(docker, prefix);
  // clients need not wait for the reconciler, which does not get that far while a server is down
  await renewCredentials(live, applied.catalog, report);
  const { containers } = await answeringObjects(prefix, docker);
  const { done, failed } = await onEach(cluster.nodes, async ({ id, container }) => {
    if (!containers.some(({ node, status }) => node === id && status === 'running'))
      throw new UserError(`${container} does not run`);
    const answer = await askState(docker, container);
    if (!answer.asked) throw new UserError(`${container} does not answer: ${answer.problem}`);
  });
  if (failed.length > 0) {
    const nodes = cluster.nodes.filter(({ id }) => done.some((one) => one.id === id));
    await reconcileBeforeDeploy({ cluster: { ...cluster, nodes } }, { report, storedBy });
    throw new UserError(causesOf(failed));
  }
  const view = await reconcileAll(applied, { report, storedBy, isRestored: true });
  // the way back begins with it
  if (cluster.backup !== undefined && cluster.backup.schedule !== 'never') await awaitFirstBackup(live, report);
  return view;
}

/** The target durably refuses a planned promotion, and then its source accepts writes again. @returns what to print */
export async function undoPromotion(live: Live, place: SourcePlace): Promise<string> {
  const { prefix, docker } = live;
  const { applied, following } = await readTarget(live);
  const { nodes, standbyOf } = applied.cluster;
  const tooLate = new UserError(
    `cluster ${prefix} has accepted the promotion, which cannot be undone; ${commandName('promote')} finishes it`,
  );
  if (following === undefined) throw tooLate;
  // one that is silent may have the only record of an acceptance
  await docker.objects(prefix);
  for (const { container } of nodes) {
    const answer = await askState(docker, container);
    if (!answer.asked)
      throw new UserError(
        `nothing was undone: every server of cluster ${prefix} has to answer, and ${container} does not: ${answer.problem}; bring that server back, then run this again`,
      );
    if (answer.state.site === 'promoting' || answer.state.formation !== 'none') throw tooLate;
  }
  let id = '';
  await updateServerRecord(prefix, docker, siteRecord, async (site = {}) => {
    if (site.following === undefined || site.promotion?.plan !== undefined) throw tooLate;
    id = site.promotion?.id ?? '';
    return Promise.resolve({ ...site, promotion: site.promotion && { ...site.promotion, stage: 'refused' } });
  });
  const asker = askerOf({ cluster: applied.cluster, following }, id);
  const wasDemoted = await withSource(following.source, place, async (ask) => ask('lift', asker));
  await writeSite(prefix, docker, { following });
  const delay = standbyOf === undefined ? 0 : delaySeconds(standbyOf);
  await Promise.all(nodes.map(async ({ container }) => sendSource(container, { following, delay }, docker)));
  // only a server that meets the source's new timeline finds out whether it has replayed too much
  return (
    `Cluster ${following.source} accepts writes ${wasDemoted ? 'again' : 'as before'}, and ${prefix} stays its standby cluster. ` +
    `As after a failover, ${commandName('status')} tells if ${prefix} must be restored again.`
  );
}
