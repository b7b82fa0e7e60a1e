import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { differenceOf, type Reading } from '../../../../scripts/verify/rows.js';

const reading = (rows: Readonly<Record<string, string>>, shape = 'same'): Reading => ({
  shape,
  rows: new Map(Object.entries(rows)),
});
const none = { missing: [], extra: [], changed: [] };

describe('the difference between a standby and its primary', () => {
  it('is none for any history of writes that both have, whenever they are read in turns', () => {
    const moment = fc.nat(20);
    const versions = fc.array(fc.record({ born: moment, life: moment }), { maxLength: 30 });
    fc.assert(
      fc.property(versions, fc.array(moment, { minLength: 4, maxLength: 4 }), (all, moments) => {
        const at = (time: number) =>
          reading(
            Object.fromEntries(
              all.flatMap(({ born, life }, index) =>
                born <= time && time <= born + life ? [[`(0,${index}) 7`, 'a']] : [],
              ),
            ),
          );
        const [one, two, three, four] = moments.sort((a, b) => a - b).map(at) as [Reading, Reading, Reading, Reading];
        expect(differenceOf([one, three], [two, four], false)).toEqual(none);
      }),
    );
  });

  it('has a row that the standby lacks, one that only it has, and one with other contents', () => {
    const primary = reading({ '(0,1) 7': 'a', '(0,2) 7': 'b', '(0,4) 7': 'd' });
    const standby = reading({ '(0,2) 7': 'B', '(0,3) 7': 'c', '(0,4) 7': 'd' });
    expect(differenceOf([primary, primary], [standby, standby], false)).toEqual({
      missing: ['(0,1)'],
      extra: ['(0,3)'],
      changed: ['(0,2)'],
    });
  });

  describe('of a row that is updated between the two turns', () => {
    const primary = [reading({ '(0,1) 7': 'a' }), reading({ '(0,2) 8': 'b' })] as const;
    const wrong = [reading({ '(0,1) 7': 'A' }), reading({ '(0,2) 8': 'B' })] as const;

    it('has it if both of its versions differ', () => {
      expect(differenceOf(primary, wrong, false)).toEqual({ ...none, changed: ['(0,2)'] });
    });

    it('is none if they differ once, as when an enum label is renamed, or in a catalog', () => {
      expect(differenceOf(primary, [wrong[0], primary[1]], false)).toEqual(none);
      expect(differenceOf(primary, wrong, true)).toEqual(none);
    });
  });

  it('is undecided if the table was altered between the turns', () => {
    const [before, after] = [reading({ '(0,1) 7': 'a' }), reading({ '(0,1) 7': 'a' }, 'altered')];
    expect(differenceOf([before, after], [before, before], false)).toBeUndefined();
    expect(differenceOf([before, before], [before, after], false)).toBeUndefined();
  });
});
