/**
 * The last resort when no majority can come back: starts a new Raft group from one server's data.
 *
 * Every step can be repeated. Forgetting a group is idempotent, and once the chosen server leads, a rerun only adds the
 * others.
 */
import { commandName } from '../../../base/commands.mjs';
import { peerEndpoint, type ClusterTopology, type NodeSpec } from '../../../cluster/topology.js';
import { codeOf, messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { hasLostState, problemOf } from '../../status/health.js';
import { askState } from '../../access/node-state.js';
import type { Live } from '../../access/open.js';
import { notYetIn } from '../../status/outlook.js';
import { openWatch } from '../../access/read.js';
import { findNode, isReportReplica, primaryOf, type ClusterView } from '../../access/view.js';
import { runNodeCommand, sendSecrets } from '../shared/node-commands.js';
import { isIncomplete, type RecoverPlan, type Surveyed } from './recover-plan.js';

type Recovery = Extract<RecoverPlan, { kind: 'recover' }>;
type Adding = Extract<RecoverPlan, { kind: 'add' }>;

const seconds = 1_000;
const deadlines = {
  forgotten: 60 * seconds,
  serves: 120 * seconds,
  // clone time grows with the data
  copied: 3_600 * seconds,
  added: 600 * seconds,
  healthy: 120 * seconds,
};
const fix = `see ${commandName('status')} and ${commandName('logs')}, then run this command again: it resumes from here`;

/**
 * @param whenServing runs once the chosen server accepts writes, since adding the others may take hours
 * @throws UserError naming the server, the step, the last thing seen and what to do
 */
export async function recover(
  plan: Recovery | Adding,
  cluster: ClusterTopology,
  live: Live,
  report: Report,
  whenServing?: () => Promise<void>,
): Promise<ClusterView> {
  const run = new Run(cluster, live, report);
  if (plan.kind === 'recover') await run.begin(plan);
  await whenServing?.();
  for (const other of plan.others) await run.add(other, plan.chosen);
  return run.healthy([plan.chosen, ...plan.others]);
}

class Run {
  readonly #look: () => Promise<ClusterView | undefined>;

  constructor(
    private readonly cluster: ClusterTopology,
    private readonly live: Live,
    private readonly report: Report,
  ) {
    this.#look = openWatch(live, live.clock);
  }

  /** The others forget the old group first, so that it cannot regain a majority during the recovery. */
  async begin(plan: Recovery): Promise<void> {
    const { others, stuck } = plan;
    // the stuck leader goes first: its followers have a majority as long as it leads
    if (stuck !== undefined) await this.#forget([stuck]);
    const rest = others.filter((other) => other !== stuck);
    if (rest.length > 0) await this.#forget(rest);
    await this.#startNewGroup(plan);
  }

  async #forget(others: readonly Surveyed[]): Promise<void> {
    const names = others.map(({ container }) => container).join(', ');
    await this.report.step(`${names} forgot the old Raft group`, async (progress) => {
      await Promise.all(others.map(async (other) => this.#forgetOne(other, progress)));
    });
  }

  async #startNewGroup({ chosen, term }: Recovery): Promise<void> {
    await this.report.step(`${chosen.container} leads a new group and accepts writes`, async (progress) => {
      const word = isIncomplete(chosen) ? ['incomplete'] : [];
      await runNodeCommand(chosen.container, ['recover', String(term), ...word], { docker: this.live.docker });
      const serves = async () => {
        const view = await this.#view();
        return primaryOf(view)?.id === chosen.id
          ? found(true)
          : notYetIn(view, problemOf(view, chosen.id) ?? 'it reports no problem, but is not the primary yet', [
              chosen.id,
            ]);
      };
      await this.#wait(`${chosen.container} to accept writes`, serves, deadlines.serves, progress);
    });
  }

  async add(server: Surveyed, chosen: Surveyed): Promise<void> {
    const { id, container } = server;
    await this.report.step(`${container} was added`, async (progress) => {
      await this.#resendSecrets(server);
      const runs = async () => {
        const view = await this.#view();
        const node = findNode(view, id);
        if (node?.postgres.accepting === true) return found(true);
        return notYetIn(view, problemOf(view, id) ?? 'it does not answer', [id]);
      };
      await this.#wait(`${container} to have data and run`, runs, deadlines.copied, progress);
      const votes = async () => this.#addOnce(id, chosen);
      const options = { deadline: deadlines.added, every: seconds, fix, clock: this.live.clock, progress };
      await waitUntil(`${container} to be added`, votes, options);
    });
  }

  /** The leader makes a learner a voter by itself, even if the request that added it was interrupted. */
  async #addOnce(id: number, chosen: Surveyed): Promise<ProbeResult<true>> {
    const view = await this.#view();
    const member = view.members.find((candidate) => candidate.id === id);
    if (member !== undefined && (member.voter || isReportReplica(view, id))) return found(true);
    if (member !== undefined) return notYet(`it is a member, and does not vote yet`);
    const node = this.#node(id);
    const { sql } = this.live;
    const endpoint = findNode(view, chosen.id)?.endpoint;
    if (sql === undefined || endpoint === undefined) {
      throw new UserError(`${chosen.container} cannot be asked; ${fix}`);
    }
    const values = [id, peerEndpoint(node).host, node.raftPort];
    try {
      await sql.query(endpoint, 'select pgraft_add_node($1, $2, $3)', { values, deadline: deadlines.added });
    } catch (error) {
      if (!isRetryable(error)) throw new UserError(`${chosen.container}, pgraft_add_node: ${messageOf(error)}; ${fix}`);
      return notYet(messageOf(error));
    }
    return found(true);
  }

  async healthy(servers: readonly Surveyed[]): Promise<ClusterView> {
    return this.report.step('every server that was added streams', async (progress) => {
      const look = async () => {
        const view = await this.#view();
        const ids = servers.map(({ id }) => id);
        const [problem] = ids.flatMap((id) => problemOf(view, id) ?? []);
        return problem === undefined ? found(view) : notYetIn(view, problem, ids);
      };
      return this.#wait('every added server to stream', look, deadlines.healthy, progress);
    });
  }

  async #forgetOne(server: Surveyed, progress: (line: string) => void): Promise<void> {
    const { docker } = this.live;
    const { container } = server;
    await this.#resendSecrets(server);
    await runNodeCommand(container, ['forget'], { docker });
    const forgotten = async () => {
      const answer = await askState(docker, container, 5 * seconds);
      if (!answer.asked) return notYet(answer.problem);
      const { state } = answer;
      return hasLostState(state) && state.raft === 'none' ? found(true) : notYet(`${state.phase}: ${state.message}`);
    };
    await this.#wait(`${container} to forget its group`, forgotten, deadlines.forgotten, progress);
  }

  /** A server that lost its volume has no secrets. Sending them twice is harmless. */
  async #resendSecrets({ container, found: was }: Surveyed): Promise<void> {
    const { docker, secrets } = this.live;
    if (was?.state.configured !== 'no' || secrets === undefined) return;
    await sendSecrets(container, { docker, secrets, nodes: this.cluster.nodes });
  }

  async #wait<T>(
    what: string,
    probe: () => Promise<ProbeResult<T>>,
    deadline: number,
    progress: (line: string) => void,
  ) {
    return waitUntil(what, probe, { deadline, fix, clock: this.live.clock, progress });
  }

  async #view(): Promise<ClusterView> {
    const view = await this.#look();
    if (view === undefined) throw new UserError(`no container of cluster ${this.cluster.prefix} is left`);
    return view;
  }

  #node(id: number): NodeSpec {
    const node = this.cluster.nodes.find((candidate) => candidate.id === id);
    if (node === undefined) {
      const fix = this.cluster.machines ? 'give it a machine without a state in hosts' : `set nodes to ${id} or more`;
      throw new UserError(`node ${id} is not declared: ${fix}, then run this command again`);
    }
    return node;
  }
}

/** 55000, 55006 and 57P03 mean "try later" (docs/reference/sql.md). The others mean that the outcome is unknown. */
const retryableStates = /^(?:55000|55006|57P0[1-3]|40003|08...)$/;

/** Whether a retry of pgraft_add_node() may succeed. An error without an SQLSTATE is a connection error. */
export function isRetryable(error: unknown): boolean {
  const code = codeOf(error);
  // Node's EPIPE also has five characters, but no SQLSTATE of PostgreSQL begins with E
  return !/^(?!E)[0-9A-Z]{5}$/.test(code) || retryableStates.test(code);
}
