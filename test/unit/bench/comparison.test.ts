import { describe, expect, it } from 'vitest';
import type { Series } from '../../../bench/kit.js';
import { comparison, rowsOf } from '../../../bench/outage/comparison.js';
import { plot } from '../../../bench/outage/plot.js';

const series = (what: string, ...values: number[]): Series => ({ what, unit: 's', values });
const measured = [
  series('a: kill', 0.2, 0.1, 0.3),
  series('a: kill: back', 2),
  series('b: kill', 10, 30),
  series('b: kill: back', 120),
  series('a: stop', 2, 2, 4),
  series('b: stop', 2, 2),
  series('a: only here', 1),
];
const rows = rowsOf(['a', 'b'], ['kill', 'only here', 'stop'], measured);

it('a comparison has a row for each fault that every site was put to, and a column for each site', () => {
  expect(comparison(rows)).toBe(`\
| seconds: median, maximum | a (n = 3)    | b (n = 2)  |
| ------------------------ | ------------ | ---------- |
| kill                     | 0.200, 0.300 | 20.0, 30.0 |
| stop                     | 2.00, 4.00   | 2.00, 2.00 |`);
});

describe('its plot', () => {
  const svg = plot(rows);
  const placeOf = (tick: string) => Number(new RegExp(`<text x="([\\d.]+)"[^>]*>${tick}</text>`).exec(svg)?.[1]);
  const at = (seconds: number) => placeOf('1 s') + Math.log10(seconds) * (placeOf('10 s') - placeOf('1 s'));
  const near = (seconds: number): unknown => expect.closeTo(at(seconds), 0);

  it('has the names and the numbers of the table', () => {
    for (const words of ['a (n = 3)', 'b (n = 2)', 'kill', 'stop', '0.200, 0.300', '20.0, 30.0'])
      expect(svg).toContain(`>${words}</text>`);
  });

  it('has an axis of powers of ten around all values', () => {
    expect(svg.match(/(?<=>)[\d.]+ s(?=<)/g)).toEqual(['0.1 s', '1 s', '10 s', '100 s']);
  });

  it('has a line from each median to its maximum', () => {
    const lines = [...svg.matchAll(/<line x1="([\d.]+)" y1="\d+" x2="([\d.]+)"[^>]*stroke-width/g)];
    expect(lines.map(([, from, to]) => [Number(from), Number(to)])).toEqual([
      [near(0.2), near(0.3)],
      [near(20), near(30)],
      [near(2), near(4)],
      [near(2), near(2)],
    ]);
  });
});
