/**
 * The differential test of a pool. Seeded sessions first run on direct connections. Several clients then send the same
 * messages to the pool at once, and each must get the same answers, apart from the differences in allowed.ts.
 */
import type pg from 'pg';
import { messageOf } from '../../../scripts/lib/errors.js';
import { wide } from '../eventually.js';
import { Fixture } from './fixture.js';
import { record } from './record.js';
import { replay } from './replay.js';

export interface Trial {
  readonly pool: pg.ClientConfig;
  /** The same role and database at the session address. The role needs CREATE and TEMPORARY on the database. */
  readonly direct: pg.ClientConfig;
  /** It fixes what each session sends, but not how the sessions interleave. */
  readonly seed: number;
  readonly sessions: number;
  /** How many sessions run at once. @default 6 */
  readonly clients?: number;
  /** Whether the sessions change their settings and create other state. @default true */
  readonly hasState?: boolean;
  /** Milliseconds for which a client waits for its next answer. @default wide */
  readonly deadline?: number;
  /** How many of a session's last requests a report shows. @default 16 */
  readonly history?: number;
}

export interface Outcome {
  /** A report for each session that got a wrong answer. */
  readonly differences: readonly string[];
  /** How many requests got the right answers. */
  readonly compared: number;
  /** The name of each allowed difference that has occurred. */
  readonly allowed: readonly string[];
}

async function byClients<T, R>(clients: number, items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const queue = items.entries();
  const results: R[] = [];
  const client = async () => {
    for (const [index, item] of queue) results[index] = await work(item);
  };
  // all clients must have ended before the caller removes their tables
  for (const end of await Promise.allSettled(Array.from({ length: clients }, client)))
    if (end.status === 'rejected') throw end.reason;
  return results;
}

export async function compareWithDirect(trial: Trial): Promise<Outcome> {
  const { pool, direct, seed, sessions, clients = 6, hasState = true, deadline = wide, history = 16 } = trial;
  const fixture = await Fixture.create(direct, sessions, deadline);
  const run = { seed, fixture, hasState, deadline, history };
  const outcome = { differences: [] as string[], compared: 0, allowed: [] as string[] };
  try {
    const numbers = Array.from({ length: sessions }, (_, session) => session);
    const recordings = await byClients(clients, numbers, async (session) => record(direct, session, run));
    await fixture.reset();
    await byClients(clients, recordings, async (recording) => {
      const { compared, allowed, difference } = await replay(pool, recording, run);
      outcome.compared += compared;
      outcome.allowed.push(...allowed);
      const title = `seed ${seed}, session ${recording.session}, startup ${JSON.stringify(recording.startup)}`;
      if (difference !== undefined) outcome.differences.push(`${title}\n${difference}`);
    });
  } finally {
    await fixture.remove().catch((error: unknown) => {
      outcome.differences.push(`seed ${seed}: a lock has outlived its client: ${messageOf(error)}`);
    });
  }
  return outcome;
}
