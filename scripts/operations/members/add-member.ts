/** Adds a member: the server clones the data, joins as a learner, catches up, and votes (safety.md S6, R13). */
import { peerEndpoint, type NodeSpec } from '../../../cluster/topology.js';
import type { Clock } from '../../lib/clock.js';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { problemOf } from '../../status/health.js';
import { notYetIn } from '../../status/outlook.js';
import type { Engines } from '../../access/engines.js';
import type { Sql } from '../../access/sql.js';
import { findNode, leaderOf, primaryOf, streamOf, type ClusterView, type NodeView } from '../../access/view.js';
import { seeLogs } from '../shared/node-commands.js';

export interface AddMemberTools {
  readonly docker: Engines;
  readonly sql: Sql;
  readonly clock: Clock;
  readonly report: Report;
  readonly look: () => Promise<ClusterView>;
}

// clone and catch-up times grow with the data
const deadlines = { member: 3_600_000, call: 60_000, refused: 60_000, failing: 60_000 };

/** The member ids as the leader reports them; undefined without a leader. */
export function membersFromLeader(view: ClusterView): number[] | undefined {
  return leaderOf(view) === undefined || view.members.length === 0 ? undefined : view.members.map(({ id }) => id);
}

/**
 * Makes `node` a streaming voter, or a report replica.
 *
 * @throws UserError naming the server and the cause; the cluster keeps running, and the next deploy resumes here
 */
export async function addMember(node: NodeSpec, { docker, sql, clock, report, look }: AddMemberTools): Promise<void> {
  const { id, container, raftPort } = node;
  const { host } = peerEndpoint(node);
  const fix = `the cluster keeps running without it; ${seeLogs(container, docker)}, then deploy again: it resumes from here`;
  let refusedSince: number | undefined;
  let waitingSince: number | undefined;
  const options = { deadline: deadlines.member, every: 150, fix, clock };
  await report.step(`${container} has a copy of the data`, async (progress) => {
    const has = async () => copied(await look());
    return waitUntil(`${container} to have a copy of the data`, has, { ...options, progress });
  });
  await report.step(
    `${container} is a member that ${node.reportReplica ? 'streams' : 'votes and streams'}`,
    async (progress) =>
      waitUntil(`${container} to be a member`, async () => joined(await look()), { ...options, progress }),
  );

  /** The leader makes a learner a voter without a second request. */
  async function joined(view: ClusterView): Promise<ProbeResult<true>> {
    const primary = primaryOf(view);
    if (primary?.endpoint === undefined) return notYet('no server accepts writes');
    const member = view.members.find((one) => one.id === id);
    if (member === undefined) return ask(primary.endpoint);
    if (!member.voter && node.reportReplica !== true) return notYetIn(view, catchingUp(view, primary, id), [id]);
    const problem = problemOf(view, id);
    return problem === undefined ? found(true) : notYetIn(view, problem, [id]);
  }

  async function ask(endpoint: NonNullable<NodeView['endpoint']>): Promise<ProbeResult<never>> {
    const values = [id, host, raftPort];
    try {
      await sql.query(endpoint, 'select pgraft_add_node($1, $2, $3)', { values, deadline: deadlines.call });
      refusedSince = undefined;
      return notYet('it was added, and is not seen yet');
    } catch (error) {
      refusedSince ??= clock.now();
      const problem = `pgraft_add_node(${id}, '${host}', ${raftPort}): ${messageOf(error)}`;
      if (clock.now() - refusedSince < deadlines.refused) return notYet(problem);
      throw new UserError(`${container} could not be added for ${deadlines.refused / 1000} s: ${problem}; ${fix}`);
    }
  }

  function copied(view: ClusterView): ProbeResult<true> {
    const newcomer = findNode(view, id);
    if (newcomer === undefined) return notYet('the container is missing');
    if (newcomer.postgres.accepting) return found(true as const);
    const { entryPoint, docker } = newcomer;
    if (docker.status !== 'running') return notYetIn(view, `the container is ${docker.status}`, [id]);
    if (entryPoint?.asked !== true) return notYetIn(view, newcomer.postgres.problem, [id]);
    const { phase, message } = entryPoint.state;
    if (phase === 'refused') throw new UserError(`${container} refuses to start: ${message}; ${fix}`);
    if (phase === 'waiting') {
      // the server also waits before each attempt, so fail only after it has had time for several
      waitingSince ??= clock.now();
      if (clock.now() - waitingSince >= deadlines.failing) {
        throw new UserError(`${container} gets no copy of the data: ${message}; ${fix}`);
      }
    }
    return notYetIn(view, message === '' ? phase : `${phase}: ${message}`, [id]);
  }
}

function catchingUp(view: ClusterView, primary: NodeView, id: number): string {
  const node = findNode(view, id);
  const lag = node === undefined ? undefined : streamOf(primary, node)?.flushLagBytes;
  return lag === undefined ? 'a learner: it does not stream yet' : `a learner: it lacks ${lag} bytes of WAL`;
}
