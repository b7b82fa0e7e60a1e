import { describe, expect, it } from 'vitest';
import type { DataVersion } from '../../../../../scripts/access/data-versions.js';
import { expectSameCheckpoint } from '../../../../../scripts/operations/upgrade/convert.js';
import { decide } from '../../../../../scripts/operations/upgrade/decide.js';

const marked = [1, 2, 3];
const states = {
  old: { version: 17 },
  marked: { version: 17, marked, isReady: false },
  ready: { version: 17, marked, isReady: true },
  new: { version: 18 },
  empty: { version: undefined },
  silent: { version: undefined, problem: 'no answer' },
  lost: undefined,
} satisfies Record<string, Omit<DataVersion, 'id' | 'volume'> | undefined>;

type State = keyof typeof states;

/** The primary's first. */
function decisionFor(servers: string) {
  return decide(
    (servers.split(' ') as State[]).flatMap((name, index) => {
      const state = states[name];
      return state === undefined ? [] : [{ id: index + 1, volume: `v${index + 1}`, ...state }];
    }),
  );
}

describe('an interrupted upgrade', () => {
  it.each([
    ['old old old', 'nothing', ''],
    ['new new empty', 'nothing', ''],
    ['old silent old', 'nothing', ''],
    ['marked ready marked', 'wait', '1 3'],
    ['new ready ready', 'finish', '2 3'],
    ['lost new ready', 'finish', '3'],
    ['new silent ready', 'finish', '3'],
    ['old ready old', 'undo', '2'],
    ['old ready silent', 'undo', '2'],
    ['lost ready ready', 'undo', '2 3'],
    ['empty ready ready', 'undo', '2 3'],
  ])('%s: %s %s', (servers, kind, ids) => {
    const decision = decisionFor(servers);
    expect(decision.kind).toBe(kind);
    expect('servers' in decision ? decision.servers.map(({ id }) => id).join(' ') : '').toBe(ids);
  });

  it.each([
    ['silent ready ready', 'v1: no answer'],
    ['lost ready silent', 'v3: no answer'],
    ['lost ready lost', 'may have had writes of PostgreSQL 18'],
    ['empty ready empty', 'may have had writes of PostgreSQL 18'],
    ['new old old', 'v1 has data of PostgreSQL 18, and v2, v3 has gone on with 17'],
  ])('%s is not decided', (servers, cause) => {
    expect(decisionFor(servers)).toEqual({ kind: 'stop', reason: expect.stringContaining(cause) as unknown });
  });
});

describe("a standby's checkpoint", () => {
  const ofPrimary = '77 4 0/3000028 shut down';

  it("may be the primary's", () => {
    expect(() => {
      expectSameCheckpoint('db', '77 4 0/3000028 shut down in recovery', ofPrimary);
    }).not.toThrow();
  });

  it.each([
    ['78 4 0/3000028 shut down in recovery', ofPrimary],
    ['77 5 0/3000028 shut down in recovery', ofPrimary],
    ['77 4 0/2000028 shut down in recovery', ofPrimary],
    ['77 4 0/3000028 in archive recovery', ofPrimary],
    [' in recovery', ''],
  ])('may not be "%s" beside "%s"', (own, other) => {
    expect(() => {
      expectSameCheckpoint('db', own, other);
    }).toThrow("db has not stopped at the primary's last checkpoint");
  });
});
