/**
 * Sends a recorded session to the pool, and compares the answers. A server's answers do not depend on when the bytes
 * arrive, so the replay also splits its writes, runs ahead of the answers, and waits in the middle of a message.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type pg from 'pg';
import { allowances, isSameAnswer, masked, misspelledParameters } from './allowed.js';
import { Dice } from './dice.js';
import { Line } from './line.js';
import { awaitAnswers, type Recording, type Run } from './record.js';
import { shownDifference, shownHistory } from './report.js';
import type { Step } from './scene.js';

export interface Verdict {
  /** How many requests got the right answers. */
  compared: number;
  /** The name of each allowed difference that has occurred. */
  readonly allowed: string[];
  difference?: string;
}

const isSame = (direct: readonly string[], pool: readonly string[]) =>
  direct.length === pool.length && direct.every((answer, index) => isSameAnswer(answer, pool[index] ?? ''));

/** The order of the ParameterStatus messages in a row has no meaning. */
function ordered(answers: readonly string[]): string[] {
  const statuses = answers.filter((answer) => answer.startsWith('S')).sort();
  return answers.map((answer) => (answer.startsWith('S') ? (statuses.shift() ?? '') : answer));
}

class Comparison {
  readonly verdict: Verdict = { compared: 0, allowed: [] };
  readonly #misspelled: readonly string[];

  constructor(
    private readonly recording: Recording,
    private readonly line: Line,
    private readonly history: number,
  ) {
    this.#misspelled = misspelledParameters(recording.startup, recording.greeting);
  }

  hasSameGreeting(): boolean {
    const [direct, pool] = [this.#comparable(this.recording.greeting), this.#comparable(this.line.greeting)];
    if (!isSame(direct, pool)) this.verdict.difference = `  the login\n${shownDifference(direct, pool)}`;
    return this.verdict.difference === undefined;
  }

  /** Compares the exchanges that have become complete, and the open one if the connection has ended. */
  mayGoOn(): boolean {
    const { verdict, recording, line } = this;
    const { exchanges, complete, unasked } = line.transcript;
    const ending = line.ending === undefined ? [] : [`(${line.ending})`];
    for (; verdict.compared < complete + ending.length; verdict.compared++) {
      const index = verdict.compared;
      const [direct, pool] = [recording.exchanges[index], exchanges[index]];
      const expected = this.#comparable(direct?.answers ?? []);
      const got = [...this.#comparable(pool?.answers ?? unasked), ...(index === complete ? ending : [])];
      if (isSame(expected, got)) continue;
      const earlier = recording.exchanges.slice(0, index);
      const allowance = direct && pool && allowances.find((one) => one.applies({ direct, pool, earlier }));
      if (allowance) verdict.allowed.push(allowance.name);
      else
        verdict.difference = `${shownHistory(exchanges, index + 1, this.history)}\n${shownDifference(expected, got)}`;
      if (!allowance?.goesOn) return false;
    }
    return true;
  }

  #comparable(answers: readonly string[]): string[] {
    return ordered(masked(answers, this.#misspelled));
  }
}

async function writeInPieces(line: Line, bytes: Buffer, dice: Dice): Promise<void> {
  const cut = () => dice.between(0, dice.oneIn(3) ? Math.min(bytes.length, 12) : bytes.length);
  let start = 0;
  for (const end of dice.several(0, dice.pick([0, 0, 1, 4]), cut).sort((a, b) => a - b)) {
    await line.write(bytes.subarray(start, end));
    // no answer tells when the pool has read a piece, and without a gap it would often read two as one
    await pause(1);
    start = end;
  }
  await line.write(bytes.subarray(start));
}

const isNotification = (step: Step | undefined) => step?.requests[0]?.type === 'A';

export async function replay(pool: pg.ClientConfig, recording: Recording, run: Run): Promise<Verdict> {
  const { session, startup, steps, farewell } = recording;
  const dice = new Dice(`${run.seed} ${session} replay`);
  const patience = dice.pick([2, 5, 20]);
  const line = await Line.open(pool, startup, run.deadline);
  const comparison = new Comparison(recording, line, run.history);
  try {
    if (!comparison.hasSameGreeting()) return comparison.verdict;
    let sentAhead = 0;
    for (const [index, step] of steps.entries()) {
      const next = steps[index + 1];
      const following = next?.requests[0]?.bytes ?? Buffer.alloc(0);
      const most = Math.max(0, Math.min(following.length - 1, dice.pick([4, 20, Infinity])));
      const ahead = following.subarray(0, dice.oneIn(8) ? dice.between(0, most) : 0);
      for (const request of step.requests) line.transcript.sent(request);
      const bytes = Buffer.concat([...step.requests.map((request) => request.bytes), ahead]);
      await writeInPieces(line, bytes.subarray(sentAhead), dice);
      sentAhead = ahead.length;
      const mayRunAhead = next !== undefined && !isNotification(step) && !isNotification(next);
      if (!(mayRunAhead && dice.oneIn(patience))) await awaitAnswers(line, step, run);
      if (!comparison.mayGoOn()) return comparison.verdict;
    }
    await line.write(farewell);
    return comparison.verdict;
  } finally {
    line.destroy();
  }
}
