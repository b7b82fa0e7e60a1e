/** Hides planned changes from the clients of the poolers: their next transaction waits, or goes to another server. */
import { commandName } from '../../../base/commands.mjs';
import { messageOf, UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { found, notYet, waitUntil, type ProbeResult } from '../../lib/wait.js';
import { answeringObjects, type ClusterObjects, type Pooler } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import type { NodeView } from '../../access/view.js';
import { serverNameFor } from '../../access/pool-backends.js';
import { ofPooler, runIn, type PoolerCommand } from '../../access/image/client.js';
import {
  awaitMigrations,
  endMigrationsByForce,
  findMigrations,
  lateMigration,
  spareShortMigrations,
  type Obstacle,
} from './await-migrations.js';
import { endPoolTransactions, readPoolSessions, type PoolOnServer, type PoolSession } from './pool-sessions.js';

/** Milliseconds. */
const deadlines = { command: 15_000, openTransactions: 30_000 };
/** A pooler releases its clients by itself after this, in case this process dies. */
const holdSeconds = 15;
/** How long a standby that is about to stop gets no new transactions. */
const spareSeconds = 120;
/** Held clients wait this long for the transactions of others: drain_limit in images/pooler/pgraft-pooler. */
export const longTransactionSeconds = 5;
/** The second is for a long transaction that began just before the first. */
const mostHolds = 2;

export interface HoldOptions {
  readonly primary: NodeView;
  readonly objects: ClusterObjects;
  readonly report: Report;
  /** End the migrations and transactions that are in the way. @default false */
  readonly force?: boolean;
  /** The command that a refusal recommends. @default - a forced switchover for the pool, and none for a migration */
  readonly forcedCommand?: string | undefined;
  /** The clients of the pool for reads wait too. @default false */
  readonly withReads?: boolean;
}

/**
 * Runs `change` with no migration running and no transaction of the pool open. The pool resumes as soon as another server
 * is the primary.
 *
 * @throws UserError when a transaction does not end; `change` has not run then
 */
export async function withClientsHeld<T>(live: Live, options: HoldOptions, change: () => Promise<T>): Promise<T> {
  const { primary, objects, report, force = false, forcedCommand } = options;
  const readers = options.withReads === true ? poolersOf(objects, 'standby') : [];
  const pool = { poolers: [...poolersOf(objects, 'primary'), ...readers], node: primary };
  const hasPool = pool.poolers.length > 0;
  const migrations = { primary, report, forcedCommand };
  let late: Obstacle | undefined;
  for (let round = 1; ; round += 1) {
    // before the hold, so that no client waits for a migration
    await (force
      ? spareShortMigrations(live, primary, longTransactionSeconds)
      : awaitMigrations(live, migrations, late));
    try {
      if (hasPool) await holdPool(live, pool, options);
      // a migration outside the pool may have begun while the pool's transactions ended
      if (force) await endMigrationsByForce(live, migrations);
      else if (hasPool) late = await findMigrations(live, primary, true);
      if (late === undefined) return await change();
    } finally {
      await commandAll(live, pool, ['release']);
    }
    if (round === mostHolds) throw lateMigration(late, migrations);
  }
}

async function holdPool(live: Live, pool: PoolOnServer, options: HoldOptions): Promise<void> {
  const { report, force = false, forcedCommand = commandName('switchover', '--force') } = options;
  const fix = `end that transaction and run this again, or have it ended by ${forcedCommand}; nothing was changed`;
  const notes: string[] = [];
  await report
    .step('transactions through the pooler end', async (progress) =>
      force ? holdByForce(live, pool, { fix, progress }, notes) : holdPatiently(live, pool, { fix, progress }),
    )
    .finally(() => {
      for (const note of notes) report.note(note);
    });
}

interface Waiting {
  readonly fix: string;
  readonly progress: (line: string) => void;
}

/** Holds only after a trial in which nobody waits: the open transactions have ended, and none has become a long one. */
async function holdPatiently(live: Live, pool: PoolOnServer, waiting: Waiting): Promise<void> {
  const { clock } = live;
  const until = clock.now() + deadlines.openTransactions;
  for (let holds = 1; ; holds += 1) {
    let stillOpen = followFirst();
    let lastLong = '';
    const trial = async (): Promise<ProbeResult<true>> => {
      const open = await openTransactions(live, pool);
      if (open.some(isLong)) {
        stillOpen = followFirst();
        lastLong = names(open.filter(isLong));
        return notYet(lastLong);
      }
      const left = stillOpen(open);
      return left.length === 0 ? found(true) : notYet(names(left) + (lastLong && `; before that, ${lastLong}`));
    };
    await waitUntil("the pool's open transactions to end", trial, { ...waiting, clock, deadline: until - clock.now() });
    if (await hold(live, pool)) return;
    await commandAll(live, pool, ['release']);
    if (holds === mostHolds || clock.now() >= until) {
      // a transaction that has outlasted the hold is a long one by now
      const left = (await openTransactions(live, pool).catch(() => [])).filter(isLong);
      const poolers = pool.poolers.map(({ container }) => container).join(' or ');
      const who = names(left) || `a client keeps its connection of ${poolers} in use`;
      throw new UserError(`the poolers could not pause all their clients: ${who}; ${waiting.fix}`);
    }
  }
}

/** Short transactions may still finish. Long ones are ended once clients are held, so that a retry waits like all others. */
async function holdByForce(live: Live, pool: PoolOnServer, waiting: Waiting, notes: string[]): Promise<void> {
  const stillOpen = followFirst();
  const decided = async (): Promise<ProbeResult<PoolSession[]>> => {
    const open = await openTransactions(live, pool);
    const young = stillOpen(open).filter((one) => !isLong(one));
    return young.length === 0 ? found(open.filter(isLong)) : notYet(names(young));
  };
  const options = { ...waiting, clock: live.clock, deadline: deadlines.openTransactions };
  const long = await waitUntil("the pool's open transactions to end", decided, options);
  const holding = hold(live, pool);
  if (long.length > 0 && (await comesIntoForce(live, pool, holding))) {
    notes.push(...(await end(live, pool, longTransactionSeconds, names(long))));
  }
  if (!(await holding)) notes.push(...(await end(live, pool, 0, 'the open transactions of the pool')));
}

/** @returns true as soon as clients are held; false if `holding` is settled before that is seen */
async function comesIntoForce(live: Live, pool: PoolOnServer, holding: Promise<unknown>): Promise<boolean> {
  const settled = holding.then(() => false as const);
  for (;;) {
    const states = await Promise.race([settled, commandAll(live, pool, ['state'])]);
    if (states === false) return false;
    if (states.length > 0 && states.every((state) => state.includes('held=yes'))) return true;
    await live.clock.sleep(20);
  }
}

/**
 * A failure does not stop the change, which ends these sessions anyway. The server may have ended them without answering.
 *
 * @returns the lines for the report
 */
async function end(live: Live, pool: PoolOnServer, seconds: number, expected: string): Promise<string[]> {
  try {
    return (await endPoolTransactions(live, pool, seconds)).map((who) => `ended by --force: ${who}`);
  } catch (error) {
    return [`possibly ended by --force (not confirmed: ${messageOf(error)}): ${expected}`];
  }
}

/** Clients are held until their release. @returns false if a transaction is still open */
async function hold(live: Live, pool: PoolOnServer): Promise<boolean> {
  // a pooler that does not answer serves no clients, and must not block the change
  return !(await commandAll(live, pool, ['hold', String(holdSeconds)])).includes('busy');
}

/** @returns a filter for the transactions that were open at its first call */
function followFirst(): (open: readonly PoolSession[]) => PoolSession[] {
  let first: ReadonlySet<string> | undefined;
  return (open) => {
    const keys = (first ??= new Set(open.map(({ key }) => key)));
    return open.filter(({ key }) => keys.has(key));
  };
}

async function openTransactions(live: Live, pool: PoolOnServer): Promise<PoolSession[]> {
  return (await readPoolSessions(live, pool)).filter(({ seconds }) => seconds !== undefined);
}

function isLong({ seconds = 0 }: PoolSession): boolean {
  return seconds >= longTransactionSeconds;
}

function names(sessions: readonly PoolSession[]): string {
  return sessions.map(({ who }) => who).join('; ');
}

/**
 * Sends no new reads to `node`, and waits up to half a minute for those that it has. This ends when the server restarts,
 * so call it again for a former primary after its switchover.
 */
export async function spareStandby(live: Live, node: Pick<NodeView, 'container' | 'endpoint'>): Promise<void> {
  const pool = { poolers: poolersOf(await answeringObjects(live.prefix, live.docker), 'standby'), node };
  const name = pool.poolers[0] && serverNameFor(pool.poolers[0], node);
  if (name === undefined || (await commandAll(live, pool, ['spare', name, String(spareSeconds)])).length === 0) return;
  const until = live.clock.now() + deadlines.openTransactions;
  while (live.clock.now() < until) {
    const open = await readPoolSessions(live, pool).catch(() => []);
    if (open.length === 0) return;
    if (open.every(({ seconds }) => seconds === undefined) && (await hasNoOtherServer(live, pool, name))) return;
    await live.clock.sleep(100);
  }
}

/** A pooler disconnects a client with a kept connection only for another server, so waiting would not end that session. */
async function hasNoOtherServer(live: Live, pool: PoolOnServer, name: string): Promise<boolean> {
  const targets = (await commandAll(live, pool, ['state'])).map((state) => /^target=(.*)$/m.exec(state)?.[1]);
  return targets.length > 0 && targets.every((target) => target === '' || target === name);
}

function poolersOf({ poolers = [] }: ClusterObjects, leads: Pooler['leads']): Pooler[] {
  return poolers.filter((pooler) => pooler.leads === leads && pooler.status === 'running');
}

/** @returns the outputs of those that succeeded */
async function commandAll(live: Live, { poolers }: PoolOnServer, args: PoolerCommand): Promise<string[]> {
  const outputs = await Promise.all(poolers.map(async (pooler) => command(live, pooler, args)));
  return outputs.filter((output) => output !== undefined);
}

/**
 * Returns as soon as the command has printed its one line, because clients may be waiting and docker exec is slow to exit.
 *
 * @returns the command's output; undefined if it failed
 */
async function command({ docker }: Live, { container }: Pooler, args: PoolerCommand): Promise<string | undefined> {
  return new Promise((resolve) => {
    let output = '';
    const onOutput = (text: string) => {
      output += text;
      if (output.endsWith('\n')) resolve(output.trim());
    };
    void runIn(docker, container, ofPooler(...args), { deadline: deadlines.command, onOutput })
      .then(
        ({ ok, stdout }) => (ok ? stdout.trim() : undefined),
        () => undefined,
      )
      .then(resolve);
  });
}
