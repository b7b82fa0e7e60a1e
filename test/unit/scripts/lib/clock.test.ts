import { beforeEach, describe, expect, it } from 'vitest';
import { debounce } from '../../../../scripts/lib/clock.js';

describe('debounce', () => {
  let time = 0;
  let lasts: (holds: boolean) => boolean;
  beforeEach(() => {
    time = 1_000;
    lasts = debounce(500, { now: () => time, sleep: async () => Promise.resolve() });
  });
  const at = (later: number, holds: boolean) => {
    time = 1_000 + later;
    return lasts(holds);
  };

  it('is true once the condition has held long enough', () => {
    expect([at(0, true), at(499, true), at(500, true), at(9_000, true)]).toEqual([false, false, true, true]);
  });

  it('starts again when the condition was false at a poll', () => {
    expect([at(0, true), at(400, false), at(600, true), at(1_099, true), at(1_100, true)]).toEqual([
      false,
      false,
      false,
      false,
      true,
    ]);
  });

  it('does not count time before the first poll', () => {
    expect(at(9_000, true)).toBe(false);
  });
});
