/** The public surface, read from the sources. No rewritten report changes what the releases had. */
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { apiReport, apiReportFile } from '../surface/api-report.js';
import { breaks } from '../surface/compare.js';
import { sqlSurface } from '../surface/server-surface.js';
import { readSurface, releases, repository, surfaceFile, surfaceOf } from '../surface/surface.js';

describe('the public surface', () => {
  let surface: string[];
  beforeAll(() => {
    surface = surfaceOf(repository);
  });

  it('is what the report says', async () => {
    const fix = 'run npm run surface, and read the diff';
    expect.soft(surface, fix).toEqual(readSurface(surfaceFile));
    expect.soft(await apiReport(), fix).toBe(readFileSync(apiReportFile, 'utf8'));
  });

  it('has all that was released, and requires no more', () => {
    const released = releases();
    expect(released.map(({ name }) => name)).toContain('0.4.0');
    const found = released.flatMap((one) => breaks(one.surface, surface).map((line) => `since ${one.name}, ${line}`));
    expect(found, 'users rely on these: bring them back').toEqual([]);
  });
});

describe('an update script', () => {
  const install = 'CREATE FUNCTION f(a int DEFAULT 1, OUT b text) AS $$ $$;';
  const breaksOf = (update: string) => breaks(sqlSurface(install), sqlSurface(install + update));

  it('may add columns, optional arguments and functions', () => {
    const wider = 'DROP FUNCTION f(int); CREATE FUNCTION f(a int DEFAULT 1, c int DEFAULT 2, OUT b text, OUT d int);';
    expect(breaksOf(`${wider} CREATE FUNCTION g(a int) RETURNS int;`)).toEqual([]);
  });

  it('may not take a column or a default away', () => {
    expect(breaksOf('DROP FUNCTION f(int); CREATE FUNCTION f(a int) RETURNS text;')).toEqual([
      'gone: sql f column 1: b text',
      'newly required: sql f requires argument 1',
    ]);
  });
});
