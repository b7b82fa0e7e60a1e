import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { BrokenPromise, happensWithin } from '../../support/eventually.js';

describe('a promise of time', () => {
  it('is kept by what happens in time', async () => {
    const { value } = await happensWithin('an answer', 30_000, async () => Promise.resolve(0));
    expect(value).toBe(0);
  });

  it.each([
    ['never happens', async () => Promise.resolve(false)],
    ['is seen too late', async () => delay(100, true)],
    ['cannot be looked at', async () => Promise.reject(new Error('no connection'))],
  ])('is broken by what %s', async (_, probe) => {
    await expect(happensWithin('an answer', 20, probe)).rejects.toThrow(BrokenPromise);
  });
});
