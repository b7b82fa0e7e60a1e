/** Shows requests and answers in few lines. */
import type { Exchange } from './transcript.js';

function compact(text: string, width: number): string {
  const short = text
    .replace(/(.)\1{19,}/gs, (run, character: string) => `${character}{${run.length}}`)
    .replace(/[^ -~]/g, (character) => (character === '\0' ? '·' : `\\${character.charCodeAt(0).toString(16)}`));
  return short.length > width ? `${short.slice(0, width)}…` : short;
}

function shownAnswers(answers: readonly string[], width: number): string {
  const shown = answers.map((answer) => compact(answer, width));
  if (shown.length > 6) shown.splice(3, shown.length - 6, `(${shown.length - 6} more)`);
  return shown.join('  ') || '(nothing)';
}

/** The last `count` exchanges before the one with the index `end`. */
export function shownHistory(exchanges: readonly Exchange[], end: number, count: number): string {
  const lines = exchanges.slice(0, end).map(({ request, answers, isSkipped, sentAfter }, index) => {
    const outcome = isSkipped ? '(skipped)' : shownAnswers(answers, 30);
    // + marks a request that was sent while an earlier one was unanswered
    return `  ${index}${sentAfter < index ? '+' : ' '} ${compact(request.words, 130)} → ${outcome}`;
  });
  return lines.slice(-count).join('\n');
}

/** Shows both lists from their first different answer on, and a long answer from shortly before the difference. */
export function shownDifference(direct: readonly string[], pool: readonly string[]): string {
  let first = 0;
  while (first < direct.length && direct[first] === pool[first]) first++;
  const [expected = '', got = ''] = [direct[first], pool[first]];
  let same = 0;
  while (same < expected.length && expected[same] === got[same]) same++;
  const cut = (answer: string, index: number) =>
    index === 0 && same > 100 ? `${answer.charAt(0)}...${answer.slice(same - 60)}` : answer;
  const shown = (answers: readonly string[]) => shownAnswers(answers.slice(first).map(cut), 200);
  return `  after ${first} equal answers\n  direct: ${shown(direct)}\n  pool:   ${shown(pool)}`;
}
