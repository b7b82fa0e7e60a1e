import { expect, it } from 'vitest';
import { ours, runVitest } from './child-vitest.js';

it("a run records each file's start and duration, with the time to load it", async () => {
  const before = Date.now();
  const { read } = await runVitest({
    'vitest.config.mjs': `import { FileTimes } from ${ours('tiers/file-times.ts')};
      export default { test: { name: 'some', globals: true, reporters: [new FileTimes()] } };`,
    'slow.test.mjs': `import { writeFileSync } from 'node:fs';
      writeFileSync('loaded', String(Date.now()));
      await new Promise((resolve) => setTimeout(resolve, 1000));
      test('passes', () => {});`,
    'broken.test.mjs': "throw new Error('no image');",
  });
  const [head, ...rows] = read('.pgraft/test-times.tsv')
    .trimEnd()
    .split('\n')
    .map((line) => line.split('\t'));
  expect(head).toEqual(['start', 'seconds', 'result', 'project', 'file']);
  expect(rows.map((row) => row.slice(2).join(' ')).sort()).toEqual([
    'failed some broken.test.mjs',
    'passed some slow.test.mjs',
  ]);
  const [start = '', seconds] = rows.find((row) => row.includes('slow.test.mjs')) ?? [];
  expect(Date.parse(start)).toBeGreaterThan(before);
  expect(Date.parse(start)).toBeLessThanOrEqual(Number(read('loaded')));
  expect(Number(seconds)).toBeGreaterThanOrEqual(1);
});
