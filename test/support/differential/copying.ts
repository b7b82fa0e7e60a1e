/** The scene of COPY FROM STDIN. COPY TO STDOUT needs nothing from the client, so it is one of the pipelines' statements. */
import { afterCopyByExecute, momentary } from './allowed.js';
import {
  bind,
  copyData,
  copyDone,
  copyFail,
  execute,
  flush,
  parse,
  query,
  sync,
  syncInsideCopy,
  type Request,
} from './requests.js';
import { step, type Scene, type Stage } from './scene.js';
import { hasAnswer } from './transcript.js';

/** A message may end in the middle of a row. */
function rows({ dice, session }: Stage): Request[] {
  const data = dice.several(0, 6, (n) => `${session}\t${n}\t${'x'.repeat(dice.size())}\n`).join('');
  const cuts = [0, ...dice.several(0, 4, () => dice.between(0, data.length)).sort((a, b) => a - b)];
  return cuts.map((start, index) => copyData(data.slice(start, cuts[index + 1])));
}

export const copyIn: Scene = function* (stage) {
  const { dice, fixture, session, transcript } = stage;
  // the server refuses a missing table before its CopyInResponse, and a view after it
  const table = dice.weighted([
    [6, 'written'],
    [1, 'missing'],
    [1, 'no_table'],
  ]);
  // marked, so that no pipeline binds it later and sends no data
  const sql = momentary(`copy ${fixture.schema}.${table} from stdin`);
  const byExecute = [parse('', sql), bind(''), execute()];
  const { start, end } = dice.pick([
    { start: [query(sql)], end: [] },
    { start: [query(`select 1; ${sql}; select 2`)], end: [] },
    { start: [...byExecute, table === 'no_table' ? sync : syncInsideCopy], end: afterCopyByExecute },
    { start: [...byExecute, flush], end: [sync] },
  ]);
  const first = transcript.exchanges.length;
  yield { requests: start, awaitsFailure: table === 'no_table' };
  const wasAsked = transcript.exchanges.slice(first).some((exchange) => hasAnswer(exchange, 'G'));
  // a client that goes on although nobody has asked for its data stands for one that sends without waiting
  if (!wasAsked && dice.oneIn(3)) {
    yield step(sync);
    return;
  }
  yield step(...rows(stage), ...(dice.oneIn(6) ? [flush] : []));
  if (dice.oneIn(3)) {
    yield { requests: [copyData(`${session}\tno number\t\n`)], awaitsFailure: true };
    for (let late = dice.between(0, 3); late > 0; late--) yield step(...rows(stage));
  }
  yield step(dice.oneIn(5) ? copyFail : copyDone, ...end);
};

/** What a client has sent of a COPY when it vanishes. */
export function unfinishedCopy(stage: Stage): Request[] {
  const bad = stage.dice.oneIn(2) ? [copyData('no number\n')] : [];
  return [query(`copy ${stage.fixture.schema}.written from stdin`), ...bad, ...rows(stage)];
}
