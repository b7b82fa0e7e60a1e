/** The controls of the campaigns' checker: it rejects what the guarantees forbid, and nothing else. It needs Go. */
import { describe, expect, it } from 'vitest';
import { absent, type Operation, type Request } from './campaign/history.js';
import { checkHistory } from './campaign/porcupine.js';

const read: Request = { kind: 'read', key: 1 };
const insert = (value: number): Request => ({ kind: 'insert', key: 1, expected: absent, value });
const update = (expected: number, value: number): Request => ({ kind: 'update', key: 1, expected, value });

/** Without a result it is unanswered. */
type Step = Request & { readonly timeline: number; readonly result: number | undefined };
const on = (timeline: number) => (request: Request, result?: number) => ({ ...request, timeline, result });
const [former, next] = [on(1), on(2)];

/** Each step ends before the next begins. An answer may be stale by one step. */
async function findingsIn(steps: readonly Step[], seconds?: number): Promise<string[]> {
  const history = steps.map(({ result, ...step }, index): Operation => {
    const sent = 10 * index;
    return { ...step, sent, ...(result !== undefined && { answer: { at: sent + 1, result } }) };
  });
  return (await checkHistory(history, 15, seconds)).map(({ kind }) => kind);
}

describe("the checker of the clients' history", () => {
  it.each(
    Object.entries({
      'an unanswered write that is lost': [former(insert(5)), next(read, absent)],
      'an unanswered write that shows late': [
        former(insert(5)),
        former(read, absent),
        next(insert(6), 0),
        next(read, 5),
      ],
      'a stale read within the lease': [next(insert(5), 1), former(read, absent)],
      'a stale update of no row within the lease': [next(insert(5), 1), former(update(5, 6), 0)],
    }),
  )('accepts %s', async (_, steps) => {
    expect(await findingsIn(steps)).toEqual([]);
  });

  it.each(
    Object.entries({
      'an acknowledged write that is lost': [former(insert(5), 1), next(read, absent)],
      'a conflict with a row that is taken back': [former(insert(5)), former(insert(6), 0), next(read, absent)],
      'an update of no row because of one that is taken back': [
        former(insert(5), 1),
        former(update(5, 6)),
        former(update(5, 7), 0),
        next(read, 5),
      ],
      'a read within the lease of a row that is taken back': [
        former(insert(5)),
        next(read, absent),
        former(read, 5),
        next(read, absent),
      ],
      'a stale read after the lease': [next(insert(5), 1), next(read, 5), former(read, absent)],
      'a stale read of a primary without a successor': [former(insert(5), 1), former(read, absent)],
      'a write of a deposed primary': [former(insert(5), 1), next(read, 6), former(update(5, 6), 1)],
    }),
  )('rejects %s', async (_, steps) => {
    expect(await findingsIn(steps)).toEqual(['untrue']);
  });

  it('reports a history for which its time runs out', async () => {
    const unanswered = Array.from({ length: 40 }, (_, index) => former(insert(index + 1)));
    expect(await findingsIn([...unanswered, next(read, 99)], 0.1)).toEqual(['unjudged']);
  });
});
