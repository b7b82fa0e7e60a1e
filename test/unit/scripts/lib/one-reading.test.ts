import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../../scripts/lib/clock.js';
import { afresh, mayChange, onlyReading, shared, withOneReading } from '../../../../scripts/lib/one-reading.js';
import { withStepLock } from '../../../../scripts/lib/step-lock.js';

vi.mock('../../../../base/lock.mjs', async (original) => ({
  ...(await original<object>()),
  withLock: async (_path: string, work: () => Promise<unknown>) => work(),
}));

/** Each answer is the number of times that its subject was asked. */
function counting() {
  const counts = { engines: 0, servers: 0 };
  const ask = async (subject: keyof typeof counts) =>
    shared(subject, 'question', async () => Promise.resolve((counts[subject] += 1)));
  return async () => Promise.all([ask('engines'), ask('servers')]);
}

const request = async () => Promise.resolve();

describe('a reading', () => {
  it('is not shared outside a pass, nor between two', async () => {
    const read = counting();
    await read();
    expect(await read()).toEqual([2, 2]);
    await withOneReading(read);
    expect(await withOneReading(read)).toEqual([4, 4]);
  });

  it.each<[string, () => Promise<unknown>, number[]]>([
    ['nothing', request, [1, 1]],
    ['a request that only reads', async () => onlyReading(async () => mayChange('engines', request)), [1, 1]],
    ['a change in a server', async () => mayChange('servers', request), [1, 2]],
    ['a change on an engine', async () => mayChange('engines', request), [2, 2]],
    [
      'a failed change',
      async () => mayChange('engines', async () => Promise.reject(new Error())).catch(request),
      [2, 2],
    ],
    ['a change afresh', async () => afresh(async () => mayChange('servers', request)), [1, 2]],
    ['a change in an inner pass', async () => withOneReading(async () => mayChange('servers', request)), [1, 2]],
    ['a wait', async () => systemClock.sleep(0), [2, 2]],
    ['a wait of one who only reads', async () => onlyReading(async () => systemClock.sleep(0)), [2, 2]],
  ])('after %s', async (_, between, expected) => {
    const read = counting();
    await withOneReading(async () => {
      await read();
      await between();
      expect(await read()).toEqual(expected);
    });
  });

  it('from during a change is not used after it', async () => {
    const read = counting();
    await withOneReading(async () => {
      await mayChange('engines', read);
      expect(await read()).toEqual([2, 2]);
    });
  });

  it('is made again for work that destroys', async () => {
    const read = counting();
    await withOneReading(async () => {
      await read();
      expect(await afresh(read)).toEqual([2, 2]);
      expect(await afresh(read)).toEqual([3, 3]);
    });
  });

  it('is made again under the lock of a step, which another hook may just have had', async () => {
    const read = counting();
    await withOneReading(async () => {
      await read();
      expect(await withStepLock('it', 'access', read)).toEqual([2, 2]);
    });
  });

  it('is made again after ten seconds', async () => {
    vi.useFakeTimers({ toFake: ['performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const read = counting();
    await withOneReading(async () => {
      await read();
      vi.advanceTimersByTime(10_000);
      expect(await read()).toEqual([2, 2]);
    });
  });

  it('that has failed, or was cut short, serves nobody else', async () => {
    const ask = async (answer: () => Promise<string>) => shared('servers', 'it', answer, (one) => one !== 'cut');
    await withOneReading(async () => {
      await expect(ask(async () => Promise.reject(new Error('silent')))).rejects.toThrow('silent');
      const answers = ['cut', 'whole'].map(async (answer) => ask(async () => Promise.resolve(answer)));
      expect(await Promise.all(answers)).toEqual(['cut', 'whole']);
      expect(await ask(async () => Promise.resolve('later'))).toBe('whole');
    });
  });
});
