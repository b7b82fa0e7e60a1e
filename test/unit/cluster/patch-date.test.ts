import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { nextPatchDate } from '../../../cluster/patch-date.js';
import { parseSettings } from '../../../cluster/settings/sources.js';

it.each(['2027-02-30', '2027-1-5', 'today', '2027-01-05.0', '2027-01-05 && true', 20270105])(
  'patchDate = %j is refused with an example',
  (patchDate) => {
    expect(() => parseSettings({ context: { patchDate } })).toThrow(/patchDate = .* write a day such as 2027-01-05/);
  },
);

it.each([
  [undefined, '2027-01-05'],
  ['2027-01-04.3', '2027-01-05'],
  ['2027-01-05', '2027-01-05.2'],
  ['2027-01-05.9', '2027-01-05.10'],
  // a colleague in the east is a day ahead
  ['2027-01-06', '2027-01-06.2'],
])('after %s comes %s', (current, patchDate) => {
  expect(nextPatchDate(current, new Date('2027-01-05T23:00Z'))).toBe(patchDate);
  expect(parseSettings({ context: { patchDate } }).patchDate).toBe(patchDate);
});

it('the three Dockerfiles have the same stage for it, and no other stage begins with the base image', () => {
  const stages = ['server', 'pooler', 'exporter'].map((name) => {
    const text = readFileSync(join(import.meta.dirname, '../../../images', name, 'Dockerfile'), 'utf8');
    expect(text.match(/^FROM \$\{?BASE.*/gm)).toEqual(['FROM ${BASE} AS patched']);
    return /^FROM \S+ AS patched\n(.+\n)+/m.exec(text)?.[0];
  });
  expect(new Set(stages).size).toBe(1);
});
