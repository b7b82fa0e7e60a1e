/**
 * Maintenance of one server in the five documented steps: drain clients, switch over, catch up, stop the server and run
 * the command, rejoin. Once the server is stopped, it is always started again, unless its machine forbids signals after a
 * reboot. A standby cluster has no primary to switch over from or to catch up with, and leaves those two steps out.
 */
import prettyMs from 'pretty-ms';
import { commandName } from '../../../base/commands.mjs';
import { volumeName } from '../../../cluster/topology.js';
import {
  isAborted,
  noCancellation,
  orInterrupted,
  stoppableClock,
  unlessAborted,
  type Cancellation,
} from '../../lib/cancellation.js';
import { InterruptedError, messageOf, UserError } from '../../lib/errors.js';
import { nestedReport, type Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type WaitOptions } from '../../lib/wait.js';
import { problemOf } from '../../status/health.js';
import type { Live } from '../../access/open.js';
import { shortDeadline } from '../../access/patience.js';
import { openWatch, readExistingCluster } from '../../access/read.js';
import { pickNode, primaryOf, type ClusterView, type NodeView } from '../../access/view.js';
import { spareStandby } from '../clients/hold-clients.js';
import { expectCanStop } from './maintain-plan.js';
import { settle } from '../shared/settle.js';
import { switchover } from './switchover.js';
import { UnreachableError } from '../../access/docker-errors.js';
import { answeringObjects } from '../../access/docker.js';
import type { Engine } from '../../access/engine.js';
import { deniedSignalsText, type Signals } from '../../access/signals.js';
import { readPoolers } from '../../status/sidecars.js';
import { standbyOf } from '../../status/standby.js';
import { readWholeCluster } from '../../status/standby-records.js';
import { expectNoShutdown, reboot, signalsAfterReboot } from '../machines/reboot.js';
import { expectSql } from '../shared/expect-sql.js';

const deadlines = { clients: 10_000, caughtUp: 60_000, pooler: 5_000, machine: 900_000 };
const fix = `see ${commandName('status')} and ${commandName('logs')}`;

/** Runs a command on this machine. @returns its exit status */
export type RunCommand = (command: readonly string[], environment: Readonly<Record<string, string>>) => Promise<number>;

export interface MaintainOptions {
  /** Name, container or id of the server. */
  readonly node: string;
  /** What readWholeCluster() has given under this lock. @default - it is read */
  readonly view?: ClusterView;
  /** Runs while the server is stopped; empty for a plain restart. */
  readonly command: readonly string[];
  readonly run: RunCommand;
  /** Reboots the server's machine, unless the command fails. See expectRebootable(). @default false */
  readonly reboots?: boolean;
  /** Another server is maintained next. @default false */
  readonly isFollowed?: boolean;
  /** End the migrations and the pool's transactions that keep a primary from switching over. @default false */
  readonly force?: boolean;
  readonly report: Report;
  readonly cancellation?: Cancellation;
}

export interface Maintained {
  readonly node: NodeView;
  /** Exit status of the command; 0 without one. */
  readonly status: number;
  /** Milliseconds of each step, in order. */
  readonly steps: readonly { readonly title: string; readonly took: number }[];
  /** Milliseconds from the stop until the server streamed and counted toward the quorum again. */
  readonly away: number;
  /** It is a server of a standby cluster. @default false */
  readonly follows?: boolean;
}

/**
 * Implements npm run maintain.
 *
 * @throws UserError when the cluster needs the server (it was not touched) or it does not rejoin; InterruptedError
 */
export async function maintain(live: Live, options: MaintainOptions): Promise<Maintained> {
  const run = new Maintenance(live, options);
  const node = await orInterrupted(options.cancellation?.end ?? noCancellation.end, run.begin());
  await run.prepare(node);
  return run.perform(node);
}

class Maintenance {
  readonly #cancellation: Cancellation;
  readonly #steps: { title: string; took: number }[] = [];
  #number = 0;
  #follows = false;
  #hasRebooted = false;
  #signals: Signals | undefined;

  constructor(
    private readonly live: Live,
    private readonly options: MaintainOptions,
  ) {
    this.#cancellation = options.cancellation ?? noCancellation;
  }

  async begin(): Promise<NodeView> {
    const view = this.options.view ?? (await readWholeCluster(this.live));
    expectSql(this.live);
    const node = pickNode(view.nodes, this.options.node);
    expectCanStop(view, node);
    this.#follows = standbyOf(view) !== undefined;
    if (this.#follows && view.nodes.length === 1)
      this.options.report.note(`${node.container} is the only server, so the cluster serves no reads meanwhile`);
    return node;
  }

  /** Steps 1 to 3. An interruption here leaves the server in service. */
  async prepare(node: NodeView): Promise<void> {
    try {
      await orInterrupted(this.#cancellation.end, this.#ready(node));
      this.#cancellation.end.throwIfAborted();
    } catch (error) {
      if (!(error instanceof InterruptedError)) throw error;
      const detail = error.message === 'interrupted' ? '' : `${error.message.replace(/^interrupted: /, '')}; `;
      throw new InterruptedError(error.signal, `interrupted: ${detail}${node.container} was not taken out of service`);
    }
  }

  async #ready(node: NodeView): Promise<void> {
    await this.#drainClients(node);
    if (!this.#follows) {
      await this.#ensureStandby(node);
      await this.#catchUp(node);
    }
    // the cluster may have changed since the first check
    expectCanStop(await readWholeCluster(this.live), node);
  }

  async perform(node: NodeView): Promise<Maintained> {
    const { docker, clock } = this.live;
    const { command, reboots = false, isFollowed = false } = this.options;
    const poolers = reboots || isFollowed ? await this.#servingPoolers(node) : [];
    const begun = clock.now();
    let ended: number | undefined;
    try {
      await this.#numbered(`${node.container} is out of service`, async () => docker.stop([node.container]));
      const nothing = command.length === 0 || this.#cancellation.end.aborted;
      ended = nothing ? 0 : await this.#run(node);
      if (reboots && ended === 0 && !this.#cancellation.end.aborted) await this.#reboot(node);
    } catch (error) {
      // in a terminal, Ctrl-C also ends the docker command
      if (!(await isAborted(this.#cancellation.end))) throw error;
    } finally {
      await this.#rejoin(node, ended);
    }
    const away = clock.now() - begun;
    const { end } = this.#cancellation;
    if (end.aborted) {
      const { signal } = end.reason as InterruptedError;
      throw new InterruptedError(signal, `interrupted: ${node.container} is back, ${backInService(this.#follows)}`);
    }
    if (poolers.length > 0) await this.#awaitPoolers(node, poolers);
    this.#reportSignals(node);
    if (isFollowed && ended === 0) await expectNoShutdown(docker.engineOf(node.container));
    return { node, status: ended ?? 0, steps: this.#steps, away, ...(this.#follows && { follows: true }) };
  }

  /** Gives open transactions time to finish. New connections are not blocked. */
  async #drainClients(node: NodeView): Promise<void> {
    const { clock } = this.live;
    await unlessAborted(this.#cancellation.end, spareStandby(this.live, node));
    const [first] = await this.#ask(node, sessionsQuery);
    const title = `${Number(first?.['sessions'])} clients of ${node.container} finish their transactions`;
    await this.#numbered(title, async (progress) => {
      const until = clock.now() + deadlines.clients;
      const look = async () => {
        const [row] = await this.#ask(node, transactionsQuery, [first?.['now']]);
        const left = Number(row?.['transactions']);
        return left === 0 || clock.now() >= until ? found(left) : notYet(`${left} transactions are still open`);
      };
      const left = await waitUntil('them to end', look, this.#waiting(2 * deadlines.clients, progress));
      if (left > 0)
        progress(`${left} transactions are still open after ${prettyMs(deadlines.clients)}, and are cut off`);
    });
  }

  async #ensureStandby(node: NodeView): Promise<void> {
    const { force = false, report } = this.options;
    const { end } = this.#cancellation;
    const leads = primaryOf(await readExistingCluster(this.live))?.id === node.id;
    const forcedCommand = commandName('maintain', '--force', node.name);
    // Printed after the step: a terminal does not keep its progress, and these name what was ended.
    const notes: string[] = [];
    await this.#numbered(
      leads ? `Another server takes over from ${node.container}` : `${node.container} follows`,
      async (progress) => {
        if (!leads) return;
        const nested = { ...nestedReport(progress), note: (line: string) => void notes.push(line) };
        await switchover(this.live, { report: nested, end, force, forcedCommand });
        await unlessAborted(end, spareStandby(this.live, node));
      },
    ).finally(() => {
      for (const line of notes) report.note(line);
    });
  }

  /** Waits for the WAL written up to now, because under load the lag may never reach zero. */
  async #catchUp(node: NodeView): Promise<void> {
    await this.#numbered(`${node.container} has everything`, async (progress) => {
      const primary = primaryOf(await readExistingCluster(this.live));
      if (primary === undefined)
        throw new UserError(`no server accepts writes; ${fix}; ${node.container} was not touched`);
      const [end] = await this.#ask(primary, 'select pg_current_wal_flush_lsn()::text as lsn');
      const text = 'select pg_wal_lsn_diff($1, pg_last_wal_replay_lsn())::bigint as lag';
      const has = async () => {
        const lag = Number((await this.#ask(node, text, [end?.['lsn']]))[0]?.['lag']);
        return lag <= 0 ? found(true) : notYet(`it lacks ${lag} bytes`);
      };
      await waitUntil(`${node.container} to catch up`, has, this.#waiting(deadlines.caughtUp, progress));
    });
  }

  /** Not a step of the report, because the command prints its own output. */
  async #run(node: NodeView): Promise<number> {
    const { command, report, run } = this.options;
    report.note(`  $ ${command.join(' ')}`);
    const begun = this.live.clock.now();
    const { machine } = this.live.docker.engineOf(node.container);
    const status = await run(command, {
      MAINTAIN_NODE: node.name,
      MAINTAIN_ID: String(node.id),
      MAINTAIN_CONTAINER: node.container,
      MAINTAIN_VOLUME: volumeName(this.live.prefix, node.id),
      MAINTAIN_CLUSTER: this.live.prefix,
      ...(machine && { MAINTAIN_MACHINE: `ssh://${machine.ssh}` }),
    });
    const took = this.live.clock.now() - begun;
    this.#steps.push({ title: 'the command', took });
    report.note(`${status === 0 ? '✓' : '✗'} the command ended with status ${status} (${prettyMs(took)})`);
    return status;
  }

  async #rejoin({ id, container }: NodeView, ended: number | undefined): Promise<void> {
    const { clock } = this.live;
    try {
      await this.#numbered(`${container} ${backInService(this.#follows)} again`, async (progress) => {
        await this.#start(container, progress);
        const watch = openWatch(this.live, clock);
        const look = async () =>
          watch().catch(async (error: unknown) => {
            // in a terminal, Ctrl-C also ends the docker command; keep waiting
            if (!(await isAborted(this.#cancellation.end))) throw error;
            return watch();
          });
        await settle(look, stoppableClock(clock, this.#cancellation.insist), progress);
      });
    } catch (error) {
      const command = (ended ?? 0) === 0 ? '' : `the command ended with status ${ended}; `;
      if (!(error instanceof InterruptedError)) throw new UserError(`${command}${messageOf(error)}`);
      const problem = problemOf(await readExistingCluster(this.live), id) ?? `${container} is back`;
      throw new InterruptedError(
        error.signal,
        `interrupted: ${command}${problem}; ${commandName('status')} shows its progress`,
      );
    }
  }

  /** The command may have rebooted its machine, and may return while that still answers. */
  async #start(container: string, progress: (line: string) => void): Promise<void> {
    const { docker } = this.live;
    const engine = docker.engineOf(container);
    const started = async () => {
      const silence = engine.machine && (await engine.whyUnreachable());
      if (silence !== undefined) return notYet(silence);
      try {
        if (this.#hasRebooted) await this.#trySignals(engine, container);
        await docker.start([container]);
        return found(true);
      } catch (problem) {
        if (engine.machine !== undefined && problem instanceof UnreachableError) return notYet(problem.message);
        throw new UserError(
          `${container} could not be started again: ${messageOf(problem)}; once that is fixed, ${commandName('start')} brings it back`,
        );
      }
    };
    await waitUntil(`${engine.name} to answer`, started, this.#forMachine(container, progress));
  }

  /** A server without signals could win an election, and then never be promoted. So it stays stopped. */
  async #trySignals(engine: Engine, container: string): Promise<void> {
    this.#signals = await signalsAfterReboot(engine, container);
    if (this.#signals.kind === 'denied' && this.#signals.scope === 'container')
      throw new UserError(deniedSignalsText(engine, 'container'));
  }

  /** Call when the server is back. The next machine would get the same fault from its reboot. */
  #reportSignals({ container }: NodeView): void {
    const [signals, engine] = [this.#signals, this.live.docker.engineOf(container)];
    if (signals?.kind === 'unknown')
      this.options.report.note(`warning: signals could not be tested on ${engine.name}: ${signals.problem}`);
    if (signals?.kind !== 'denied') return;
    const rest = this.options.isFollowed === true ? ', and no further server was touched' : '';
    throw new UserError(`${container} is back${rest}, but ${deniedSignalsText(engine, signals.scope)}`);
  }

  async #reboot({ container }: NodeView): Promise<void> {
    const engine = this.live.docker.engineOf(container);
    await this.#step(`${engine.name} has booted`, async (progress) =>
      reboot(engine, this.#forMachine(container, progress)),
    );
    this.#hasRebooted = true;
  }

  #forMachine(container: string, progress: (line: string) => void): WaitOptions {
    const clock = stoppableClock(this.live.clock, this.#cancellation.insist);
    const afterwards = `when the machine is back, ${commandName('start')} brings ${container} back`;
    return { deadline: deadlines.machine, every: 1_000, fix: afterwards, clock, progress };
  }

  /** Those on the server's machine. */
  async #servingPoolers({ id }: NodeView): Promise<string[]> {
    const { prefix, docker } = this.live;
    const { poolers = [] } = await answeringObjects(prefix, docker);
    const own = { poolers: poolers.filter(({ machine }) => machine === id) };
    const views = (await readPoolers(docker, own, deadlines.pooler)) ?? [];
    return views
      .filter(({ to, problem, session }) => to.length > 0 && !problem && !session?.problem)
      .map(({ container }) => container);
  }

  /** Their clients must have them back before the next machine goes. */
  async #awaitPoolers(node: NodeView, wanted: readonly string[]): Promise<void> {
    const serve = async () => {
      const serving = await this.#servingPoolers(node);
      const lacking = wanted.filter((container) => !serving.includes(container));
      return lacking.length === 0 ? found(true) : notYet(`clients cannot use ${lacking.join(', ')}`);
    };
    await this.#step(`${wanted.join(' and ')} serve again`, async (progress) => {
      // Docker gives up on a container whose address did not exist yet when the machine booted.
      await this.live.docker.start(wanted);
      await waitUntil('the poolers', serve, this.#waiting(deadlines.caughtUp, progress));
    });
  }

  async #numbered<T>(title: string, work: (progress: (line: string) => void) => Promise<T>): Promise<T> {
    return this.#step(`${++this.#number}. ${title}`, work);
  }

  async #step<T>(title: string, work: (progress: (line: string) => void) => Promise<T>): Promise<T> {
    const begun = this.live.clock.now();
    const value = await this.options.report.step(title, work);
    this.#steps.push({ title, took: this.live.clock.now() - begun });
    return value;
  }

  #waiting(deadline: number, progress: (line: string) => void): WaitOptions {
    return { deadline, fix, clock: stoppableClock(this.live.clock, this.#cancellation.end), progress };
  }

  async #ask({ endpoint, container }: NodeView, text: string, values: readonly unknown[] = []) {
    const { sql } = this.live;
    if (sql === undefined || endpoint === undefined) throw new UserError(`${container} cannot be asked; ${fix}`);
    return unlessAborted(this.#cancellation.end, sql.query(endpoint, text, { values, deadline: shortDeadline }));
  }
}

// PostgreSQL 18 also lists logins, which have no user yet. A pooler's watch of the server is no client.
const clients = `backend_type = 'client backend' and usesysid is not null and pid <> pg_backend_pid()
                 and not (usename = 'pgraft_pooler' and application_name like 'pgraft-watch%')`;
const sessionsQuery = `select count(*)::int as sessions, now()::text as now from pg_stat_activity where ${clients}`;
const transactionsQuery = `
  select count(*)::int as transactions from pg_stat_activity
   where ${clients} and xact_start <= $1::timestamptz`;

function backInService(follows: boolean): string {
  return follows ? 'follows its source' : 'streams and counts';
}

/** The closing summary, with durations. */
export function maintainedSentence({ node, status, steps, away, follows = false }: Maintained): string {
  const longest = steps.reduce((one, other) => (other.took > one.took ? other : one));
  const failed = status === 0 ? '' : ` The command ended with status ${status}.`;
  return (
    `${node.container} was out of service for ${prettyMs(away)}, and ${backInService(follows)} again. ` +
    `Longest step: ${longest.title.replace(/^\d+\. /, '')} (${prettyMs(longest.took)}).${failed}`
  );
}
