/** The last line of a run. Vitest counts a skipped test, or one that passed at its second try, as no failure: this does. */
import { writeFileSync } from 'node:fs';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';
import { depth } from '../support/depth.js';
import { seed } from '../support/seed.js';

type Verdict = 'passed' | 'failed' | 'skipped' | 'retried';

export class Tally implements Reporter {
  /** Whether tests were chosen by their titles, which skips the others. */
  #byTitle = false;

  onInit({ config }: Vitest): void {
    this.#byTitle = config.testNamePattern !== undefined;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const those = (verdict: Verdict) => tests.filter((test) => verdictOf(test) === verdict);
    const untrue = [...those('retried'), ...(this.#byTitle ? [] : those('skipped'))];
    for (const test of untrue) console.error(`${verdictOf(test)}: ${test.module.relativeModuleId} > ${test.fullName}`);
    if (untrue.length > 0) process.exitCode = 1;

    const counts = (['passed', 'failed', 'skipped', 'retried'] as const).map((name) => `${those(name).length} ${name}`);
    console.log(`${counts.join(', ')}; PGRAFT_TEST_DEPTH=${depth} PGRAFT_TEST_SEED=${seed}`);
    // for the summary of .ci/run and .ci/nightly
    const file = process.env['PGRAFT_TEST_TALLY'];
    if (file) writeFileSync(file, `${those('passed').length} ${those('failed').length + untrue.length}\n`);
  }
}

function verdictOf(test: TestCase): Verdict {
  const { state } = test.result();
  if (state === 'passed') return (test.diagnostic()?.retryCount ?? 0) > 0 ? 'retried' : 'passed';
  return state === 'failed' ? 'failed' : 'skipped';
}
