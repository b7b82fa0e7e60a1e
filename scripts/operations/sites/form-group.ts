/** The target's side of a promotion, once it is accepted: from a standby cluster to a Raft group (safety.md R46). */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { majority } from '../../../cluster/quorum.js';
import { peerEndpoint } from '../../../cluster/topology.js';
import { answeringObjects, type Docker } from '../../access/docker.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { askState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { refreshSecrets } from '../../access/recover-secrets.js';
import type { Donor, PromotionPlan, RecoveryEnd } from '../../access/site.js';
import { UserError } from '../../lib/errors.js';
import { positionOf } from '../../lib/lsn.js';
import type { Report } from '../../lib/report.js';
import { generateRaftKey, randomPassword } from '../../state/secrets.js';
import { awaitWrites } from '../leader/await-writes.js';
import { initialClusterOf } from '../shared/node-commands.js';
import { comparePositions } from './catch-up.js';
import { causesOf, onEach, runStep } from './node-steps.js';

type Server = HookCluster['nodes'][number];

export interface Formation {
  readonly cluster: HookCluster;
  readonly plan: PromotionPlan;
  /** Of an interrupted run. */
  readonly donor: Donor | undefined;
  readonly recordDonor: (donor: Donor, plan: PromotionPlan) => Promise<void>;
  readonly allowPartial: boolean;
}

/** Milliseconds. */
const deadlines = { writable: 120_000, cloned: 86_400_000 };

/** Returns when a server accepts writes. @throws UserError; it can be repeated */
export async function formGroup(formation: Formation, live: Live, report: Report): Promise<Donor> {
  const { cluster } = formation;
  const { docker } = live;
  const { waiting, isDonorLost } = await findProgress(formation, docker);
  const { limit = '-', time = '-' } = formation.plan;
  const step = ['promotion', 'end', limit, time, formation.allowPartial ? 'partial' : 'whole'] as const;
  const { done, failed } = await onEach(waiting, async ({ id, container }) =>
    readEnd(id, await runStep(container, step, docker)),
  );
  const ends = done.map(({ value }) => value);
  const answering = failed.filter(({ error }) => !(error instanceof UnreachableError));
  const beginsAgain = isDonorLost && canBeginAgain(ends, formation);
  const recorded = beginsAgain ? undefined : formation.donor;
  const plan = beginsAgain ? { ...formation.plan, ...newGroupSecrets() } : formation.plan;
  // a group elects its lowest voter first, so a silent server must be none
  const founderIds = recorded?.founders ?? [...done, ...answering].map(({ id }) => id);
  const founders = cluster.nodes.filter(({ id }) => founderIds.includes(id));
  const furthest = recorded ?? chooseDonor(ends, plan);
  const giver = founders.find(({ id }) => id === furthest?.id);
  if (furthest === undefined || giver === undefined || founders.length < majority(cluster.nodes.length))
    throw new UserError(
      `too few servers have finished replaying WAL${plan.limit === undefined ? '' : ` at ${plan.limit}`}: ${causesOf(failed) || 'their WAL ends before that'}`,
    );
  const donor = { ...furthest, founders: founderIds };
  const others = [...done, ...answering].filter(({ id }) => id !== donor.id && founderIds.includes(id));
  const isLevel = ({ id }: Server) => ends.some((end) => end.id === id && comparePositions(end, donor) === 0);
  for (const { container, id } of others.filter((one) => !isLevel(one)))
    report.note(
      `warning: ${container} copies all data from ${giver.container}: ` +
        (failed.find((one) => one.id === id)?.error.message ?? 'its replay has ended at another position'),
    );
  const joining = [...others, ...done.filter(({ id }) => id === donor.id)];
  if (joining.length > 0) {
    // first, because a server that has made a seed can take no other
    await formation.recordDonor(donor, plan);
    const seed = await runStep(giver.container, ['promotion', 'seed', plan.kind], docker);
    const { host, port } = peerEndpoint(giver);
    const group = [plan.raftKey, plan.formationToken, initialClusterOf(founders)];
    const wayOf = (server: Server) =>
      server.id === donor.id ? 'own' : isLevel(server) ? `seed ${seed}` : `clone ${host} ${port}`;
    const joined = await onEach(joining, async (server) => join(server.container, [...group, wayOf(server)], docker));
    if (joined.failed.length > 0) report.note(`warning: ${causesOf(joined.failed)}`);
  }
  const fix =
    `the first primary is ${founders[0]?.container ?? ''}, so that server must run; ` +
    `if it is lost for good, run ${commandName('recover')}; ${commandName('status')} tells what is missing`;
  const { containers } = await answeringObjects(live.prefix, docker);
  const endpoints = containers.flatMap(({ postgres }) => postgres ?? []);
  const deadline = others.every(isLevel) ? deadlines.writable : deadlines.cloned;
  await awaitWrites('a server', endpoints, live, { deadline, every: 100, fix });
  return donor;
}

/**
 * Whether another group may replace that of a lost donor. A server joins only one, and their keys keep them apart. Pure.
 *
 * @param waiting the servers that have joined none
 */
export function canBeginAgain(
  waiting: readonly Pick<Server, 'id'>[],
  { cluster, donor }: Pick<Formation, 'donor'> & { readonly cluster: { readonly nodes: readonly unknown[] } },
): boolean {
  const founders = donor?.founders ?? [];
  const mayHaveJoined = founders.filter((id) => !waiting.some((one) => one.id === id));
  return waiting.length >= majority(cluster.nodes.length) && mayHaveJoined.length < majority(founders.length);
}

export function newGroupSecrets(): Pick<PromotionPlan, 'raftKey' | 'formationToken'> {
  return { raftKey: generateRaftKey(), formationToken: randomPassword() };
}

/** Of an interrupted run. @returns the servers that have not joined yet */
async function findProgress({ cluster: { nodes }, donor }: Formation, docker: Docker) {
  if (donor === undefined) return { waiting: nodes, isDonorLost: false };
  const { done } = await onEach(nodes, async ({ container }) => askState(docker, container));
  return {
    waiting: nodes.filter(({ id }) =>
      done.some(({ value, ...one }) => one.id === id && value.asked && value.state.follow !== undefined),
    ),
    isDonorLost: !done.some(({ id, value }) => id === donor.id && value.asked && value.state.data === 'present'),
  };
}

function readEnd(id: number, output: string): RecoveryEnd {
  const [timeline, lsn = '', commit] = output.split(' ');
  return { id, timeline: Number(timeline), lsn, ...(commit !== undefined && { lastCommit: Number(commit) * 1000 }) };
}

/** The first of those that have come furthest; undefined if a planned promotion would lose WAL with it. Pure. */
export function chooseDonor(
  ends: readonly RecoveryEnd[],
  { kind, limit = '0/0' }: Pick<PromotionPlan, 'kind' | 'limit'>,
): RecoveryEnd | undefined {
  const [donor] = ends.toSorted((one, other) => comparePositions(other, one) || one.id - other.id);
  return donor !== undefined && (kind === 'forced' || positionOf(donor.lsn) >= positionOf(limit)) ? donor : undefined;
}

async function join(container: string, lines: readonly string[], docker: Docker): Promise<void> {
  await runStep(container, ['promotion', 'join'], docker, lines.join('\n'));
}

/** It gets no formation token, because the group has formed (R4). */
export async function joinLater(container: string, { prefix, nodes }: HookCluster, docker: Docker): Promise<void> {
  const key = (await refreshSecrets(docker, prefix))?.raft_key;
  if (key === undefined)
    throw new UserError(
      `no server of ${prefix} answered when asked for the cluster's passwords and keys; start the servers, then run this again`,
    );
  await join(container, [key, 'none', initialClusterOf(nodes), 'later'], docker);
}
