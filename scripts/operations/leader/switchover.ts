/** A planned change of the primary: leadership goes to another server, and the old one comes back as its standby. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../../base/commands.mjs';
import { codeOf, InterruptedError, messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { isAborted, noCancellation, orInterruptedAt, stoppableClock, unlessAborted } from '../../lib/cancellation.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { answeringObjects, type ClusterObjects } from '../../access/docker.js';
import { problemOf } from '../../status/health.js';
import type { Live } from '../../access/open.js';
import { shortDeadline } from '../../access/patience.js';
import { transferStatement } from '../../access/preference.js';
import { notYetIn } from '../../status/outlook.js';
import { pickNode, primaryOf, whyBusy, type ClusterView, type NodeView } from '../../access/view.js';
import { openWatch, readExistingCluster } from '../../access/read.js';
import { readSynchronousNames } from '../../status/synchronous-set.js';
import { withClientsHeld, type HoldOptions } from '../clients/hold-clients.js';
import { awaitSlotCopies } from './await-slots.js';
import { planSwitchover, type PlanOptions, type SwitchoverPlan } from './switchover-plan.js';
import { expectSql } from '../shared/expect-sql.js';

// a copy takes as long as the data is large
const deadlines = {
  call: 30_000,
  checkpoint: 120_000,
  // it may wait for the old primary's restart, and each step of an election for a slow disk
  writable: 120_000,
  streaming: 120_000,
  copied: 3_600_000,
};
const fix = `see ${commandName('status')} and ${commandName('logs')}`;
const attempts = 3;
/** Milliseconds between polls for the new primary: each takes CPU time from the promotion. */
const pollInterval = 50;

export interface SwitchoverOptions extends Forcing, PlanOptions {
  /** Name, container or id of the server that is to lead. @default - the best standby */
  readonly to?: string | undefined;
  /** The operator has asked for it, so leadership does not return to a preferred primary. @default false */
  readonly isManual?: boolean;
  readonly report: Report;
  /** Aborted with an InterruptedError when the user cancels. @default - never */
  readonly end?: AbortSignal;
}

type Forcing = Pick<HoldOptions, 'force' | 'forcedCommand'>;

export interface Switched {
  readonly from: NodeView;
  readonly to: NodeView;
  /** Milliseconds from the call until it was answered, the new primary accepted writes, and the old one streamed from it. */
  readonly answered: number;
  readonly writable: number;
  readonly streaming: number;
  /** The old primary's data had to be cloned again. */
  readonly copied: boolean;
}

/**
 * What npm run switchover does.
 *
 * @throws UserError when no server can take over (nothing was changed), or not in time; InterruptedError with the state
 */
export async function switchover(
  live: Live,
  { to, report, end = noCancellation.end, withBareMajority = false, isManual = false, ...forcing }: SwitchoverOptions,
): Promise<Switched> {
  const run = new Run(live, report, end, isManual);
  const title = `1. ${to ?? 'A standby'} can take over`;
  const plan = await report
    .step(title, async (progress) => run.plan(to, { withBareMajority }, progress))
    .catch(notBegun);
  return orInterruptedAt(end, run.perform(plan, forcing), async () => describeState(live, plan));

  async function notBegun(error: unknown): Promise<never> {
    if (await isAborted(end))
      throw new InterruptedError((end.reason as InterruptedError).signal, 'interrupted: nothing was changed');
    throw error;
  }
}

class Run {
  readonly #stoppable: Live;

  constructor(
    private readonly live: Live,
    private readonly report: Report,
    private readonly end: AbortSignal,
    private readonly isManual: boolean,
  ) {
    this.#stoppable = { ...live, clock: stoppableClock(live.clock, end) };
  }

  async plan(
    given: string | undefined,
    options: PlanOptions,
    progress: (line: string) => void,
  ): Promise<SwitchoverPlan> {
    const view = await readExistingCluster(this.live, { askWorker: true });
    expectSql(this.live);
    const to = given === undefined ? undefined : pickNode(view.nodes, given);
    // during another switchover only one standby streams, which is no fault to report
    const others = await this.#concurrentChanges(view);
    if (others.length === 0) return this.#keepingSlots(view, planSwitchover(view, to, options), progress);
    throw new UserError(
      `another change of the cluster is under way, ${others.join('; ')}; nothing was changed; run this again when that has ended`,
    );
  }

  /** The leader chooses a candidate without regard to the slots, so one is named unless all have them. */
  async #keepingSlots(
    view: ClusterView,
    plan: SwitchoverPlan,
    progress: (line: string) => void,
  ): Promise<SwitchoverPlan> {
    const ready = await awaitSlotCopies(this.#stoppable, view, plan.candidates, progress);
    if (ready === undefined) return plan;
    return ready.length === plan.others.length ? plan : { ...plan, to: ready[0] };
  }

  /** Retries: where the old primary must be back before the promotion, it may be elected and promoted again. */
  async perform(plan: SwitchoverPlan, forcing: Forcing): Promise<Switched> {
    const { from } = plan;
    const { report, live } = this;
    const { forcedCommand = commandName('switchover', '--force') } = forcing;
    this.end.throwIfAborted();
    if (plan.needsOldPrimary) await this.#checkpoint(from);
    // Read beforehand: a docker command after the promotion would take the CPU from the clients that reconnect.
    const objects = await answeringObjects(live.prefix, live.docker);
    let begun: number | undefined;
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      // read before the clients wait
      const former = (await this.#promotion(from)) ?? Infinity;
      const switched = await withClientsHeld(
        this.#stoppable,
        { primary: from, objects, report, ...forcing, forcedCommand },
        async () => this.#transfer(plan, objects, { former, begun: (begun ??= live.clock.now()) }),
      );
      if (switched !== undefined) return switched;
      report.note(`${from.container} was elected again: leadership came back to it`);
    }
    throw new UserError(
      `the switchover has failed: leadership came back to ${from.container} ${attempts} times, and that server goes on as the primary; ${fix}`,
    );
  }

  /** The old primary confirms commits only after it has replayed its WAL since the last checkpoint. */
  async #checkpoint({ container, endpoint }: NodeView): Promise<void> {
    const { sql } = this.live;
    if (sql === undefined || endpoint === undefined) return;
    this.report.note(`the other voters are too few for a majority: writes will wait until ${container} has restarted`);
    try {
      await unlessAborted(this.end, sql.query(endpoint, 'checkpoint', { deadline: deadlines.checkpoint }));
    } catch (error) {
      if (error instanceof InterruptedError) throw error;
      throw new UserError(
        `the checkpoint on ${container}, which precedes the switchover, has failed: ${messageOf(error)}; nothing was changed; ${fix}`,
      );
    }
  }

  /** @returns undefined if the old primary was elected again */
  async #transfer(
    plan: SwitchoverPlan,
    objects: ClusterObjects,
    { former, begun }: { former: number; begun: number },
  ): Promise<Switched | undefined> {
    const { from, to: wanted } = plan;
    const since = () => this.live.clock.now() - begun;
    this.end.throwIfAborted();
    const candidate = wanted?.container ?? 'the best standby';
    await this.report.step(`2. Leadership goes from ${from.container} to ${candidate}`, async () =>
      this.#call(from, wanted),
    );
    const answered = since();
    const title = `3. ${wanted?.container ?? 'The new primary'} accepts writes`;
    const to = await this.report.step(title, async (progress) => this.#writable(plan, former, progress));
    if (to === undefined) return undefined;
    const writable = since();
    const copied = await this.report.step(`4. ${from.container} streams from ${to.container}`, async (progress) =>
      this.#streaming(from, objects, progress),
    );
    return { from, to, answered, writable, streaming: since(), copied };
  }

  async #call(from: NodeView, to: NodeView | undefined): Promise<void> {
    const { sql } = this.live;
    if (sql === undefined || from.endpoint === undefined) {
      throw new UserError(
        `the switchover needs a connection to PostgreSQL on ${from.container}, whose port is not published; see ${commandName('status')}; nothing was changed`,
      );
    }
    const question = { values: [to?.id ?? null], deadline: deadlines.call };
    try {
      await unlessAborted(this.end, sql.query(from.endpoint, transferStatement(from, this.isManual), question));
    } catch (error) {
      if (error instanceof InterruptedError) throw error;
      // after a lost connection, the next step finds out which server leads
      if (!isUncertain(error)) throw new UserError(await this.#refusal(from, error));
    }
  }

  /** The server's error, any session that is changing the cluster, and the current primary. */
  async #refusal(from: NodeView, error: unknown): Promise<string> {
    const hint = error instanceof Error && 'hint' in error && typeof error.hint === 'string' ? ` ${error.hint}` : '';
    const view = await readExistingCluster(this.live, { askWorker: true });
    const others = codeOf(error) === busy ? await this.#concurrentChanges(view) : [];
    const who = others.length === 0 ? '' : ` (${others.join('; ')})`;
    const leads = primaryOf(view);
    const outcome =
      leads?.id === from.id
        ? `${from.container} goes on as the primary`
        : `${leads?.container ?? 'no server'} accepts writes now; ${fix}`;
    return `pgraft_transfer_leadership: ${messageOf(error)}${who}.${hint}; ${outcome}`;
  }

  async #concurrentChanges({ nodes }: ClusterView): Promise<string[]> {
    const { sql } = this.live;
    const asked = nodes.map(async (node) => {
      const { endpoint, container } = node;
      if (sql === undefined || endpoint === undefined || whyBusy(node) !== undefined) return [];
      const rows = await sql.query(endpoint, changersQuery, { deadline: shortDeadline }).catch(() => []);
      return rows.map(({ who, pid }) => `asked for by ${String(who)}, process ${String(pid)} on ${container}`);
    });
    return (await Promise.all(asked)).flat();
  }

  /**
   * Polls by SQL only, because a docker command would take CPU time from the promotion.
   *
   * @param former term of the promotion that is to end
   * @returns the new primary; undefined when it is the old one, promoted again
   */
  async #writable(
    { from, to: wanted, others }: SwitchoverPlan,
    former: number,
    progress: (line: string) => void,
  ): Promise<NodeView | undefined> {
    const look = async () => {
      const again = this.#promotion(from);
      const writing = others.map(async (node) => {
        if ((await this.#promotion(node)) === undefined) throw new Error(`${node.container} does not write`);
        return node;
      });
      // the answer of a slow or full bystander is not waited for
      const writer = await Promise.any(writing).catch(() => undefined);
      if (writer !== undefined) return found(writer);
      return ((await again) ?? 0) > former
        ? found(undefined)
        : notYet(`no other server has taken over from ${from.container} yet`);
    };
    const { clock } = this.#stoppable;
    const waiting = { deadline: deadlines.writable, every: pollInterval, fix, clock, progress };
    const writer = await waitUntil('another server to accept writes', look, waiting);
    if (writer === undefined || wanted === undefined || wanted.id === writer.id) return writer;
    throw new UserError(`${writer.container} accepts writes now, and not ${wanted.container}; ${fix}`);
  }

  /** The term in which it was promoted; undefined unless it accepts writes, and as many standbys stream from it as a commit waits for. */
  async #promotion({ endpoint }: NodeView): Promise<number | undefined> {
    const { sql } = this.live;
    if (sql === undefined || endpoint === undefined) return undefined;
    const [row] = await sql.query(endpoint, promotionQuery, { deadline: shortDeadline }).catch(() => []);
    if (row?.['writable'] !== true) return undefined;
    const confirmed = Number(row['confirming']) >= readSynchronousNames(String(row['synchronous_names'])).needed;
    return confirmed ? Number(row['promotion_term'] ?? 0) : undefined;
  }

  /** @returns whether its data had to be copied */
  async #streaming(from: NodeView, objects: ClusterObjects, progress: (line: string) => void): Promise<boolean> {
    const { clock } = this.#stoppable;
    const look = openWatch(this.live, this.live.clock, objects);
    let copied = false;
    const probe = async () => {
      const view = await look();
      if (view === undefined) throw new UserError(`no container of ${this.live.prefix} is left`);
      copied ||= isCopying(view, from.id);
      const problem = problemOf(view, from.id);
      if (primaryOf(view) !== undefined && problem === undefined) return found(copied);
      return notYetIn(view, problem ?? 'no primary', [from.id]);
    };
    const deadline = () => (copied ? deadlines.copied : deadlines.streaming);
    return waitUntil(`${from.container} to be a streaming standby`, probe, { deadline, fix, clock, progress });
  }
}

const busy = '55006';

const promotionQuery = `
  select writable, promotion_term, current_setting('synchronous_standby_names') as synchronous_names,
         case when writable then (select count(*) from pg_stat_replication where state = 'streaming' and sync_state <> 'async') end as confirming
    from pgraft_get_cluster_status()`;

const changersQuery = `
  select pid, usename || coalesce(' from ' || client_addr, '') || coalesce(' (' || nullif(application_name, '') || ')', '') as who
    from pg_stat_activity
   where state = 'active' and pid <> pg_backend_pid()
     and query ~* 'pgraft_(transfer_leadership|add_node|remove_node)'`;

/** The connection was lost, or the server stopped, before the answer: it may have been done. */
function isUncertain(error: unknown): boolean {
  const fromServer = error instanceof Error && 'severity' in error;
  return !fromServer || ['40003', '57P01', '57P02'].includes(codeOf(error));
}

function isCopying({ nodes }: ClusterView, id: number): boolean {
  const entryPoint = nodes.find((node) => node.id === id)?.entryPoint;
  return entryPoint?.asked === true && entryPoint.state.reason === 'copying';
}

async function describeState(live: Live, { from }: SwitchoverPlan): Promise<string> {
  const view = await readExistingCluster(live, { askWorker: true });
  const primary = primaryOf(view);
  if (primary?.id === from.id)
    return `${from.container} is still the primary; ${commandName('status')} tells whether it stays so`;
  const rest = `the servers continue the switchover by themselves, and ${commandName('status')} shows their progress`;
  if (primary === undefined)
    return `leadership is moving to another server, and no server accepts writes at this moment; ${rest}`;
  const problem = problemOf(view, from.id);
  const old = problem === undefined ? `${from.container} streams from it` : problem;
  return `${primary.container} is the primary now; ${old}${problem === undefined ? '' : `; ${rest}`}`;
}

/** One sentence with the times. */
export function switchedSentence({ from, to, answered, writable, streaming, copied }: Switched): string {
  const how = copied ? ', its data cloned again' : '';
  return (
    `${to.container} is the primary: answered after ${prettyMs(answered)}, accepts writes after ${prettyMs(writable)}; ` +
    `${from.container} is its standby again after ${prettyMs(streaming)}${how}.`
  );
}
