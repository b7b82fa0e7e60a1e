/** Waits for the subscription, through failovers. It copies a table again that cannot go on, and shows errors that last. */
import { commandName } from '../../../../base/commands.mjs';
import { readRows, runSql, type Session } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { stoppableClock } from '../../../lib/cancellation.js';
import { isRefusal, messageOf, UserError } from '../../../lib/errors.js';
import { positionOf } from '../../../lib/lsn.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../../lib/wait.js';
import { someOf } from '../../../preflight/findings.js';
import type { Import } from '../types.js';
import { copyAgain, resume } from './control.js';
import { failureText, isUnconnected, lastingFailure, readFailures, type Failure } from './failures.js';
import { startOver, subscriptionName } from './names.js';
import { expectIntact, movement, progressLine, readSlots, readSubscription, withoutSlot } from './progress.js';
import type { Slots, Subscription } from './progress.js';
import { expectSameSchema } from './schema.js';

/** Milliseconds for which a table has to lack its slot before it counts as stranded. */
const strandedAfter = 3_000;
const logInterval = 2_000;
/** A server that hangs must not hang the wait: another one takes its place. */
const answerDeadline = 60_000;
/** For trouble whose cause the log does not show. It outlasts a failover. */
const troublePatience = 120_000;

export interface Following {
  readonly progress: (line: string) => void;
  /** Clients are locked out. The wait then gives up sooner, and does not copy a table again that fails. @default false */
  readonly isOutage?: boolean;
  /** The staging database on the server that was the primary last. @default - the primary is looked for */
  readonly staging?: Session;
}

/**
 * Returns when all tables are copied, and a majority has all that the old database had committed at the call.
 *
 * @returns the staging database on the primary
 */
export async function catchUp(run: Import, { progress, isOutage = false, staging }: Following): Promise<Session> {
  const mark = `set synchronous_commit = local; select pg_logical_emit_message(true, '${subscriptionName(run)}', '')`;
  const position = positionOf((await runSql(run.workspace.old, mark)).trim());
  const follower = new Follower(run, position, isOutage, staging);
  const probe = async () =>
    follower.probe().catch((error: unknown) => {
      if (error instanceof UserError) throw error;
      const cause = terminalLine(messageOf(error));
      return notYet(cause, { hindrances: [{ key: 'no answer', cause, patience: troublePatience }] });
    });
  return waitUntil('the subscription', probe, {
    deadline: isOutage ? 120_000 : 600_000,
    every: isOutage ? 20 : 200,
    longestPause: 2_000,
    fix: `${commandName('logs')} may show why; the subscription goes on, so run this command again, or end it with --abandon`,
    clock: stoppableClock(run.live.clock, run.end),
    progress,
  });
}

class Follower {
  /** By the primary's clock. Earlier failures are over, or were repaired. */
  private since: number | undefined;
  private last: Subscription | undefined;
  private logReadAt = -Infinity;
  private errorsRead = 0;
  private latest: Failure | undefined;
  private slotlessSince = new Map<string, number>();
  private readonly repaired = new Set<string>();

  constructor(
    private readonly run: Import,
    private readonly position: number,
    private readonly isOutage: boolean,
    private staging: Session | undefined,
  ) {}

  async probe(): Promise<ProbeResult<Session>> {
    const { run } = this;
    const [staging, read, slots] = await this.tolerating(async () => this.read());
    const subscription = expectIntact(read, slots);
    const { isEnabled, ready, tables, errors, received, waitsForRoom } = subscription;
    if (!isEnabled) await this.tolerating(async () => resume(run, staging));
    else if (ready === tables && positionOf(slots.confirmed ?? '0/0') >= this.position) return found(staging);

    const isFailing = (received === null && !waitsForRoom) || errors > (this.last?.errors ?? errors);
    const standsStill = this.last !== undefined && movement(this.last) === movement(subscription);
    this.last = subscription;
    this.since ??= subscription.now;
    await this.repairStranded(staging, subscription, slots);
    if (isFailing || standsStill || errors !== this.errorsRead) await this.examineLog(staging, subscription);

    const recent = this.latest !== undefined && subscription.now - this.latest.time < 15_000 ? this.latest : undefined;
    const seen = terminalLine(
      progressLine(subscription, slots) + (recent === undefined ? '' : `; its last error: ${failureText(recent)}`),
    );
    const hindrances = isFailing ? [{ key: 'failing', cause: seen, patience: troublePatience }] : [];
    return notYet(seen, { moving: movement(subscription), hindrances });
  }

  private async read(): Promise<[Session, Subscription | undefined, Slots]> {
    const { run } = this;
    const staging = (this.staging ??= await run.primary(run.staging));
    const end = AbortSignal.any([run.end, AbortSignal.timeout(answerDeadline)]);
    const [subscription, slots] = await Promise.all([
      readSubscription(run, { ...staging, end }),
      readSlots(run, { ...run.workspace.old, end }),
    ]);
    if (subscription?.isStandby === true) throw new Error(`${staging.container} is no longer the primary`);
    return [staging, subscription, slots];
  }

  /** A failover makes any request fail. The wait goes on after an error that is no UserError. */
  private async tolerating<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      this.staging = undefined;
      this.run.end.throwIfAborted();
      throw isRefusal(error) ? new Error(messageOf(error)) : error;
    }
  }

  private async repairStranded(staging: Session, subscription: Subscription, slots: Slots): Promise<void> {
    const now = this.run.live.clock.now();
    const since = withoutSlot(subscription, slots).map((name) => [name, this.slotlessSince.get(name) ?? now] as const);
    this.slotlessSince = new Map(since);
    const stranded = since.filter(([, time]) => now - time >= strandedAfter).map(([name]) => name);
    if (stranded.length > 0) await this.repair(staging, stranded, 'a failover or a crash has interrupted the copy');
  }

  private async examineLog(staging: Session, { now, errors }: Subscription): Promise<void> {
    const { run, since = now } = this;
    if (now - Math.max(this.logReadAt, since) < logInterval) return;
    [this.logReadAt, this.errorsRead] = [now, errors];
    const all = await this.tolerating(async () => readFailures(staging, subscriptionName(run)));
    const failures = all.filter(({ time }) => time >= since);
    this.latest = failures.at(-1);
    const failure = lastingFailure(failures);
    if (failure === undefined) return;
    // a migration is the usual cause, and the error does not say so. An old server that is down is no news here
    if (!isUnconnected(failure)) await expectSameSchema(run);
    const { target } = failure;
    if (target !== undefined && !this.isOutage && !this.repaired.has(target)) {
      const tables = await this.tolerating(async () => tablesNamed(staging, target));
      await this.repair(staging, tables, failure.message);
      this.repaired.add(target);
      return;
    }
    throw new UserError(
      `the subscription fails again and again: ${terminalLine(failureText(failure))}; ${commandName('logs')} has the details. ` +
        `Remove the cause and run this command again. If that is not possible, ${startOver}, or move by dump`,
    );
  }

  private async repair(staging: Session, tables: readonly string[], cause: string): Promise<void> {
    this.run.report.note(`Copying ${someOf(tables)} again: ${cause}.`);
    await this.tolerating(async () => copyAgain(this.run, staging, tables));
    [this.since, this.latest] = [undefined, undefined];
    this.slotlessSince.clear();
  }
}

/** @param plain as PostgreSQL's errors name a table */
async function tablesNamed(staging: Session, plain: string): Promise<string[]> {
  const rows = await readRows<{ name: string }>(
    staging,
    `select c.oid::regclass::text as name from pg_class c join pg_namespace n on n.oid = relnamespace
      where nspname || '.' || relname = ${literal(plain)}`,
  );
  return rows.map(({ name }) => name);
}
