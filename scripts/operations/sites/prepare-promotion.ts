/** What precedes the acceptance of a promotion. Until then the target only follows, so a failure here changes no data. */
import { randomUUID } from 'node:crypto';
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { majority } from '../../../cluster/quorum.js';
import { delaySeconds } from '../../../cluster/settings/standby.js';
import type { Docker } from '../../access/docker.js';
import type { FollowFacts } from '../../access/follow-facts.js';
import type { Live } from '../../access/open.js';
import { writeSite, type Following, type Promotion, type PromotionPlan } from '../../access/site.js';
import { systemClock } from '../../lib/clock.js';
import { isRefusal, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { momentText } from '../../status/backup-lines.js';
import { askFollower, catchUp, comparePositions, FaultyFollowerError } from './catch-up.js';
import { expectOwnStore, expectReady, warnOfLacks } from './check-takeover.js';
import type { Asker, WalPosition } from './demotion.js';
import { endBlockingReaders } from './end-readers.js';
import { sendSource } from './followers.js';
import { newGroupSecrets } from './form-group.js';
import { inheritAuthority, inheritPasswords } from './inherit-secrets.js';
import { causesOf, onEach, runStep } from './node-steps.js';
import { promoteCommand, type Forced } from './promote-command.js';
import type { AskSource } from './reach-source.js';
import { makeRestartpoints } from './restartpoints.js';
import { askStore } from '../backups/restore-data.js';

export interface Target {
  readonly cluster: HookCluster;
  readonly following: Following;
  /** Of an earlier run: `asked` or `refused`. */
  readonly promotion: Promotion | undefined;
  readonly live: Live;
  readonly docker: Docker;
  readonly report: Report;
}

type Server = HookCluster['nodes'][number];

/** Milliseconds. The source writes on while the target catches up, so that is repeated until it is quick. */
const quickCatchUp = 5_000;
const mostRounds = 5;

export function askerOf({ cluster, following }: Pick<Target, 'cluster' | 'following'>, id: string): Asker {
  return { id, target: cluster.prefix, archive: following.archive.name };
}

function accepted(
  id: string,
  { source }: Following,
  plan: Omit<PromotionPlan, 'acceptedAt' | 'raftKey' | 'formationToken'>,
): Promotion {
  return {
    id,
    source,
    stage: 'accepted',
    plan: { ...plan, acceptedAt: Date.now(), ...newGroupSecrets() },
  };
}

/** Demotes the source. @returns the promotion to record, once a majority of the target has all of the source's WAL */
export async function preparePlanned(target: Target, ask: AskSource): Promise<Promotion> {
  const { cluster, following, promotion, docker, report } = target;
  if (promotion?.stage === 'refused') await ask('lift', askerOf(target, promotion.id));
  const id = promotion?.stage === 'asked' ? promotion.id : randomUUID();
  const asker = askerOf(target, id);
  const isBegun = await report.step(`cluster ${following.source} can be demoted`, async () => ask('check', asker));
  // A demoted source must not wait for a server that has failed since, nor for an archive that only its demotion completes.
  const servers = await findServing(
    target,
    isBegun ? majority(cluster.nodes.length) : cluster.nodes.length,
    () => isBegun,
  );
  if (!isBegun) await expectOwnStore(target);
  await (isBegun ? inheritOrWarn : inheritSecrets)(target, servers);
  await endDelay(servers, target);
  const from = isBegun
    ? leastOf(servers.map(({ value: { timeline = 0, replayed = '0/0' } }) => ({ timeline, lsn: replayed })))
    : await catchUpWithSource(servers, target, ask);
  await writeSite(cluster.prefix, docker, { following, promotion: { id, source: following.source, stage: 'asked' } });
  try {
    const end = await report.step(`cluster ${following.source} is demoted`, async () => ask('demote', { asker, from }));
    await report.step(`the servers have all of its WAL, up to ${end.lsn}`, async (progress) => {
      const { done, failed } = await onEach(servers, async ({ container }) =>
        catchUp(container, { end, progress }, docker),
      );
      if (done.length < majority(cluster.nodes.length)) throw new UserError(causesOf(failed));
    });
    if (end.isOwn) return accepted(id, following, { kind: 'planned', limit: end.lsn });
  } catch (error) {
    if (!isRefusal(error)) throw error;
    throw new UserError(
      `${error.message}\nIt is possible that neither cluster accepts writes now. ${commandName('promote')} continues the promotion, ` +
        `and ${commandName('promote', '--undo')} returns to cluster ${following.source}`,
    );
  }
  throw new UserError(
    `cluster ${following.source} is demoted by an earlier promotion of cluster ${cluster.prefix}, and it is not known whether cluster ${cluster.prefix} accepted writes after that promotion. Cluster ${cluster.prefix} now has all the WAL of cluster ${following.source}. ` +
      `If the servers of the earlier promotion were lost before they accepted a write, ${commandName('promote', '--force')} loses nothing. If they did accept writes, that command promotes the cluster without those writes`,
  );
}

/** @returns what each of them has */
async function catchUpWithSource(servers: readonly Server[], target: Target, ask: AskSource): Promise<WalPosition> {
  const { following, docker, report } = target;
  return report.step(`the servers catch up with cluster ${following.source}`, async (progress) => {
    for (let round = 1; ; round += 1) {
      await ask('flush');
      const began = systemClock.now();
      const positions = await Promise.all(
        servers.map(async ({ container }) => catchUp(container, { progress }, docker)),
      );
      // not earlier, since the WAL may bring an extension; not later, since what is written meanwhile prolongs the pause
      if (round === 1) await expectReadyOrDelay(servers, target);
      await makeRestartpoints(servers, docker);
      if (round === mostRounds || systemClock.now() - began < quickCatchUp) return leastOf(positions);
    }
  });
}

/** A copy that is refused gets its delay back. */
async function expectReadyOrDelay(servers: readonly Server[], target: Target): Promise<void> {
  const { cluster, following, docker } = target;
  await expectReady(target).catch(async (error: unknown) => {
    const delay = cluster.standbyOf === undefined ? 0 : delaySeconds(cluster.standbyOf);
    if (delay > 0) await onEach(servers, async ({ container }) => sendSource(container, { following, delay }, docker));
    throw error;
  });
}

function leastOf(positions: readonly WalPosition[]): WalPosition {
  return positions.reduce((one, other) => (comparePositions(other, one) < 0 ? other : one));
}

/** @returns the promotion to record */
export async function prepareForced(target: Target, forced: Forced): Promise<Promotion> {
  const { time, allowPartial } = forced;
  const { cluster, following, promotion, docker, report } = target;
  // the replay to a time finds out whether it needs such a segment
  const isTolerated = ({ code }: FollowFacts) => allowPartial || (time !== undefined && code === 'bad-segment');
  const servers = await findServing(target, majority(cluster.nodes.length), isTolerated, forced);
  // a store that hangs would hold the promotion up for minutes
  if (servers.every(({ value }) => value.code === 'store-unread')) warnOfSecrets(target, 'the store cannot be read');
  else await inheritOrWarn(target, servers);
  if (time === undefined) {
    await endDelay(servers, target);
    await report.step('the servers replay the archive', async (progress) =>
      Promise.all(servers.map(async ({ container }) => catchUp(container, { allowPartial, progress }, docker))),
    );
  }
  await warnOfLacks(target);
  const held = await Promise.all(servers.map(async ({ container }) => hold(container, docker)));
  const furthest = held.reduce((one, other) => (comparePositions(other, one) > 0 ? other : one));
  const { container, lsn, lastCommit } = furthest;
  const id = promotion?.stage === 'asked' ? promotion.id : randomUUID();
  if (time === undefined) return accepted(id, following, { kind: 'forced', limit: lsn, lastCommit });
  try {
    const latest = Math.max(...held.map((one) => one.lastCommit.at));
    if (latest > Number(time) * 1000)
      throw new UserError(
        `this cluster has already replayed past that time: it has the commits up to ${momentText(latest)}; ` +
          `for an earlier time, run ${commandName('restore')} for cluster ${following.source}`,
      );
    const drop = await runStep(container, ['promotion', 'find-drop', time], docker);
    return accepted(id, following, { kind: 'forced', time, lastCommit, ...(drop !== '' && { limit: drop }) });
  } catch (error) {
    await onEach(servers, async (server) => runStep(server.container, ['promotion', 'resume'], docker));
    throw error;
  }
}

/** @throws UserError unless `needed` servers serve reads, and none must be restored again */
async function findServing(
  { cluster, docker }: Target,
  needed: number,
  isTolerated: (facts: FollowFacts) => boolean,
  forced?: Forced,
): Promise<(Server & { readonly value: FollowFacts })[]> {
  const { done, failed } = await onEach(cluster.nodes, async ({ container }) =>
    askFollower(container, 'survey', docker),
  );
  const faulty = failed.filter(({ error }) => error instanceof FaultyFollowerError);
  const serving = done.filter(({ value }) => value.replayed !== undefined);
  const idle = done
    .filter((one) => !serving.includes(one))
    .map(({ container }) => `${container} has not reported its replay position`);
  const refusal = (cause: string) => new UserError(`cluster ${cluster.prefix} was not promoted: ${cause}`);
  if (faulty.length > 0) throw refusal(causesOf(faulty));
  if (serving.length < needed)
    throw refusal(
      `it needs ${needed} servers: ${[...idle, causesOf(failed)].filter(Boolean).join('; ')}; see ${commandName('status')}`,
    );
  const troubled = serving.find(({ value }) => value.problem !== undefined && !isTolerated(value));
  if (troubled === undefined) return serving;
  throw refusal(
    `${troubled.container} may lack archived commits: ${troubled.value.problem ?? ''}. ` +
      `To promote this cluster without those commits, run: ${promoteCommand({ ...forced, force: true, allowPartial: true })}`,
  );
}

/** The source may have rotated them since the last `follow`. */
async function inheritSecrets(target: Target, nodes: readonly Server[]): Promise<void> {
  const { cluster, following, docker } = target;
  const stored = await askStore('list-passwords', following.archive, cluster, docker);
  await inheritPasswords(cluster.prefix, stored, target);
  await inheritAuthority({ ...cluster, nodes }, following.archive, stored, target);
}

async function inheritOrWarn(target: Target, nodes: readonly Server[]): Promise<void> {
  await inheritSecrets(target, nodes).catch((error: unknown) => {
    if (!isRefusal(error)) throw error;
    warnOfSecrets(target, error.message);
  });
}

function warnOfSecrets({ following, report }: Target, cause: string): void {
  report.note(`warning: later passwords or a later CA of cluster ${following.source} may be missing: ${cause}`);
}

/** The record and the declaration stay, so `start` brings the delay back. */
async function endDelay(servers: readonly Server[], { following, docker }: Target): Promise<void> {
  await Promise.all(servers.map(async ({ container }) => sendSource(container, { following, delay: 0 }, docker)));
}

async function hold(container: string, docker: Docker) {
  // a replay that waits for them does not pause
  await endBlockingReaders(container, docker);
  const [lsn = '', at, isExact] = (await runStep(container, ['promotion', 'hold'], docker)).split('|');
  const { timeline = 0 } = await askFollower(container, 'status', docker);
  return { container, timeline, lsn, lastCommit: { at: Number(at) * 1000, isExact: isExact === 't' } };
}
