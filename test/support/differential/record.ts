/** Draws a session while it runs on a direct connection, and keeps the steps and the answers. */
import type pg from 'pg';
import { copyIn, unfinishedCopy } from './copying.js';
import { Dice } from './dice.js';
import type { Fixture } from './fixture.js';
import { Line, type Parameters } from './line.js';
import {
  cursors,
  deallocate,
  manyStatements,
  pipeline,
  simple,
  suspendedPortal,
  transaction,
  wideBatch,
} from './pipelines.js';
import { shownHistory } from './report.js';
import { bind, execute, flush, parse, query, sync, terminate } from './requests.js';
import { command, step, type Scene, type Stage, type Step } from './scene.js';
import { readSettings, startupParameters } from './settings.js';
import { keepingScenes, readState, sequences, settings, sharedText } from './state.js';
import { padding } from './statements.js';
import type { Exchange } from './transcript.js';

/** What all sessions of a run have in common. */
export interface Run {
  readonly seed: number;
  readonly fixture: Fixture;
  readonly hasState: boolean;
  /** Milliseconds for which a client waits for its next answer. */
  readonly deadline: number;
  /** How many of a session's last requests a report shows. */
  readonly history: number;
}

export interface Recording {
  readonly session: number;
  readonly startup: Parameters;
  readonly greeting: readonly string[];
  readonly steps: readonly Step[];
  readonly exchanges: readonly Exchange[];
  /** The last bytes that the client sends to the pool. It then closes its socket without waiting for an answer. */
  readonly farewell: Buffer;
}

function* scenes(stage: Stage): Generator<Step, void, void> {
  const { dice, session, hasState, transcript } = stage;
  // some sessions leave their settings alone, and many keep no connection, so that all kinds of clients meet
  const ofState: [number, Scene][] = [
    [dice.pick([0, 6, 12]), settings],
    [4, sharedText],
    [2, sequences],
    ...(dice.oneIn(2) ? keepingScenes : []).map((scene): [number, Scene] => [dice.between(0, 3), scene]),
  ];
  const choices: [number, Scene][] = [
    [12, pipeline],
    [3, simple],
    [2, transaction],
    [1, deallocate],
    [1, cursors],
    [1, suspendedPortal],
    [1, wideBatch],
    [4, copyIn],
    ...(hasState ? ofState : []),
  ];
  if (session % 8 === 0) yield* manyStatements(stage);
  for (let left = dice.between(2, 30); left > 0; left--) {
    yield* dice.weighted(choices)(stage);
    // a client that stays in its transaction shares nothing
    if (transcript.status !== 'I' && !dice.oneIn(3)) yield command(stage, dice.pick(['commit', 'rollback']));
  }
  yield step(...['rollback', ...(hasState ? [readSettings, readState] : [])].map(query));
}

function farewell(stage: Stage): Buffer {
  const { dice } = stage;
  if (dice.oneIn(3)) return terminate.bytes;
  const requests = dice.pick([
    () => unfinishedCopy(stage),
    () => [query('begin'), query(`lock ${stage.fixture.schema}.written in access share mode`)],
    () => [parse('last', 'select 1'), bind('last'), execute(), flush],
    () => [query('select 1'), parse('last', `select ${padding(dice.size())}`), sync],
    () => [query("select repeat('r', 5000) from generate_series(1, 200)")],
  ])();
  const bytes = Buffer.concat(requests.map((request) => request.bytes));
  return dice.oneIn(2) ? bytes : bytes.subarray(0, dice.between(0, bytes.length));
}

/** @returns false if the connection has ended first */
export async function awaitAnswers(line: Line, { requests, awaitsFailure }: Step, run: Run): Promise<boolean> {
  const { transcript } = line;
  for (const { type, sql = '' } of requests) if (type === 'A') await run.fixture.run(sql);
  return line.until(() => transcript.isAnswered || (!awaitsFailure && transcript.awaitsData), run.deadline);
}

/** @throws Error if the direct connection ends, which means that the sequence was not valid */
export async function record(direct: pg.ClientConfig, session: number, run: Run): Promise<Recording> {
  const { seed, fixture, hasState, deadline } = run;
  const dice = new Dice(`${seed} ${session}`);
  const startup = hasState ? startupParameters(dice) : {};
  const line = await Line.open(direct, startup, deadline);
  const { transcript, greeting } = line;
  const stage = { dice, fixture, session, hasState, transcript };
  const steps: Step[] = [];
  try {
    for (const next of scenes(stage)) {
      steps.push(next);
      for (const request of next.requests) transcript.sent(request);
      await line.write(Buffer.concat(next.requests.map(({ bytes }) => bytes)));
      if (await awaitAnswers(line, next, run)) continue;
      const history = shownHistory(transcript.exchanges, transcript.complete + 1, run.history);
      throw new Error(`seed ${seed}, session ${session}: the direct connection is ${line.ending ?? ''}\n${history}`);
    }
    // the server closes the socket only after it has freed the session's locks
    await line.write(terminate.bytes);
    await line.until(() => false, deadline);
  } finally {
    line.destroy();
  }
  return { session, startup, greeting, steps, exchanges: transcript.exchanges, farewell: farewell(stage) };
}
