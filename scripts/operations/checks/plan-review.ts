/** Gathers the input of a plan review: Terraform's plan, the running cluster and what the hooks would refuse. Read-only. */
import { join } from 'node:path';
import { hookCluster } from '../../../cluster/container-definition.js';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { hookAddress } from '../../../cluster/hooks.js';
import { imageTag } from '../../../cluster/image-tag.js';
import { preferredIds } from '../../../cluster/preferred-primary.js';
import { claimOutputDirectory } from '../../../cluster/state-path.js';
import { doubtsOf } from '../../../cluster/settings/doubts.js';
import { usualPrefix } from '../../../cluster/settings/load.js';
import { SettingsError } from '../../../cluster/settings/checks.js';
import type { ClusterSettings } from '../../../cluster/settings/schema.js';
import { unlessRefusal, UserError } from '../../lib/errors.js';
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { otherClusters } from '../../state/terraform-state.js';
import { isInstalled, programDirectory, projectDirectory } from '../../lib/paths.js';
import { readProtection } from '../../access/protection.js';
import { knownSecrets } from '../../state/secrets.js';
import { answeringObjects, openDocker } from '../../access/docker.js';
import { waitForLeader } from '../../status/wait-for-leader.js';
import { withLive } from '../../access/open.js';
import { readCluster } from '../../access/read.js';
import { readBackups } from '../../status/backups.js';
import { withDisksOfSilent } from '../../status/disks.js';
import { readUnloggedRelations } from '../../access/unlogged-relations.js';
import { primaryOf } from '../../access/view.js';
import { changesOf, sentInState, type SentSettings } from '../../plan/changes.js';
import { clustersIn, type PlannedCluster } from '../../plan/clusters.js';
import { reviewConnections } from '../../plan/connections.js';
import { declarationOf } from '../../plan/declaration.js';
import { fromStateAlone } from '../../plan/limits.js';
import { silentMachines } from '../../plan/machines.js';
import { markerIn } from '../../plan/marker.js';
import { passiveRole } from '../../plan/standby.js';
import { sourceRetention } from '../sites/source-retention.js';
import {
  factsOf,
  withHolders,
  withReleases,
  withRestarts,
  type ReviewInput,
  type Situation,
} from '../../plan/situation.js';
import { review, type Review } from '../../plan/review.js';
import { stopsPrimary } from '../../plan/unlogged.js';
import { readPlan, type TerraformPlan } from '../../plan/terraform-plan.js';
import { costOfComparison, whyCompared } from '../../verify/comparison.js';
import { loadOf } from '../../verify/load.js';
import { withVerification } from '../../access/verification-record.js';
import { checkCatalog } from './catalog-checks.js';
import { withDeployedFirewall } from './deployed-firewall.js';
import { checkFirewallClients } from './firewall-clients.js';
import { hookVariablesAfter, Inquiry } from './inquiry.js';
import { checkPlan, findDrift, type Checked } from './plan-checks.js';
import { expectSameEngine } from './same-engine.js';
import { objectsAmong } from './stack-state.js';
import { reviewImages } from '../machines/compare-images.js';
import { hasUnformedServers } from '../members/unformed.js';
import { readSentSettings } from '../settings/sent-settings.js';
import { onlyEngines, whyUnreachable } from '../../access/engines.js';
import { reviewUnmanaged } from './unmanaged-review.js';
import { checkVersion } from './version-check.js';

/** What Terraform has planned for a standalone cluster. */
export interface StandalonePlan {
  /** The output of `terraform show -json`. */
  readonly json: string;
  /** Terraform has trusted the state, because it would ask a lost machine. @default false */
  readonly isBlind?: boolean | undefined;
  /** The state lacks containers, which a deploy adds to it. @default false */
  readonly lags?: boolean;
}

export interface PendingReview {
  /** Whether every engine answers that a deploy needs. */
  readonly hasDocker: () => Promise<boolean>;
  /** Resolves when the work that needs no plan has ended, such as the trial of the settings. It never rejects. */
  readonly anticipated: Promise<unknown>;
  readonly review: (plan: StandalonePlan) => Promise<Review>;
  /** For the Terraform that applies the plan after its review. */
  readonly hookVariables: () => Record<string, string>;
}

/** Begins to ask the servers of a standalone cluster, so that Terraform can plan meanwhile. @param given the caller's remarks */
export function beginReview(settings: ClusterSettings, given: readonly string[] = []): PendingReview {
  const remarks = [
    ...given,
    ...outputRemarks(settings.prefix),
    ...doubtsOf(settings).map((doubt) => `Warning: ${doubt}.`),
  ];
  const cluster = hookCluster(settings, imageTag(programDirectory, settings));
  const inquiry = new Inquiry(settings.prefix, cluster.server.image);
  const situating = readSituation(settings);
  // the same errors surface when the review uses these answers
  const anticipated = situating
    .then(async (situation) => hasDocker(situation) && inquiry.anticipate(cluster))
    .catch(() => undefined);
  return {
    hasDocker: async () => hasDocker(await situating),
    anticipated,
    async review(plan) {
      await anticipated;
      return reviewStandalone(settings, plan, { cluster, inquiry, situation: await situating, remarks });
    },
    hookVariables: () => hookVariablesAfter([inquiry]),
  };
}

/** What is known before the plan. */
interface Begun extends Pick<ReviewInput, 'situation' | 'remarks'> {
  readonly cluster: HookCluster;
  readonly inquiry: Inquiry;
}

async function reviewStandalone(
  settings: ClusterSettings,
  { json, isBlind = false, lags = false }: StandalonePlan,
  { cluster, inquiry, situation, remarks }: Begun,
): Promise<Review> {
  const { prefix, shrinkBelowMajority } = settings;
  const plan = readPlan(json);
  const gathered = await gather(prefix, situation, { plan, cluster, inquiry, refusesUnmanaged: !lags, deleted: [] });
  const found = { ...gathered, ...(lags && hasDocker(situation) && (await reviewUnmanaged(cluster, plan, gathered))) };
  const drift = !found.changes.any && hasDocker(situation) ? await findDrift(cluster, situation) : [];
  return reviewWithUnlogged({
    ...found,
    shrinkBelowMajority,
    others: await otherClusters(prefix),
    remarks: [...remarks, ...drift, ...found.remarks],
    unrefreshed: whyUnrefreshed(situation, isBlind),
  });
}

export interface ReviewOptions {
  /** Ask no engine and no server. @default false */
  readonly stateOnly?: boolean | undefined;
  /** Why Terraform has trusted its state. @default - it has not, or the user knows why */
  readonly unrefreshed?: string | undefined;
}

const backupsDeadline = 5_000;
const unasked: Situation = { kind: 'unknown', problem: '--state-only asks no machine', withoutDocker: true };

/**
 * Reviews each cluster in a user's own plan.
 *
 * @param json the output of `terraform show -json`
 * @returns the reviews, the secrets of their clusters that this machine knows, and as in PendingReview `hookVariables`
 */
export async function reviewsOf(
  json: string,
  options: ReviewOptions = {},
): Promise<{ reviews: Review[]; secrets: string[]; hookVariables: Record<string, string> }> {
  const clusters = clustersIn(json);
  if (clusters.length === 0)
    throw new UserError(
      'there is no PgraftCluster in this plan; make the Terraform plan in the stack that has one, and review that plan',
    );
  const having = (side: 'deployed' | 'declared', other: typeof side) =>
    clusters
      .filter(({ prefix, plan }) => {
        const changes = changesOf(prefix, plan);
        return changes[side].length > 0 && changes[other].length === 0;
      })
      .map(({ prefix }) => prefix);
  const beside = { created: having('declared', 'deployed'), removed: having('deployed', 'declared') };
  const all = { reviews: [] as Review[], secrets: [] as string[] };
  const inquiries: Inquiry[] = [];
  // one at a time, because the home and the engine are variables of this process
  for (const planned of clusters) {
    await withHookVariables(planned, async () => {
      const inquiry = new Inquiry(planned.prefix, declarationOf(planned.prefix, planned.plan)?.cluster?.server.image);
      inquiries.push(inquiry);
      all.reviews.push(await reviewOf(planned, inquiry, beside, options));
      all.secrets.push(...knownSecrets(planned.prefix));
    });
  }
  return { ...all, hookVariables: hookVariablesAfter(inquiries) };
}

async function reviewOf(
  { prefix, plan, mishap, upstream }: PlannedCluster,
  inquiry: Inquiry,
  beside: Required<Pick<ReviewInput, 'created' | 'removed'>>,
  { stateOnly = false, unrefreshed }: ReviewOptions,
): Promise<Review> {
  const declaration = declarationOf(prefix, plan);
  const { cluster, shrinkBelowMajority = false } = declaration ?? {};
  const firstUnfinished = isFirstDeployUnfinished(prefix) || (!stateOnly && (await isUnformed(prefix, plan)));
  const situation = stateOnly ? unasked : await readSituation({ prefix }, firstUnfinished);
  if (declaration?.isEngineUnknown === true && hasDocker(situation))
    await expectSameEngine(
      prefix,
      objectsAmong([...plan.resources.values()].map(({ before }) => before)),
      openDocker(),
    );
  const found = await gather(
    prefix,
    situation,
    { plan, cluster, inquiry, refusesUnmanaged: false, deleted: beside.removed },
    firstUnfinished,
  );
  const lacking = cluster && hasDocker(situation) ? await reviewUnmanaged(cluster, plan, found) : {};
  const destroys = declaration !== undefined && found.changes.declared.length === 0;
  const made = await reviewWithUnlogged({
    ...found,
    ...lacking,
    ...beside,
    shrinkBelowMajority,
    destroys,
    mishap,
    upstream,
    unrefreshed,
    stateOnly,
    others: [],
  });
  return stateOnly ? fromStateAlone(made, found.changes.edits) : made;
}

/** The question takes a session in every database, so it is asked only if the answer matters. */
async function reviewWithUnlogged(input: ReviewInput): Promise<Review> {
  const facts = factsOf(input);
  if (facts.primary === undefined || stopsPrimary(input, facts) === 'no') return review(input);
  return review({ ...input, unlogged: await readUnloggedRelations(openDocker(), facts.primary.container) });
}

/** A new runner has no record of a first deploy that has not ended. readSituation() reports an engine's silence. */
async function isUnformed(prefix: string, plan: TerraformPlan): Promise<boolean> {
  const isBegun = plan.resources.get(hookAddress('guard'))?.before !== undefined;
  if (!isBegun || markerIn(plan) !== undefined || sentInState(plan) !== undefined) return false;
  return (await hasUnformedServers(prefix, openDocker()).catch(unlessRefusal)) === true;
}

/** Runs `work` with the variables that the cluster's hooks have. An empty variable counts as unset. */
export async function withHookVariables({ prefix, plan }: PlannedCluster, work: () => Promise<void>): Promise<void> {
  // the record has the machines of a cluster that the plan no longer declares
  const variables = { PGRAFT_PREFIX: prefix, ...declarationOf(prefix, plan)?.variables };
  const usual = Object.fromEntries(Object.keys(variables).map((name) => [name, process.env[name] ?? '']));
  Object.assign(process.env, variables);
  try {
    await work();
  } finally {
    Object.assign(process.env, usual);
  }
}

async function gather(
  prefix: string,
  situation: Situation,
  checked: Omit<Checked, 'changes' | 'withDocker'>,
  firstUnfinished = isFirstDeployUnfinished(prefix),
) {
  const { plan } = checked;
  const withDocker = hasDocker(situation);
  // a deleted line no longer tells its engine, so a cluster that is absent here may be held on another one
  const held =
    withDocker && situation.kind !== 'absent' ? (await readProtection(prefix, openDocker())).held : undefined;
  const planned = withHolders(withReleases(changesOf(prefix, plan, await sentTo(situation, plan)), situation), held);
  const { restarts, ...findings } = await checkPlan({ ...checked, changes: planned, withDocker });
  const machines = withDocker && situation.kind === 'live' ? situation.view.machines : undefined;
  // a machine that has just been waited for in vain is not asked again
  const answering = machines?.filter(({ problem }) => problem === undefined).map(({ id }) => id);
  const docker = answering && onlyEngines(openDocker(), ({ machine }) => answering.includes(machine?.id ?? 0));
  const changes = await withDeployedFirewall(withRestarts(planned, restarts), { prefix, plan, docker });
  const found = {
    prefix,
    firstUnfinished,
    changes,
    situation,
    held,
    machines: checked.cluster?.machines,
    lacksBackups: checked.cluster?.machines !== undefined && checked.cluster.backup === undefined,
    preferred: checked.cluster?.preferredPrimary === undefined ? undefined : preferredIds(checked.cluster),
    standbyOf: checked.cluster?.standbyOf,
    retention: checked.cluster && sourceRetention(checked.cluster),
    ...findings,
  };
  const { catalog, unchecked } =
    passiveRole(found, factsOf(found)) === undefined
      ? await checkCatalog(found, { ...checked, withDocker })
      : { catalog: undefined, unchecked: uncheckedAccess(plan) };
  const { newer, unknown = [] } = withDocker ? await checkVersion(prefix, checked.inquiry.look, changes) : {};
  const connections = reviewConnections(plan);
  const cutOff = await checkFirewallClients(found);
  const staying = withDocker && changes.declared.length > 0 ? checked.cluster : undefined;
  const images = staying === undefined ? [] : await reviewImages(staying, openDocker());
  return {
    ...found,
    catalog,
    newer,
    warnings: [...cutOff.warnings, ...found.warnings, ...connections.warnings],
    remarks: [...found.remarks, ...connections.remarks, ...images],
    unchecked: [...found.unchecked, ...unchecked, ...unknown, ...cutOff.unchecked],
  };
}

function uncheckedAccess({ resources }: TerraformPlan): string[] {
  if ((resources.get(hookAddress('catalog'))?.action ?? 'none') === 'none') return [];
  return [
    'Whom allowFrom admits, and what the declared roles and databases change at a promotion: that takes a primary.',
  ];
}

async function sentTo(situation: Situation, plan: TerraformPlan): Promise<SentSettings | undefined> {
  if (situation.kind !== 'live' || sentInState(plan) !== undefined) return undefined;
  const server = primaryOf(situation.view) ?? situation.view.nodes.find(({ docker }) => docker.status === 'running');
  return server && readSentSettings(server.container, openDocker());
}

/** Whether every engine answers that a deploy needs. */
function hasDocker(situation: Situation): boolean {
  return situation.kind === 'unknown' ? !situation.withoutDocker : silentMachines(situation).length === 0;
}

function whyUnrefreshed(situation: Situation, isBlind: boolean): string | undefined {
  const silent = silentMachines(situation).map(({ id }) => id);
  if (silent.length > 0) return `machine ${silent.join(', ')} does not answer`;
  return isBlind ? 'OpenTofu would ask the lost machine' : undefined;
}

/** The running cluster, as far as it can be read. */
async function readSituation(
  settings: Pick<ClusterSettings, 'prefix'>,
  firstUnfinished = isFirstDeployUnfinished(settings.prefix),
): Promise<Situation> {
  const load = loadOf({});
  try {
    return await withLive(settings, async (live) => {
      const look = async () => readCluster(live);
      // after an unfinished first deploy no leader is elected until the next deploy
      const read = firstUnfinished ? await look() : await waitForLeader(look, live.clock);
      if (read === undefined) return { kind: 'absent' };
      const view = await withDisksOfSilent(read, live.docker);
      if (live.sql !== undefined) {
        const { containers } = await answeringObjects(settings.prefix, live.docker);
        const endpoint = primaryOf(view)?.endpoint;
        const [verified, backups] = await Promise.all([
          withVerification(live, view),
          endpoint && readBackups(live.sql, endpoint, backupsDeadline),
        ]);
        const reason = view.members.length > 1 ? whyCompared(containers, verified.verification) : undefined;
        const comparison = reason && { reason, cost: await costOfComparison(live, view, load) };
        return { kind: 'live', view: verified, comparison, backupFailure: backups?.failure };
      }
      // as before a first deploy: there is no server to have the secrets
      if (view.nodes.every(({ unreachable }) => unreachable === true)) return { kind: 'live', view };
      const problem = 'its secrets are neither in this directory nor given by a server';
      return { kind: 'unknown', problem, withoutDocker: !hasDocker({ kind: 'live', view }) };
    });
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    const withoutDocker = (await whyUnreachable(openDocker(), 5_000)) !== undefined;
    return { kind: 'unknown', problem: error.message, withoutDocker };
  }
}

/** Plain cdktf synthesizes the default cluster to cdktf.out, and refuses if that belongs to another cluster. */
function outputRemarks(prefix: string): string[] {
  if (isInstalled || usualPrefix(projectDirectory) !== prefix) return [];
  try {
    claimOutputDirectory(join(projectDirectory, 'cdktf.out'), projectDirectory, prefix);
    return [];
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    return error.mistakes.map((mistake) => `Plain cdktf refuses to deploy: ${mistake}.`);
  }
}
