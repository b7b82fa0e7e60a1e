/** The documented failover drill: a leadership transfer, then checks that the cluster is healthy again. */
import { commandName } from '../../../base/commands.mjs';
import { noCancellation, orInterruptedAt, stoppableClock } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { creatingCommand } from '../../lib/own-stack.js';
import { problemsOf, votersOf } from '../../status/health.js';
import type { Live } from '../../access/open.js';
import { transferStatement } from '../../access/preference.js';
import { notYetIn } from '../../status/outlook.js';
import { openWatch } from '../../access/read.js';
import type { SqlRow } from '../../access/sql.js';
import { leaderOf, primaryOf, streamOf, type ClusterView, type NodeView } from '../../access/view.js';
import { awaitMigrations } from '../clients/await-migrations.js';
import { awaitSlotCopies } from './await-slots.js';
import { wayToThree } from './three-servers.js';
import { withVerification } from '../../access/verification-record.js';
import { expectSql } from '../shared/expect-sql.js';

// each wait asks the former primary too, which restarts and may need a rewind
const deadlines = { call: 30_000, wait: 120_000 };
const fix = `see ${commandName('status')} and ${commandName('logs')}`;

/**
 * @param end aborted when the user interrupts the drill
 * @returns the cluster after the drill
 * @throws UserError when the cluster is unhealthy, there is no candidate, or a step fails
 */
export async function drill(live: Live, report: Report, end = noCancellation.end): Promise<ClusterView> {
  const left = `leadership may have moved; what was begun goes on by itself, ${commandName('status')} shows how`;
  return orInterruptedAt(end, runSteps({ ...live, clock: stoppableClock(live.clock, end) }, report), () => left);
}

async function runSteps(live: Live, report: Report): Promise<ClusterView> {
  const look = openWatch(live, live.clock);
  const view = async () => {
    const seen = await look();
    if (seen === undefined)
      throw new UserError(`there is no cluster ${live.prefix}; ${creatingCommand(live.prefix)} makes one`);
    return seen;
  };
  const waiting = { deadline: deadlines.wait, fix, clock: live.clock };
  const before = await report.step('1. The cluster is healthy', async () =>
    expectHealthy(await withVerification(live, await view()), live),
  );
  const { primary, candidate } = chooseCandidate(before);
  await report.step(`2. Leadership goes from ${primary.container} to ${candidate.container}`, async (progress) => {
    await awaitSlotCopies(live, before, [candidate], progress);
    await awaitMigrations(live, { primary, report: nestedReport(progress) });
    await call(live, primary, transferStatement(primary), [candidate.id]);
  });
  await report.step(
    `3. Every server says that ${candidate.container} leads, and it accepts writes`,
    async (progress) => {
      const agreed = async () => agreement(await view(), await askForLeader(live, before.nodes), candidate);
      await waitUntil(`${candidate.container} to lead`, agreed, { ...waiting, progress });
    },
  );
  await report.step('4. Automatic failover is enabled on every server', async (progress) => {
    await call(live, candidate, "select pgraft_set_config('failover_enabled', 'true')");
    const enabled = async () => {
      const paused = (await view()).nodes.filter(({ raft }) => !raft.available || !raft.failoverEnabled);
      return paused.length === 0
        ? found(true)
        : notYet(`not on ${paused.map(({ container }) => container).join(', ')}`);
    };
    await waitUntil('failover_enabled to be true', enabled, { ...waiting, progress });
  });
  return report.step(
    `5. ${primary.container} streams from ${candidate.container}: the cluster is healthy`,
    async (progress) => {
      const healthy = async () => {
        const seen = await view();
        const [problem] = problemsOf(seen);
        return problem === undefined ? found(seen) : notYetIn(seen, problem);
      };
      return waitUntil('a healthy cluster', healthy, { ...waiting, progress });
    },
  );
}

function expectHealthy(view: ClusterView, live: Live): ClusterView {
  expectSql(live);
  if (votersOf(view).length === 1) {
    throw new UserError(
      `there is one server, and no candidate to take over: a drill needs two or more (${wayToThree(view)}); nothing was changed`,
    );
  }
  const problems = problemsOf(view);
  if (problems.length === 0) return view;
  throw new UserError(
    `the cluster is not healthy, and a drill would only make it worse: ${problems.join('; ')}; nothing was changed`,
  );
}

/** The current primary, and the voter with the least lag. Pure. */
export function chooseCandidate(view: ClusterView): { primary: NodeView; candidate: NodeView } {
  const primary = primaryOf(view);
  if (primary === undefined) throw new UserError(`no server accepts writes now; see ${commandName('status')}`);
  const voters = votersOf(view);
  const lag = (node: NodeView) => streamOf(primary, node)?.flushLagBytes ?? Number.POSITIVE_INFINITY;
  const [candidate] = view.nodes
    .filter(({ id }) => id !== primary.id && voters.includes(id))
    .sort((a, b) => lag(a) - lag(b) || a.id - b.id);
  if (candidate === undefined)
    throw new UserError('no other server votes: there is no candidate to take over; nothing was changed');
  return { primary, candidate };
}

/** One server's answer to the documented leader query. */
export interface Answer {
  readonly container: string;
  readonly id: number;
  readonly leads: boolean;
  readonly leader: number;
}

async function askForLeader(live: Live, nodes: readonly NodeView[]): Promise<Answer[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const rows = await call(live, node, 'select pgraft_is_leader() as leads, pgraft_get_leader() as leader');
      return {
        container: node.container,
        id: node.id,
        leads: rows[0]?.['leads'] === true,
        leader: Number(rows[0]?.['leader']),
      };
    }),
  );
}

/** Whether all servers see `candidate` as the leader, and it accepts writes. Pure. */
export function agreement(view: ClusterView, answers: readonly Answer[], candidate: NodeView): ProbeResult<true> {
  const dissent = answers.find(({ id, leads, leader }) => leader !== candidate.id || leads !== (id === candidate.id));
  if (dissent !== undefined) {
    const { container, leads, leader } = dissent;
    return notYet(`${container} says pgraft_get_leader() = ${leader}, pgraft_is_leader() = ${leads}`);
  }
  if (leaderOf(view)?.id !== candidate.id || primaryOf(view)?.id !== candidate.id) {
    return notYet(`${candidate.container} does not accept writes yet`);
  }
  return found(true);
}

async function call({ sql }: Live, node: NodeView, text: string, values: readonly unknown[] = []): Promise<SqlRow[]> {
  if (sql === undefined || node.endpoint === undefined)
    throw new UserError(`${node.container} cannot be asked; ${fix}`);
  return sql.query(node.endpoint, text, { values, deadline: deadlines.call });
}
