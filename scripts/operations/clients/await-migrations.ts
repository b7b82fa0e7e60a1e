/** Keeps a planned move or restart of the primary from breaking a migration without a word. */
import type { Live } from '../../access/open.js';
import { isRefusal, messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { endMigrations, readMigrations, type Primary } from './migration-sessions.js';

/** Milliseconds. */
const deadline = 30_000;
/** Milliseconds. A tool commits each of its steps, so the end of one transaction is not yet the end of its migration. */
const quietFor = 2_000;
/** Milliseconds between polls, which have to catch some of such steps. */
const polling = { every: 50, longestPause: 100 };
const unchanged = 'nothing was changed';

/** A migration is in the way, or the primary does not tell whether one is. */
export class MigrationError extends UserError {}

export interface MigrationOptions {
  readonly primary: Primary;
  readonly report: Report;
  /** The command that a refusal recommends. @default - there is none */
  readonly forcedCommand?: string | undefined;
  /** What a refusal says of the cluster. @default nothing was changed */
  readonly left?: string | undefined;
  /** Only warn of a primary that does not answer, because its restart may be the remedy. @default false */
  readonly isRestart?: boolean;
}

export interface Obstacle {
  readonly text: string;
  /** False if the primary did not answer. */
  readonly isKnown: boolean;
}

type Tools = Pick<Live, 'sql' | 'clock'>;

/** One look. @param isFirm clients are waiting @returns undefined if no migration runs */
export async function findMigrations(live: Tools, primary: Primary, isFirm = false): Promise<Obstacle | undefined> {
  try {
    const running = await readMigrations(live, primary, isFirm);
    return running.length === 0 ? undefined : { text: running.map(({ who }) => who).join('; '), isKnown: true };
  } catch (error) {
    return { text: `${primary.container} does not tell whether a migration runs: ${messageOf(error)}`, isKnown: false };
  }
}

/**
 * Returns at once, and reports nothing, if no migration runs.
 *
 * @param seen what the caller has just found @default - it looks
 * @throws MigrationError that names the sessions
 */
export async function awaitMigrations(live: Tools, options: MigrationOptions, seen?: Obstacle): Promise<void> {
  const { clock } = live;
  const { primary, report, left = unchanged, isRestart = false } = options;
  const first = seen ?? (await findMigrations(live, primary));
  if (first === undefined) return;
  let last = { ...first, at: clock.now() };
  let isQuiet = false;
  const probe = async (): Promise<ProbeResult<true>> => {
    isQuiet = false;
    const now = await findMigrations(live, primary);
    if (now !== undefined) last = { ...now, at: clock.now() };
    isQuiet = now === undefined;
    return isQuiet && clock.now() - last.at >= quietFor ? found(true) : notYet(last.text);
  };
  const waiting = { ...polling, clock, fix: left, deadline: () => deadline + (isQuiet ? quietFor : 0) };
  try {
    await report.step(`migrations on ${primary.container} end`, async (progress) =>
      waitUntil('migrations to end', probe, { ...waiting, progress }),
    );
  } catch (error) {
    if (!isRefusal(error)) throw error;
    if (last.isKnown || !isRestart) throw new MigrationError(`${error.message}. ${remedy(last, options)}`);
    report.note(`warning: ${last.text}; its restart ends any that does`);
  }
}

/** The refusal for what a look after the wait has found. */
export function lateMigration(late: Obstacle, options: MigrationOptions): MigrationError {
  const { left = unchanged } = options;
  return new MigrationError(
    `the last look for migrations has found this: ${late.text}; ${left}. ${remedy(late, options)}`,
  );
}

function remedy({ isKnown }: Obstacle, { primary, forcedCommand }: MigrationOptions): string {
  if (!isKnown) {
    const forced = forcedCommand === undefined ? '' : `, or go on without the answer by ${forcedCommand}`;
    return `Run this again when ${primary.container} answers${forced}`;
  }
  const forced = forcedCommand === undefined ? '' : `by ${forcedCommand}, or `;
  return (
    'Let the migration finish, or pause an application that keeps changing the schema, and run this again. ' +
    `You can also end the migration ${forced}by select pg_terminate_backend(<process>) on ${primary.container}`
  );
}

/** For `--force`: a transaction that is younger than `seconds` may still finish. */
export async function spareShortMigrations(live: Tools, primary: Primary, seconds: number): Promise<void> {
  const until = live.clock.now() + 1000 * seconds;
  while (live.clock.now() < until) {
    const running = await readMigrations(live, primary, true).catch(() => []);
    if (running.every((one) => one.seconds >= seconds)) return;
    await live.clock.sleep(polling.longestPause);
  }
}

/** For `--force`. A failure does not stop the change, which ends these sessions anyway. */
export async function endMigrationsByForce(live: Tools, { primary, report }: MigrationOptions): Promise<void> {
  try {
    for (const who of await endMigrations(live, primary)) report.note(`ended by --force: ${who}`);
  } catch (error) {
    report.note(`possibly ended by --force (not confirmed: ${messageOf(error)}): any migration that was running`);
  }
}
