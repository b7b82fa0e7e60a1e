import { describe, expect, it } from 'vitest';
import {
  blamedOf,
  emptyMark,
  hintedOn,
  isSuspect,
  surplusOf,
  unusedMark,
  type PieceState,
} from '../../../../scripts/verify/page-states.js';

/** A character for each block: `_` is unused, `-` is empty, and a digit stands for an LSN. */
function state(blocks: string, hinted: number[] = []): PieceState {
  const marks = blocks.replaceAll(/./g, (one) => ({ _: unusedMark, '-': emptyMark })[one] ?? one.padStart(8, '0'));
  return { marks, hinted };
}

const states = (a: PieceState, b: PieceState) => new Map(Object.entries({ a, b }));

describe('pages that one server has and another lacks', () => {
  const surplus = (first: string, other: string, third: string) =>
    surplusOf('a', 'b', [
      states(state(first), state('')),
      states(state(''), state(other)),
      states(state(third), state('')),
    ]);

  it('count behind the end of the shorter file, and where that has unused pages', () => {
    expect(surplus('1234', '1_', '1234')).toBe(3);
  });

  it.each([
    ['the other server has written them by the checkpoint', '12', '34', '12'],
    ['they are empty', '1--', '1', '1--'],
    ['they were truncated meanwhile', '12', '1', '1'],
    ['they were truncated and filled again', '12', '1', '13'],
    ['they were added after the first round', '1', '1', '12'],
  ])('do not count if %s', (_, first, other, third) => {
    expect(surplus(first, other, third)).toBe(0);
  });

  it('do not count against a server that was not read', () => {
    const alone = new Map([['a', state('12')]]);
    expect(surplusOf('a', 'b', [alone, alone, alone])).toBe(0);
  });

  it('make a piece suspect on either side, as wrong hint bits do, and other LSNs do not', () => {
    const pairs = [
      states(state('12'), state('1')),
      states(state(''), state('1')),
      states(state('1', [0]), state('1')),
      states(state('1-'), state('2')),
    ];
    expect(pairs.map(isSuspect)).toEqual([true, true, true, false]);
  });
});

describe('wrong hint bits', () => {
  const blamed = (hinted: Record<string, number[]>) =>
    blamedOf(new Map(Object.entries(hinted).map(([server, blocks]) => [server, new Set(blocks)])));

  it('count only if both readings after the checkpoint have them', () => {
    const round = (hinted: number[]) => states(state('123', hinted), state('123'));
    expect(hintedOn('a', [round([0, 1, 2]), round([1, 2]), round([2])])).toEqual([2]);
  });

  it('are blamed on the servers that have them, also on a majority or on all', () => {
    expect(blamed({ a: [1], b: [1], c: [] })).toEqual(['a', 'b']);
    expect(blamed({ a: [1], b: [1], c: [1] })).toEqual(['a', 'b', 'c']);
  });

  it('are blamed on the primary alone when it has spread only some', () => {
    expect(blamed({ primary: [1, 2], b: [1], c: [1] })).toEqual(['primary']);
  });
});
