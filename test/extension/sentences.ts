/** Test programs in C, whose tests are sentences: core/check.h says how they report. */
import { describe, expect, test } from 'vitest';

/** How a program ended. */
export interface Outcome {
  readonly status: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

interface Sentence {
  text: string;
  /** The output of a failed test; undefined if it passed. */
  failure: string | undefined;
}

/** Parse a program's output. A test that starts but never ends has crashed. */
function sentencesOf(outcome: Outcome): Sentence[] {
  const sentences: Sentence[] = [];
  let lines: string[] = [];
  let running: string | undefined;
  for (const line of outcome.stdout.split('\n')) {
    const [, kind, text] = /^(run|ok|not ok) (.*)$/.exec(line) ?? [];
    if (kind === 'run') {
      running = text;
      lines = [];
    } else if (kind !== undefined && text !== undefined && text === running) {
      sentences.push({ text, failure: kind === 'ok' ? undefined : lines.join('\n') });
      running = undefined;
    } else {
      lines.push(line);
    }
  }
  if (running !== undefined) {
    sentences.push({ text: running, failure: `crashed (${outcome.status})\n${lines.join('\n')}\n${outcome.stderr}` });
  }
  return sentences;
}

/** Register each of the program's tests with Vitest. */
export function registerTests(program: string, outcome: Outcome): void {
  const sentences = sentencesOf(outcome);
  describe(program, () => {
    for (const { text, failure } of sentences) {
      test(text, () => {
        if (failure !== undefined) expect.fail(failure);
      });
    }
    test('has run some tests and ends as they did', () => {
      const expected = sentences.every(({ failure }) => failure === undefined) ? 0 : 1;
      expect(sentences.length).toBeGreaterThan(0);
      expect(outcome.status, outcome.stderr).toBe(expected);
    });
  });
}
