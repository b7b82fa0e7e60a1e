/** Prepares the replacement of a container in a running cluster: one at a time, and never one that is needed. */
import { commandName } from '../../../base/commands.mjs';
import type { InputOf } from '../../../cluster/hooks.js';
import { isGivenUp } from '../../../cluster/hosts.js';
import { limitChanges, standbyLimits } from '../../../cluster/settings/postgres.js';
import { debounce } from '../../lib/clock.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { nestedReport } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import type { Container } from '../../access/docker.js';
import { noPrimaryPhrase, whyNoPrimary } from '../../status/failover.js';
import { votersOf } from '../../status/health.js';
import { notYetIn } from '../../status/outlook.js';
import { lowersAfterRoll } from '../../migrations/untimed-pause.js';
import { openWatch, readCluster } from '../../access/read.js';
import { findNode, primaryOf, type ClusterView } from '../../access/view.js';
import { describeHolder, existing, type DepartureTools } from './departure-tools.js';
import { isHalfFormed, isMember, whyRollingIsDone, whyUnreachable } from './departure.js';
import { comparisonLimit } from './expect-agreement.js';
import { awaitMigrations } from '../clients/await-migrations.js';
import { spareStandby } from '../clients/hold-clients.js';
import { runNodeCommand } from '../shared/node-commands.js';
import { endPause, pauseFailover } from '../leader/pause.js';
import {
  isPrimaryFirst,
  otherMembers,
  outdatedMembers,
  predecessors,
  whyNotRestartable,
  whyNotStoppable,
} from './roll-plan.js';
import { switchover } from '../leader/switchover.js';

const deadlines = {
  // each of the other servers may take long; `idle` and their own deadlines detect a stall
  lock: 6 * 3_600_000 + comparisonLimit,
  idle: 60_000,
  healthy: 120_000,
  query: 2_000,
  // how long the lock is held: until the container may stop, and from then until the new one answers
  leaving: 300_000,
  replaced: 240_000,
};
const fix = `it was not replaced and keeps running; fix the cause (${commandName('status')} tells more), then deploy again`;

const orderRemedy =
  'it was not replaced and keeps running: deploy all servers at once, without -target and with the default -parallelism';

function noPrimaryText(view: ClusterView): string {
  return `${noPrimaryPhrase(view)} (${whyNoPrimary(view)})`;
}

/** @throws UserError when the container must not be replaced; it keeps running unchanged */
export async function prepareReplacement(input: InputOf<'roll'>, tools: DepartureTools): Promise<void> {
  const { report, lock, live } = tools;
  const { node: id, container } = input;
  const done = await whyDone(input, tools);
  if (done !== undefined) {
    report.note(`nothing to do: ${done}`);
    return;
  }
  const moved = whyUnreachable(input, tools.cluster);
  if (moved !== undefined) throw new UserError(moved);
  if (live.sql === undefined) {
    throw new UserError(
      `${container} cannot be replaced: the secrets are neither in this directory nor on a server that runs; start the servers, then deploy again`,
    );
  }
  const run = new Replacement(input, tools);
  const gone = await report.step(`${container} holds the rolling-update lock`, async (progress) =>
    run.awaitLock(progress),
  );
  if (gone) {
    lock.release(id);
    return;
  }
  try {
    await run.prepareToStop();
    lock.update(id, { what: 'is replaced', limit: deadlines.replaced });
  } catch (error) {
    // stops the rolling update for the other servers too
    lock.update(id, { what: 'was to be replaced,', failed: messageOf(error) });
    throw error;
  }
}

async function whyDone(input: InputOf<'roll'>, { live, cluster }: DepartureTools): Promise<string | undefined> {
  if (isGivenUp(cluster.machines, input.node)) return `the machine of ${input.container} is given up`;
  const objects = await live.docker.objects(cluster.prefix);
  const own = objects.containers.find((one) => one.id === input.containerId);
  // a killed deploy leaves such a one, also before the cluster has secrets
  if (own?.status === 'created') return `${input.container} was never started`;
  const containerExists = own !== undefined;
  const view = await readCluster(live, { objects });
  if (containerExists && isHalfFormed(view)) return 'the first deploy has not formed the cluster yet';
  return whyRollingIsDone(input, { containerExists, member: isMember(view, input.node, live.secrets?.formed) });
}

class Replacement {
  readonly #look: () => Promise<ClusterView | undefined>;
  /** Returns true once the lock has been free for too long. */
  readonly #idleLasts: (holds: boolean) => boolean;

  constructor(
    private readonly input: InputOf<'roll'>,
    private readonly tools: DepartureTools,
  ) {
    this.#look = openWatch(tools.live, tools.live.clock);
    this.#idleLasts = debounce(deadlines.idle, tools.live.clock);
  }

  /** @returns true when the container is gone or no longer a member, so that nothing is left to do */
  async awaitLock(progress: (line: string) => void): Promise<boolean> {
    const { clock } = this.tools.live;
    const probe = async () => this.#tryToTake();
    return waitUntil('the rolling-update lock', probe, { deadline: deadlines.lock, every: 300, fix, clock, progress });
  }

  async prepareToStop(): Promise<void> {
    const { report, live } = this.tools;
    const { node: id, container } = this.input;
    const view = await report.step(`${container} can be stopped`, async (progress) => {
      const stoppable = async () =>
        waitUntil(`the others to be healthy, before ${container} goes`, async () => this.#canStop(), {
          deadline: deadlines.healthy,
          fix,
          clock: live.clock,
          progress,
        });
      await stoppable();
      await this.#expectAgreement();
      // a comparison can take hours
      return stoppable();
    });
    const node = findNode(view, id);
    if (node !== undefined) await spareStandby(live, node);
    const primary = primaryOf(view);
    if (primary?.id !== id) return;
    const lowers = await this.#isPrimaryFirst(view);
    if (lowers || votersOf(view).length === 1)
      await awaitMigrations(live, { primary, report, isRestart: true, left: 'it was not replaced and keeps running' });
    if (lowers) {
      await report.step(`${container} takes its lowered settings without a switchover`, async () => {
        await pauseFailover(live, view);
        await runNodeCommand(container, ['lower'], { docker: live.docker, fix });
      });
    } else if (votersOf(view).length > 1) {
      await report.step(`another server takes over from ${container}`, async (progress) =>
        switchover(live, { report: nestedReport(progress) }),
      );
      await spareStandby(live, primary);
    }
  }

  async #expectAgreement(): Promise<void> {
    const { lock, expectAgreement, expectRun } = this.tools;
    lock.update(this.input.node, { limit: comparisonLimit });
    await expectAgreement(this.input.node);
    expectRun();
    lock.update(this.input.node, { limit: deadlines.leaving });
  }

  async #tryToTake(): Promise<ProbeResult<boolean>> {
    const { lock, live, now, cluster, expectRun } = this.tools;
    const { node: id, container } = this.input;
    expectRun();
    const holder = lock.holder();
    if (holder !== undefined && holder.node !== id) return this.#busy(describeHolder(holder, container, now()));
    const { containers } = await live.docker.objects(cluster.prefix);
    const view = existing(await this.#look(), cluster.prefix);
    if (this.#isDone(view, containers)) return found(true);
    const first = await this.#first(view, containers);
    if (first.length > 0) return this.#idle(`${first.join(', ')} first`, orderRemedy);
    if (primaryOf(view) === undefined && whyNotStoppable(view, id) !== undefined)
      return this.#idle(noPrimaryText(view), fix);
    const other = lock.take({ node: id, container, what: 'is about to be replaced' }, deadlines.leaving);
    if (other !== undefined && other.node !== id) return this.#busy(describeHolder(other, container, now()));
    await endPause(live, view);
    return found(false);
  }

  #isDone(view: ClusterView, containers: readonly Container[]): boolean {
    const { containerId, node } = this.input;
    return !containers.some(({ id }) => id === containerId) || !isMember(view, node, true) || isHalfFormed(view);
  }

  /** The containers that must be removed or replaced before this one. */
  async #first(view: ClusterView, containers: readonly Container[]): Promise<string[]> {
    const { cluster } = this.tools;
    const { node: id } = this.input;
    const outdated = outdatedMembers(view, containers, cluster.definitions);
    const primaryFirst = await this.#isPrimaryFirst(view);
    // it never becomes healthy, and its Leave needs the lock
    const lost = view.nodes.filter((node) => isGivenUp(cluster.machines, node.id));
    return [...lost, ...predecessors(view, id, { outdated, primaryFirst })].map(({ container }) => container);
  }

  #busy(seen: string): ProbeResult<never> {
    this.#idleLasts(false);
    return notYet(seen);
  }

  /** The lock is free, but this server must not take it yet. Fails if that lasts. */
  #idle(seen: string, remedy: string): ProbeResult<never> {
    if (!this.#idleLasts(true)) return notYet(seen);
    throw new UserError(
      `${this.input.container} waits for the rolling-update lock, which has been free for ${deadlines.idle / 1000} s: ${seen}; ${remedy}`,
    );
  }

  async #canStop(): Promise<ProbeResult<ClusterView>> {
    const view = existing(await this.#look(), this.tools.cluster.prefix);
    const reason = whyNotStoppable(view, this.input.node) ?? whyNotRestartable(view, this.input.node);
    return reason === undefined ? found(view) : notYetIn(view, reason, otherMembers(view, this.input.node));
  }

  /** Compares the declared limits with those of the primary. Without a primary the order does not matter. */
  async #isPrimaryFirst(view: ClusterView): Promise<boolean> {
    const { live, cluster } = this.tools;
    const endpoint = primaryOf(view)?.endpoint;
    if (live.sql === undefined || endpoint === undefined) return false;
    const text = 'select name, setting from pg_settings where name = any ($1)';
    const rows = await live.sql.query(endpoint, text, { values: [standbyLimits], deadline: deadlines.query });
    const changes = rows.map((row) => {
      const name = String(row['name']);
      return { name, from: String(row['setting']), to: cluster.limits[name] };
    });
    return isPrimaryFirst(limitChanges(changes), view.members.length) && !lowersAfterRoll(view);
  }
}
