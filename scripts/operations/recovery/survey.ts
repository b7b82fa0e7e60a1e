/** Collects each server's state and position for a recovery, from the entry points, which need no PostgreSQL. */
import * as z from 'zod';
import { majority } from '../../../cluster/quorum.js';
import { volumeName } from '../../../cluster/topology.js';
import { UserError } from '../../lib/errors.js';
import { answeringObjects, type Docker } from '../../access/docker.js';
import { dockerOn } from '../../access/engine.js';
import { votersOf } from '../../status/health.js';
import { unaskedLeader } from '../../status/machine-advice.js';
import { askState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { openWatch } from '../../access/read.js';
import { isReportReplica, leaderOf, type ClusterView, type NodeView } from '../../access/view.js';
import { intactVoters, isAlone, type Leader, type Position, type Survey, type Surveyed } from './recover-plan.js';
import { isUnanswered } from '../../access/docker-errors.js';
import { whyDisksMissing } from '../machines/disk-checks.js';
import { ofNode, runIn } from '../../access/image/client.js';
import { postgresCommands } from '../../access/ask-server.js';

// `psql` includes the time that docker needs to start a process in the container
const deadlines = { psql: 10_000, server: 60_000, election: 30_000, promotion: 60_000 };

const schema = z.object({
  data: z.enum(['whole', 'incomplete', 'doubtful', 'none']),
  term: z.coerce.number(),
  lsn: z.string(),
  witness_term: z.coerce.number().default(0),
  witness_lsn: z.string().default(''),
  raft_term: z.coerce.number(),
});

/** A server that has no connection left for us is serving others. */
const isFull = /too many clients|connection slots are reserved/;

/** Read-only. */
export async function survey(live: Live, first: ClusterView): Promise<Survey> {
  const silent = first.nodes.filter(({ postgres }) => !postgres.accepting).map(({ id }) => id);
  const [{ volumes }, disks] = await Promise.all([
    answeringObjects(live.prefix, live.docker),
    whyDisksMissing(live.docker, silent),
  ]);
  const servers = await Promise.all(first.nodes.map(async (node) => surveyOne(live, node, volumes)));
  const serving = await findServing(live, servers);
  const remembered = (live.secrets?.members ?? []).filter((id) => !isReportReplica(first, id));
  const votersIn = (view: ClusterView) =>
    view.members.length === 0 && remembered.length > 0 ? remembered : votersOf(view);
  const limit = timeToWait(servers, votersIn(first), serving ?? leaderIn(first));
  // after a wait, the first view is stale
  const view = limit === 0 ? first : await awaitPrimary(live, first, limit);
  const members = view.members.map(({ id }) => id);
  return {
    voters: votersIn(view),
    members,
    leader: serving ?? leaderIn(view),
    waited: limit > 0,
    servers,
    ...(disks.size > 0 && { missingDisks: [...disks.values()] }),
    ...(first.machines && { machines: first.machines, followed: unaskedLeader(view)?.container }),
  };
}

/** A server that accepts writes is the leader, even if we cannot reach its port. */
async function findServing({ docker }: Live, servers: readonly Surveyed[]): Promise<Leader | undefined> {
  const running = servers.filter(({ status }) => status === 'running').map(({ container }) => container);
  const [serving] = await writableContainers(docker, running);
  const server = servers.find(({ container }) => container === serving);
  return server && { id: server.id, writable: true };
}

/** Milliseconds to wait for an intact majority's election or the only voter's promotion; 0 if neither is due. */
function timeToWait(servers: readonly Surveyed[], voters: readonly number[], leader: Leader | undefined): number {
  if (leader !== undefined) return isAlone(voters, leader) && !leader.writable ? deadlines.promotion : 0;
  return intactVoters({ voters, servers }).length >= majority(voters.length) ? deadlines.election : 0;
}

/** The cluster as soon as its leader accepts writes, or as it is after `limit`. */
async function awaitPrimary({ clock, ...live }: Live, first: ClusterView, limit: number): Promise<ClusterView> {
  const until = clock.now() + limit;
  const look = openWatch(live, clock);
  let view = first;
  while (clock.now() < until && leaderIn(view)?.writable !== true) {
    await clock.sleep(500);
    view = (await look()) ?? view;
  }
  return view;
}

function leaderIn(view: ClusterView): Leader | undefined {
  const leader = leaderOf(view);
  return leader && { id: leader.id, writable: leader.raft.available && leader.raft.writable };
}

async function surveyOne({ docker, prefix }: Live, node: NodeView, volumes: readonly string[]): Promise<Surveyed> {
  const { id, name, container } = node;
  const { status } = node.docker;
  const volume = volumes.find((candidate) => candidate === volumeName(prefix, id));
  const surveyed = { id, name, container, status, volume };
  if (status !== 'running') return { ...surveyed, found: undefined };
  const [answer, outcome] = await Promise.all([
    askState(docker, container, deadlines.server),
    runIn(docker, container, ofNode('position'), { deadline: deadlines.server }),
  ]);
  const position = outcome.ok ? readPosition(outcome.stdout) : undefined;
  const found = answer.asked && position !== undefined ? { state: answer.state, position } : undefined;
  return { ...surveyed, found };
}

/** Parses the `key=value` lines of `pgraft-node position`; undefined when they are invalid. */
export function readPosition(text: string): Position | undefined {
  const result = schema.safeParse(Object.fromEntries(text.split('\n').map((line) => line.split('='))));
  if (!result.success) return undefined;
  const { data, term, lsn, raft_term: raftTerm, witness_term: old, witness_lsn: end } = result.data;
  return { data, term, lsn, raftTerm, lastKnown: end === '' ? undefined : { term: old, lsn: end } };
}

/**
 * The containers that report that they accept writes. The query runs inside each container, so it does not depend on
 * published ports or passwords.
 *
 * @throws UserError when Docker does not answer, or a server that may accept writes does not
 */
async function writableContainers(docker: Docker, containers: readonly string[]): Promise<string[]> {
  const asked = containers.map(async (container) => {
    const answer = await runIn(docker, container, postgresCommands.isWritable, { deadline: deadlines.psql });
    const why = answer.timedOut === true ? `it did not answer in ${deadlines.psql / 1000} s` : answer.problem;
    if (isUnanswered(answer) || isFull.test(answer.problem))
      throw new UserError(
        `whether ${container} accepts writes is not known: ${why}; run this again, after "${dockerOn(docker.engineOf(container))} restart ${container}" if it hangs`,
      );
    return answer.ok && answer.stdout.trim() === 't' ? [container] : [];
  });
  return (await Promise.all(asked)).flat();
}
