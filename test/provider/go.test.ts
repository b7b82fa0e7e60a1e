/** The provider's own tests, in Go: the table of attributes, and every resource against the engine. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../support/shell.js';
import { goDeadline, goEnvironment } from './go-build.js';

interface Event {
  readonly Action: string;
  readonly Test?: string;
  readonly Output?: string;
}

test('the provider passes its own tests', { timeout: goDeadline + 10_000 }, async () => {
  const cwd = join(import.meta.dirname, '..', '..', 'provider');
  const { status, stdout, stderr } = await run('go', ['test', '-json', '-count=1', './...'], {
    cwd,
    env: goEnvironment,
    deadline: goDeadline,
  });
  const events = stdout
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Event);
  const those = (action: string) => events.flatMap(({ Action, Test }) => (Action === action && Test) || []);
  const output = events.map(({ Output }) => Output ?? '').join('') + stderr;

  expect(those('fail'), output).toEqual([]);
  expect(those('skip'), output).toEqual([]);
  // a package that does not compile has no failed test
  expect(status, output).toBe(0);
  expect(those('pass').length, output).toBeGreaterThan(50);
});
