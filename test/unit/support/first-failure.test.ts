import { describe, expect, it } from 'vitest';
import { ours, runVitest } from './child-vitest.js';

/** @returns the output from the report on, and all else of the run */
async function reported(tests: string) {
  const config = `import { FirstFailure } from ${ours('tiers/first-failure.ts')};
    const reporters = ['default', new FirstFailure()];
    export default { test: { globals: true, reporters, setupFiles: ${ours('support/report-logs.ts')} } };`;
  const header = `import { keepLogOfRemoved } from ${ours('support/server-logs.ts')};`;
  const files = { 'vitest.config.mjs': config, 'one.test.mjs': `${header}\n${tests}` };
  const ended = await runVitest(files, { PGRAFT_TEST_FAILURE: 'failure' });
  const report = ended.stdout.includes('first error: ') ? ended.read('failure') : '';
  expect(ended.stdout.endsWith(report)).toBe(true);
  return { ...ended, report };
}

it('a run prints each error as it comes', async () => {
  const { stdout } = await reported(`test.each(['a', 'b'])('%s', (name) => { throw new Error('no ' + name); });`);
  const [beforeSummary] = stdout.split('Test Files');
  for (const name of ['a', 'b'])
    expect(beforeSummary).toContain(`error in one.test.mjs > ${name}\nError: no ${name}\n`);
});

describe('the end of a run', () => {
  it("has the end of each server's log and then the first error, however much was said", async () => {
    const { report } = await reported(`
      const lines = (name) => Array.from({ length: 5000 }, (_, number) => name + ' ' + number).join('\\n');
      test('passes', () => console.error('--- of a test that has passed'));
      describe('a group', () => test('fails first', ({ onTestFailed }) => {
        onTestFailed(() => console.error(['a', 'b'].map((name) => '--- ' + name + '\\n' + lines(name)).join('\\n')));
        throw new Error('x'.repeat(100000) + '\\n' + lines('output'));
      }));
      test('fails later', () => { console.error('--- later'); throw new Error('later'); });
      afterAll(() => keepLogOfRemoved('a', 'later'));`);
    expect(report).toMatch(/\nfirst error: one\.test\.mjs > a group > fails first\nError: x+…\noutput 0\n/);
    expect(report).toMatch(/\noutput 4999\n {4}at .*one\.test\.mjs:\d+\n( {4}at .*\n)*$/);
    expect(report).toMatch(/^--- a\na 4975\n[^]*\na 4999\n--- b\nb 4975\n[^]*\nb 4999\nfirst error: /);
    expect(report).not.toMatch(/later|has passed/);
    expect(report.length).toBeLessThan(3_000);
  });

  it('has the error of a hook, and the logs of the servers that were removed since', async () => {
    const { report } = await reported(`
      describe('earlier', () => {
        afterAll(async () => {
          keepLogOfRemoved('other', 'all is well');
          const kept = Date.now();
          await vi.waitUntil(() => Date.now() > kept);
        });
        test('passes', () => {});
      });
      describe('a group', () => {
        beforeAll(() => expect({ role: 'standby' }).toEqual({ role: 'primary' }));
        afterAll(() => keepLogOfRemoved('primary', 'FATAL: no space'));
        test('is not run', () => {});
      });
      afterAll(() => { throw new Error('nothing to remove'); });`);
    expect(report).toMatch(/\nfirst error: one\.test\.mjs > a group\nAssertionError: [^]*\+ +"role": "standby"/);
    expect(report).toMatch(/^--- primary\nFATAL: no space\nfirst error: /);
    expect(report).not.toMatch(/all is well|nothing to remove/);
  });

  it('has the error of a file that cannot be loaded', async () => {
    const { report } = await reported("throw new Error('no image');");
    expect(report).toMatch(/^first error: one\.test\.mjs\nError: no image\n/);
  });

  it('has an error outside the tests', async () => {
    const { report } = await reported(
      "test('passes', async () => { Promise.reject(new Error('unheard')); await new Promise(setImmediate); });",
    );
    expect(report).toMatch(/^first error: outside the tests\nError: unheard\n/);
  });

  it('has no report if nothing has failed', async () => {
    expect(await reported("test('passes', () => console.error('--- a'));")).toMatchObject({ status: 0, report: '' });
  });
});
