import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { lsnOf, positionOf } from '../../../../scripts/lib/lsn.js';
import { blocksFor, rangesOf } from '../../../../scripts/verify/blocks.js';
import { historyOf, retainedOf } from '../../../../scripts/verify/segments.js';

describe('the ranges of a table', () => {
  it('cover every block once, also those that are added meanwhile', () => {
    fc.assert(
      fc.property(fc.nat(5000), fc.integer({ min: 1, max: 700 }), (blocks, step) => {
        const ranges = rangesOf({ from: 0, to: blocks }, step, true);
        expect([0, ...ranges.map(({ to }) => to)]).toEqual([...ranges.map(({ from }) => from), 2 ** 32 - 1]);
      }),
    );
  });

  it('are shorter where the rows have much TOAST data', () => {
    expect(blocksFor(8192 * 100, { blocks: 1000, bytes: 8192 * 1000 })).toBe(100);
    expect(blocksFor(8192 * 100, { blocks: 1000, bytes: 8192 * 10_000 })).toBe(10);
    expect(blocksFor(8192 * 100, { blocks: 1, bytes: 2 ** 30 })).toBe(1);
  });
});

describe('the retained WAL', () => {
  const segmentBytes = 4 * 1024 ** 2;
  const history = historyOf(
    3,
    '1\t0/FFC00100\tno recovery target specified\n\n2\t1/400000\tno recovery target specified\n',
  );
  const retained = (...names: string[]) => {
    const { from, hole } = retainedOf(names, { history, segmentBytes, end: positionOf('1/800100') });
    return { from: lsnOf(from), hole };
  };
  const newest = ['000000030000000100000001', '000000030000000100000002'];

  it('follows the timelines, past 4 GB, and ignores recycled segments', () => {
    const older = ['0000000100000000000003FE', '0000000200000000000003FF', '000000020000000100000000'];
    expect(retained(...older, ...newest, '000000030000000100000009')).toEqual({ from: '0/FF800000', hole: undefined });
  });

  it('takes no segment of an abandoned timeline for a part of it', () => {
    expect(retained('000000010000000100000000', ...newest)).toEqual({ from: '1/400000', hole: undefined });
  });

  it('names a segment that is missing between others', () => {
    expect(retained('0000000200000000000003FF', ...newest)).toEqual({
      from: '1/400000',
      hole: '000000020000000100000000',
    });
  });
});
