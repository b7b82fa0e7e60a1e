/** The provider's own tests, in Go: the table of attributes, and every resource against the engine. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../support/shell.js';

interface Event {
  readonly Action: string;
  readonly Test?: string;
  readonly Output?: string;
}

test('the provider passes its own tests', { timeout: 180_000 }, async () => {
  const cwd = join(import.meta.dirname, '..', '..', 'provider');
  const { status, stdout, stderr } = await run('go', ['test', '-json', '-count=1', './...'], {
    cwd,
    deadline: 170_000,
  });
  const events = stdout
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Event);
  const failed = events.filter(({ Action, Test }) => Action === 'fail' && Test !== undefined).map(({ Test }) => Test);
  const output = events.map(({ Output }) => Output ?? '').join('') + stderr;

  expect(failed, output).toEqual([]);
  // a package that does not compile has no failed test
  expect(status, output).toBe(0);
  expect(events.filter(({ Action, Test }) => Action === 'pass' && Test !== undefined).length, output).toBeGreaterThan(
    50,
  );
});
