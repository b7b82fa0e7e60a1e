/** The command `follow`: gives a cluster the newest archive of its source, and restores it if that is another. */
import { randomUUID } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import { askState, type NodeState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { readProtection } from '../../access/protection.js';
import { readServerRecords } from '../../access/server-records.js';
import { siteRecord, writeSite, type Following, type Promotion, type Site } from '../../access/site.js';
import type { ClusterView } from '../../access/view.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { existedAt } from '../../state/archives.js';
import { closeRecordedArchives } from '../backups/archive-record.js';
import { followedKeysPath, keepFollowedKey, saveFollowedKeys } from '../backups/followed-keys.js';
import { declarationRecord } from '../../access/declaration-record.js';
import { reconcileAll } from '../reconcile/reconcile.js';
import { followSource } from '../sites/followers.js';
import { whyOtherSystem } from '../sites/other-system.js';
import { movedError } from '../sites/rules.js';
import { findSourceArchive, isStandby, type Standby } from '../sites/source-archive.js';

export interface FollowRequest {
  /** Restores the data although the archive is the same. */
  readonly again: boolean;
  readonly allowDangerous: boolean;
  /** @default - the last of its line */
  readonly archive?: string | undefined;
}

/** Milliseconds. */
const stateDeadline = 60_000;

/** The command would give up commits that no other cluster has. */
export class DangerousError extends UserError {}

/** Call it under the cluster's lock. @returns the status, as reconcileAll() @throws DangerousError; UserError */
export async function follow(live: Live, request: FollowRequest, report: Report): Promise<ClusterView> {
  const { prefix, docker } = live;
  const records = await readServerRecords(prefix, docker);
  const [applied, site = {}] = [records.get(declarationRecord), records.get(siteRecord)];
  if (applied === undefined || !isStandby(applied.cluster))
    throw new UserError(`cluster ${prefix} was not deployed with standbyOf; set that, deploy, then run this again`);
  const { cluster, catalog, version: storedBy } = applied;
  const { following } = site;
  const source = cluster.standbyOf.cluster;
  saveFollowedKeys(prefix, records);
  expectChangeable(cluster, site, request);
  const allow = async (why: string) => expectAllowed(cluster, { why, following }, request, live);
  const promotedAt = site.demotion?.target === source ? site.demotion.promotedAt : undefined;
  if (following === undefined && promotedAt === undefined)
    await allow('which has not taken over from it by a planned promotion');
  const present = following?.source === source ? following.archive : undefined;
  const found = await report.step(`the archive of cluster ${source} can be read`, async () =>
    findSourceArchive(cluster, { present, name: request.archive }),
  );
  const { archive, demotedFor, stored } = found;
  if (demotedFor !== undefined && (demotedFor !== prefix || following === undefined))
    throw movedError(source, demotedFor);
  if (promotedAt !== undefined && existedAt(archive.name, new Date(promotedAt)))
    await allow(`whose archive ${archive.name} is older than its promotion`);
  if (present !== undefined && !stored.includes(present.name))
    await allow(`whose store has lost archive ${present.name}`);
  await docker.objects(prefix).then(({ containers }) => {
    const down = cluster.nodes.filter(({ id }) => containers.find(({ node }) => node === id)?.status !== 'running');
    if (down.length > 0)
      throw new UserError(
        `nothing was changed: ${down.map(({ container }) => container).join(', ')} does not run; ${commandName('status')} tells how to start it`,
      );
  });
  const otherSystem = whyOtherSystem(await askStates(cluster, live), found, present?.name);
  if (otherSystem !== undefined) await allow(otherSystem);
  if (following !== undefined) await keepFollowedKey(prefix, docker, following);
  const isSameCopy = !request.again && present?.name === archive.name;
  const next = { source, archive, copy: (isSameCopy ? following?.copy : undefined) ?? randomUUID() };
  await writeSite(prefix, docker, { following: next, promotion: following && unaccepted(site.promotion) });
  await followSource(cluster, next, { catalog, replaces: true }, { docker, report });
  // its servers have given their backup settings up by now
  await closeRecordedArchives({ prefix, docker });
  return reconcileAll(applied, { report, storedBy });
}

function expectChangeable(
  { prefix, standbyOf }: Standby,
  { following, promotion }: Site,
  { again }: FollowRequest,
): void {
  if (promotion?.stage === 'accepted' && (promotion.donor !== undefined || !again))
    throw new UserError(`the promotion of cluster ${prefix} is not finished; run ${commandName('promote')}`);
  if (following !== undefined && following.source !== standbyOf.cluster && !again)
    throw new UserError(
      `cluster ${prefix} has a copy of cluster ${following.source}; ${commandName('follow', '--again')} replaces it with one of ${standbyOf.cluster}, the cluster that standbyOf names now`,
    );
}

/** @throws UserError if a server does not answer, because it may have the last copy */
async function askStates({ nodes }: Standby, { docker }: Live): Promise<NodeState[]> {
  return Promise.all(
    nodes.map(async ({ container }) => {
      const answer = await askState(docker, container, stateDeadline);
      if (answer.asked) return answer.state;
      throw new UserError(
        `nothing was changed: it is not known what data ${container} has (${answer.problem}); run this again when it answers`,
      );
    }),
  );
}

/** Without a donor no server was writable, and the source may still be demoted for it. */
function unaccepted(promotion: Promotion | undefined): Promotion | undefined {
  return promotion?.stage === 'accepted' ? { id: promotion.id, source: promotion.source, stage: 'asked' } : promotion;
}

/** @param why says of the source why it may lack commits @throws DangerousError */
async function expectAllowed(
  cluster: Standby,
  { why, following }: { readonly why: string; readonly following: Following | undefined },
  request: FollowRequest,
  live: Live,
): Promise<void> {
  const { prefix, standbyOf, protectData } = cluster;
  const danger =
    `Dangerous: this replaces all data of cluster ${prefix} with that of cluster ${standbyOf.cluster}, ${why}. ` +
    `Cluster ${prefix} ${following === undefined ? 'may still accept writes, and ' : ''}may hold commits that the copy lacks`;
  const keeping =
    following === undefined
      ? ''
      : `\nIf cluster ${following.source} has lost its data, ` +
        `${commandName('promote', '--force', '--allow-partial')} makes cluster ${prefix} accept writes, with the data that it has. ` +
        `The key of archive ${following.archive.name} is in ${followedKeysPath(prefix, following.source)}`;
  if (protectData || (await readProtection(prefix, live.docker)).held.length > 0)
    throw new DangerousError(`${danger}. protectData refuses that; first deploy with protectData: false${keeping}`);
  if (!request.allowDangerous)
    throw new DangerousError(
      `${danger}. Save those commits, then run ${commandName('follow', '--allow-dangerous')}${keeping}`,
    );
}
