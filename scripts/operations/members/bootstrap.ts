/**
 * Turns empty containers into a cluster: data on every server, one Raft group, a primary and streaming standbys.
 *
 * It can be interrupted at any point and run again, because its work is derived from the servers' states.
 */
import { withoutReportReplicas } from '../../../cluster/report-replicas.js';
import { peerEndpoint, type ClusterTopology } from '../../../cluster/topology.js';
import type { Clock } from '../../lib/clock.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { generateSecrets, type Secrets } from '../../state/secrets.js';
import { found, notYet, waitUntil, type ProbeResult, type WaitOptions } from '../../lib/wait.js';
import type { ClusterObjects, Docker } from '../../access/docker.js';
import { problemsOf } from '../../status/health.js';
import { networkProblems } from '../../status/network.js';
import { askState } from '../../access/node-state.js';
import { notYetIn } from '../../status/outlook.js';
import { openWatch } from '../../access/read.js';
import type { Live } from '../../access/open.js';
import type { Sql } from '../../access/sql.js';
import { findNode, leaderOf, type ClusterView } from '../../access/view.js';
import { addMember, membersFromLeader } from './add-member.js';
import { planBootstrap, type AnsweredNode, type BootstrapPlan } from './bootstrap-plan.js';
import { bootstrapTitles } from '../shared/step-titles.js';
import {
  openRefusalDetector,
  runNodeCommand,
  seeLogs,
  sendSecrets,
  sendSettings,
  waitForState,
} from '../shared/node-commands.js';
import type { Tools } from '../shared/tools.js';

export interface DeclaredCluster extends ClusterTopology {
  /** Settings that need no restart, as lines of postgresql.conf. */
  readonly reloadable: string;
}

export interface BootstrapTools {
  readonly docker: Docker;
  readonly openSql: (password: string) => Sql;
  readonly clock: Clock;
  readonly report: Report;
  readonly secrets: {
    load(): Secrets | undefined;
    save(secrets: Secrets): void;
    /** The secrets in force on the servers; undefined when no server has any. */
    recover(): Promise<Secrets | undefined>;
  };
  /** Called before the first data is created, and may put restored data in its place. Returns the secrets to use. */
  readonly beforeFirstData?: (secrets: Secrets) => Promise<Secrets>;
}

const seconds = 1_000;
const deadlines = {
  answer: 60 * seconds,
  state: 20 * seconds,
  firstData: 120 * seconds,
  // clone time grows with the data; a clone that cannot work fails early
  copies: 3_600 * seconds,
  group: 60 * seconds,
  healthy: 120 * seconds,
};

/**
 * Bring the declared servers to a formed, healthy cluster, or verify that they are one.
 *
 * @throws UserError naming the server, the step, the last state and what to do
 */
export async function bootstrap(cluster: DeclaredCluster, tools: BootstrapTools): Promise<void> {
  const { report, secrets: store } = tools;
  const nodes = await report.step(`all ${cluster.nodes.length} servers answer`, async (progress) =>
    Promise.all(cluster.nodes.map(async (node) => answerOf(node, tools, progress))),
  );
  const known = (await store.recover()) ?? store.load();
  const plan = planBootstrap(nodes, { formed: known?.formed ?? false, machines: cluster.machines });
  if (plan.kind === 'stop') throw new UserError(plan.reason);
  if (known === undefined && nodes.some(({ state }) => state.data === 'present'))
    throw new UserError(
      "the servers have data, but the cluster's passwords and keys were not found, and new ones are never made for existing data; " +
        "put back this cluster's secrets.json, then deploy again",
    );
  let secrets = known ?? generateSecrets();
  if (plan.kind === 'form' && plan.initialize) secrets = (await tools.beforeFirstData?.(secrets)) ?? secrets;
  // save before sending: the only copy must never be on a server that can be lost
  store.save(secrets);
  const sql = tools.openSql(secrets.superuser_password);
  try {
    const run = new Bootstrap(cluster, tools, sql, secrets);
    if (plan.kind === 'form') await run.form(plan);
    else {
      await run.provision(plan);
      // reload first: the current settings may be what blocks our health queries
      await reload(cluster, tools);
    }
    await run.awaitLeader();
    await run.addNewMembers();
    run.remember();
    await run.healthy(plan.kind === 'verify' && plan.copies ? deadlines.copies : deadlines.healthy);
  } finally {
    sql.close();
  }
}

/** Whether `view` shows the formed and healthy cluster that bootstrap() waits for. Pure. */
export function runsAsDeclared(cluster: DeclaredCluster, view: ClusterView | undefined): boolean {
  const members = view && membersFromLeader(view);
  if (view === undefined || members === undefined) return false;
  return cluster.nodes.every(({ id }) => members.includes(id)) && describe(cluster, view) === '';
}

/** All that bootstrap() does to the servers of a cluster that runsAsDeclared(). @throws as bootstrap() */
export async function reloadFormed(
  cluster: DeclaredCluster,
  live: Live,
  objects: ClusterObjects,
  report: Report,
): Promise<void> {
  await reload(cluster, { ...live, report });
  await awaitHealth(cluster, openWatch(live, live.clock, objects), { ...live, report }, deadlines.healthy);
}

/** Sends the settings that need no restart. One server goes first, so that invalid settings reach no other. */
async function reload({ reloadable, nodes }: DeclaredCluster, { docker, report }: Tools): Promise<void> {
  await report.step('settings that need no restart are the declared ones', async () => {
    const [first, ...others] = nodes.map(({ container }) => container);
    if (first !== undefined) await sendSettings(first, { docker, reloadable });
    await Promise.all(others.map(async (container) => sendSettings(container, { docker, reloadable })));
  });
}

/** Waits for primary, streams and the synchronous setting. */
async function awaitHealth(
  cluster: DeclaredCluster,
  look: () => Promise<ClusterView | undefined>,
  tools: Pick<BootstrapTools, 'docker' | 'clock' | 'report'>,
  deadline: number,
): Promise<void> {
  await tools.report.step('the leader accepts writes and every standby streams', async (progress) => {
    const isHealthy = async () => {
      const view = existing(cluster, await look());
      const problems = describe(cluster, view);
      return problems === '' ? found(view) : notYetIn(view, problems, concernedIn(cluster, view));
    };
    const options = waitOptions(firstOf(cluster).container, tools, deadline, progress);
    await waitUntil('a writable primary and streaming standbys', isHealthy, options);
  });
}

function waitOptions(
  container: string,
  { docker, clock }: Pick<BootstrapTools, 'docker' | 'clock'>,
  deadline: number,
  progress: (line: string) => void,
): WaitOptions {
  const fix = `${seeLogs(container, docker)}, then deploy again: it resumes from here`;
  return { deadline, every: 60, fix, clock, progress };
}

function existing({ prefix }: DeclaredCluster, view: ClusterView | undefined): ClusterView {
  if (view === undefined) throw new Error(`no container of cluster ${prefix} is left`);
  return view;
}

/** The server that creates the first data. */
function firstOf({ nodes }: DeclaredCluster): DeclaredCluster['nodes'][number] {
  return nodes.reduce((first, node) => (node.id < first.id ? node : first));
}

/** Declared servers and members. A removed member's container may still exist while Terraform deletes it. */
function concernedIn({ nodes }: DeclaredCluster, { members }: ClusterView): number[] {
  return [...nodes, ...members].map(({ id }) => id);
}

/** What the bootstrap still waits for; empty if there is nothing. */
function describe(cluster: DeclaredCluster, view: ClusterView): string {
  const absent = cluster.nodes
    .filter(({ id }) => findNode(view, id) === undefined)
    .map(({ container }) => `${container}: the container is missing`);
  const concerned = concernedIn(cluster, view);
  const nodes = view.nodes.filter(({ id }) => concerned.includes(id));
  // No hook can repair a link, and the cluster serves meanwhile.
  const links = networkProblems(view);
  const problems = problemsOf({ ...view, nodes }).filter((problem) => !links.includes(problem));
  return [...absent, ...problems].join('; ');
}

async function answerOf(
  { id, container, reportReplica }: DeclaredCluster['nodes'][number],
  { docker, clock }: BootstrapTools,
  progress: (line: string) => void,
): Promise<AnsweredNode> {
  const fix = `a server that cannot be asked counts as having data, so nothing was initialised; ${seeLogs(container, docker)}`;
  const state = await waitForState(container, docker, { deadline: deadlines.answer, fix, clock, progress });
  return { id, container, state, reportReplica };
}

/** The state and the steps of one bootstrap. */
class Bootstrap {
  readonly #cluster: DeclaredCluster;
  readonly #tools: BootstrapTools;
  readonly #look: () => Promise<ClusterView | undefined>;
  readonly #sql: Sql;
  #secrets: Secrets;
  /** The read in flight, shared by concurrent waits. */
  #reading: Promise<ClusterView | undefined> | undefined;

  constructor(cluster: DeclaredCluster, tools: BootstrapTools, sql: Sql, secrets: Secrets) {
    const { docker, clock } = tools;
    this.#cluster = cluster;
    this.#tools = tools;
    this.#sql = sql;
    this.#look = openWatch({ prefix: cluster.prefix, docker, sql }, clock);
    this.#secrets = secrets;
  }

  async form({ configure, initialize, clone }: Extract<BootstrapPlan, { kind: 'form' }>): Promise<void> {
    const { docker, report } = this.#tools;
    const first = firstOf(this.#cluster);
    if (configure.length > 0) {
      await report.step('secrets sent', async () => this.#configure(configure, { form: true }));
    }
    await report.step(bootstrapTitles.first(first.container), async (progress) => {
      if (initialize) await runNodeCommand(first.container, ['initialize'], { docker });
      await this.#accepting(first.id, deadlines.firstData, progress);
    });
    const others = withoutReportReplicas(this.#cluster.nodes).filter(({ id }) => id !== first.id);
    if (others.length === 0) return;
    await report.step(bootstrapTitles.others, async (progress) => {
      const { host, port } = peerEndpoint(first);
      const command = ['clone', host, String(port)] as const;
      await Promise.all(clone.map(async (id) => runNodeCommand(this.#node(id).container, command, { docker })));
      await Promise.all(others.map(async ({ id }) => this.#accepting(id, deadlines.copies, progress)));
    });
  }

  /** Servers clone by themselves once they have the secrets. The leader re-adds members that lost their volumes. */
  async provision({ configure }: Extract<BootstrapPlan, { kind: 'verify' }>): Promise<void> {
    if (configure.length === 0) return;
    const names = configure.map((id) => this.#node(id).container).join(', ');
    await this.#tools.report.step(`secrets sent to ${names}`, async () => this.#configure(configure, { form: false }));
  }

  async awaitLeader(): Promise<void> {
    await this.#tools.report.step(bootstrapTitles.leader, async (progress) => {
      const leads = async () => {
        const view = await this.#view();
        const leader = leaderOf(view);
        return leader === undefined ? notYet(describe(this.#cluster, view)) : found(leader);
      };
      await this.#wait('the Raft group to form and elect a leader', leads, deadlines.group, progress);
    });
  }

  /** Adds the declared servers that are not yet members, one at a time (S6). */
  async addNewMembers(): Promise<void> {
    const members = membersFromLeader(await this.#view());
    const newcomers = this.#cluster.nodes.filter(({ id }) => members !== undefined && !members.includes(id));
    if (newcomers.length === 0) return;
    const { docker } = this.#tools;
    const unconfigured = await Promise.all(
      newcomers.map(async ({ id, container }) => {
        const answer = await askState(docker, container, deadlines.state);
        return answer.asked && answer.state.configured === 'no' ? [id] : [];
      }),
    );
    await this.#configure(unconfigured.flat(), { form: false });
    const look = async () => this.#view();
    const sql = this.#sql;
    for (const node of newcomers) await addMember(node, { ...this.#tools, sql, look });
  }

  async healthy(deadline: number): Promise<void> {
    await awaitHealth(this.#cluster, this.#look, this.#tools, deadline);
  }

  async #configure(ids: readonly number[], { form }: { form: boolean }): Promise<void> {
    const { docker } = this.#tools;
    const payload = { docker, secrets: this.#secrets, nodes: this.#cluster.nodes, form };
    await Promise.all(ids.map(async (id) => sendSecrets(this.#node(id).container, payload)));
  }

  async #accepting(id: number, deadline: number, progress: (line: string) => void): Promise<void> {
    const { container } = this.#node(id);
    const { clock } = this.#tools;
    const refusal = openRefusalDetector(clock);
    const accepts = async (): Promise<ProbeResult<true>> => {
      const view = await this.#view();
      const node = findNode(view, id);
      if (node === undefined) return notYet('the container is missing');
      if (node.postgres.accepting) return found(true as const);
      const { entryPoint } = node;
      if (entryPoint?.asked !== true) return notYetIn(view, node.postgres.problem, [id]);
      const { phase, message } = entryPoint.state;
      const refused = refusal(entryPoint);
      if (refused !== undefined) {
        throw new UserError(`${container} refuses to start: ${refused}; ${seeLogs(container, this.#tools.docker)}`);
      }
      return notYetIn(view, message === '' ? phase : `${phase}: ${message}`, [id]);
    };
    await this.#wait(`${container} to accept connections`, accepts, deadline, progress, container);
  }

  async #wait<T>(
    what: string,
    probe: () => Promise<ProbeResult<T>>,
    deadline: number,
    progress: (line: string) => void,
    container = firstOf(this.#cluster).container,
  ): Promise<T> {
    return waitUntil(what, probe, waitOptions(container, this.#tools, deadline, progress));
  }

  async #view(): Promise<ClusterView> {
    this.#reading ??= this.#look().finally(() => (this.#reading = undefined));
    return existing(this.#cluster, await this.#reading);
  }

  /** Records that the group has formed, and its members. */
  remember(): void {
    const members = this.#cluster.nodes.map(({ id }) => id);
    const { secrets: store } = this.#tools;
    // load again: npm run rotate-key may have changed the key in the meantime
    this.#secrets = { ...(store.load() ?? this.#secrets), formed: true, members };
    store.save(this.#secrets);
  }

  #node(id: number): DeclaredCluster['nodes'][number] {
    const node = this.#cluster.nodes.find((candidate) => candidate.id === id);
    if (node === undefined) throw new Error(`node ${id} is not declared in cluster ${this.#cluster.prefix}`);
    return node;
  }
}
