/** How the scripts of .ci/ end. */
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { run } from '../../support/shell.js';

const checks = join(import.meta.dirname, '..', '..', '..', '.ci', 'checks.sh');

/** @returns the exit status, and the lines after the last check */
async function ending(script: string): Promise<[number, ...string[]]> {
  const whole = `set -Eeuo pipefail; source "$0"; ${script}; check last echo 'the last check'; summary`;
  const { status, stdout } = await run('bash', ['-c', whole, checks]);
  return [status, ...(stdout.split('the last check\n')[1] ?? '').split('\n').filter(Boolean)];
}

describe('the summary', () => {
  it('is the count alone if nothing has failed', async () => {
    expect(await ending('run_tests campaign true')).toEqual([0, '2 passed, 0 failed']);
  });

  it('repeats the report of the first run of tests that has failed, before the count', async () => {
    const tests = `tests() { echo 5 1 >"$PGRAFT_TEST_TALLY"; echo "report of $1" >"$PGRAFT_TEST_FAILURE"; return 1; }`;
    expect(await ending(`${tests}; run_tests one tests one; run_tests two tests two; check lint false`)).toEqual([
      ...[1, 'report of one', 'failed: one', 'failed: two', 'failed: lint', '11 passed, 3 failed'],
    ]);
  });

  it('repeats the end of another check, which may have waited for a child of the script', async () => {
    const lint = '{ exit 3; } & child=$!; lint() { seq 1000 >&2; wait "$child" || (($? != 3)); }';
    const tail = Array.from({ length: 40 }, (_, index) => String(961 + index));
    expect(await ending(`${lint}; check lint lint`)).toEqual([
      1,
      'first error: lint',
      ...tail,
      'failed: lint',
      '1 passed, 1 failed',
    ]);
  });

  it('says where to look if a run of tests has left no report', async () => {
    expect(await ending('run_tests campaign false')).toEqual([
      ...[1, 'first error: campaign ended with status 1; see above "== campaign took"'],
      ...['failed: campaign', '1 passed, 1 failed'],
    ]);
  });
});
