/**
 * Makes the copy equal to the old database, and proves it. All that can be done or refused before the outage comes first.
 * The comparison cannot, because a subscription can miss changes without any error.
 */
import prettyMs from 'pretty-ms';
import { readRows, type Session } from '../../../access/programs.js';
import { messageOf, UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { someOf } from '../../../preflight/findings.js';
import { compareCopy, CopyDiffersError, type Compared } from '../compare/compare-copy.js';
import { copyRest } from '../load/copy.js';
import { primarySessions } from '../primary.js';
import type { Import } from '../types.js';
import { copyAgain, freeze, resume, subscriptionSql } from './control.js';
import { catchUp } from './follow.js';
import { moveByDump, subscribeAgain } from './names.js';
import { expectIntact, readSlots, readSubscription } from './progress.js';
import { expectSameSchema } from './schema.js';
import { readTables } from './tables.js';

/** Milliseconds of catching up that are not worth another round, and that are too many for an outage. */
const [shortLag, longLag] = [2_000, 60_000];
/** The old database is reopened only afterwards. */
const resumeDeadline = 30_000;

/** A copy that is at most a short way behind the old database. */
export interface CaughtUp {
  /** The staging database on the server that was the primary last. */
  readonly staging: Session;
  /** The subscribed tables. */
  readonly copied: readonly string[];
}

/** The part of a cut-over that comes before the outage. */
export async function prepareCutOver(run: Import): Promise<CaughtUp> {
  return run.report.step('the copy catches up with the old database', async (progress) => {
    let staging = await run.primary(run.staging);
    const copied = await expectReady(run, staging);
    const round = async () => {
      staging = await catchUp(run, { progress, staging });
    };
    await reduceLag(round, run.live.clock);
    // the wait may have taken hours
    await expectSameSchema(run);
    return { staging, copied };
  });
}

/**
 * The clients are locked out. After a success the subscription is paused, and the caller must end it. After a failure it
 * goes on, so the cut-over can be tried again.
 *
 * @param lastChecks run after the comparison. The subscription goes on also if they refuse
 */
export async function cutOver(
  run: Import,
  { staging: former, copied }: CaughtUp,
  lastChecks: () => Promise<void>,
): Promise<{ notes: readonly string[]; totals: Compared }> {
  const staging = await run.report.step('the last changes are applied', async (progress) =>
    catchUp(run, { progress, isOutage: true, staging: former }),
  );
  // a migration may have run until the lock-out. This check runs beside the other steps
  const hasSameSchema = expectSameSchema(run);
  hasSameSchema.catch(() => undefined);
  try {
    await freeze(run, staging);
    const { notes } = await copyRest(run, { copied });
    const totals = await compareCopy(run);
    await hasSameSchema;
    await lastChecks();
    return { notes, totals };
  } catch (error) {
    const differing = error instanceof CopyDiffersError ? error.tables : [];
    const isCopying = await followAgain(run, differing);
    if (!isCopying || !(error instanceof CopyDiffersError)) throw error;
    throw new UserError(
      `${error.message}\nThe subscription copies those tables again, and the next --cut-over waits for them before its outage.`,
    );
  }
}

/** @returns the subscribed tables */
async function expectReady(run: Import, staging: Session): Promise<string[]> {
  const [subscription, slots] = await Promise.all([readSubscription(run, staging), readSlots(run)]);
  expectIntact(subscription, slots);
  await expectSameSchema(run);
  const unpublished = (await readTables(run)).filter(({ isPublished }) => !isPublished).map(({ name }) => name);
  if (unpublished.length > 0)
    throw new UserError(
      `the subscription does not follow ${terminalLine(someOf(unpublished))}, as happens to a table that is dropped and created again; ${subscribeAgain}`,
    );
  const select = `select srrelid::regclass::text as name from pg_subscription_rel where srsubid = ${subscriptionSql(run)}`;
  return (await readRows<{ name: string }>(staging, select)).map(({ name }) => name);
}

/** Each round applies what was written during the round before. The outage has to wait for one more. */
export async function reduceLag(round: () => Promise<void>, clock: { now(): number }): Promise<void> {
  for (let before = Infinity; ;) {
    const start = clock.now();
    await round();
    const took = clock.now() - start;
    if (took <= shortLag) return;
    if (took > 0.8 * before) {
      if (took <= longLag) return;
      throw new UserError(
        `the cluster stays ${prettyMs(took)} behind the old database, and the outage would be that much longer; ` +
          `try again when the application writes less, or ${moveByDump}`,
      );
    }
    before = took;
  }
}

/** It also runs after Ctrl-C, because the old server keeps WAL for a paused subscription. @returns whether it copies tables */
async function followAgain(run: Import, differing: readonly string[]): Promise<boolean> {
  try {
    const staging = await primarySessions(run.live, AbortSignal.timeout(resumeDeadline))(run.staging);
    if (differing.length > 0) await copyAgain(run, staging, differing);
    const { ready = 0, tables = 0 } = (await readSubscription(run, staging)) ?? {};
    await resume(run, staging);
    return ready < tables;
  } catch (error) {
    run.report.note(
      `The subscription was not resumed (${messageOf(error)}). The old server keeps WAL for it until you ${subscribeAgain}, or with --abandon.`,
    );
    return false;
  }
}
