/** Runs the suites that a commit has yet to pass, and records each. */
import type { Checkout } from './checkout.js';
import { lastOn, type FileResult, type Result, type Results } from './results.js';
import type { Suite } from './table.js';

/** How the tests of a suite ended. */
export interface Ended {
  readonly outcome: 'passed' | 'failed' | 'interrupted';
  readonly files: FileResult[];
}

export interface Means {
  readonly checkout: Pick<Checkout, 'commit' | 'changes'>;
  readonly results: Results;
  readonly test: (suite: Suite) => Promise<Ended>;
  /** Milliseconds since 1970. */
  readonly now: () => number;
  readonly print: (line: string) => void;
}

/** It goes on after a failure. It stops at an interruption, and when the working tree changes. */
export async function resume(chosen: readonly Suite[], means: Means): Promise<void> {
  for (const suite of chosen) {
    if (lastOn(suite.name, means.checkout.commit, means.results.all())?.outcome === 'passed') {
      means.print(`\n== suite ${suite.name} has passed on this commit`);
      continue;
    }
    means.print(`\n== suite ${suite.name}`);
    const outcome = await runAndRecord(suite, means);
    if (outcome === 'interrupted' || outcome === 'void') return;
  }
}

async function runAndRecord(suite: Suite, { checkout, results, test, now, print }: Means): Promise<Result['outcome']> {
  const start = now();
  const run = (results.all().at(-1)?.run ?? 0) + 1;
  const begun = { suite: suite.name, commit: checkout.commit, run, started: new Date(start).toISOString() };
  // this stays if the process is killed
  results.save({ ...begun, outcome: 'interrupted', seconds: 0, files: [] });
  const ended = await test(suite);
  const changes = await checkout.changes();
  if (changes.length > 0) print(`This run counts for no commit, since these changed meanwhile: ${changes.join(', ')}`);
  const outcome = changes.length > 0 ? 'void' : ended.outcome;
  results.save({ ...begun, outcome, seconds: Math.round((now() - start) / 1_000), files: ended.files });
  return outcome;
}
