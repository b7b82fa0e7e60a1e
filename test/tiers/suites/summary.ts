/** Where a commit stands with the suites, from their record alone. */
import prettyMilliseconds from 'pretty-ms';
import { lastOn, type Result } from './results.js';
import type { Suite } from './table.js';

export interface Tally {
  readonly passed: number;
  /** 0 only if every chosen suite has passed on the commit. */
  readonly failed: number;
}

/** Each suite's last run on `commit`, or else its last run on another. */
export function tableOf(suites: readonly Suite[], commit: string, results: readonly Result[]): string {
  const rows = suites.map(({ name: suite }) => {
    const result = lastOn(suite, commit, results) ?? results.findLast((run) => run.suite === suite);
    if (result === undefined) return [suite, '-', 'not run', ''];
    const outcome = result.commit === commit ? result.outcome : `${result.outcome} on another commit`;
    const time = result.seconds > 0 ? prettyMilliseconds(result.seconds * 1_000) : '';
    return [suite, result.commit.slice(0, 8), outcome, time];
  });
  const lines = [['suite', 'commit', 'result', 'time'], ...rows];
  const widthOf = (column: number) => Math.max(...lines.map((cells) => cells[column]?.length ?? 0));
  const padded = (cells: readonly string[]) => cells.map((cell, column) => cell.padEnd(widthOf(column)));
  return lines.map((cells) => padded(cells).join('  ').trimEnd()).join('\n');
}

/** Counts tests, also those of an earlier call. A suite that has not passed counts as one failure at least. */
export function tallyOf(chosen: readonly Suite[], commit: string, results: readonly Result[]): Tally {
  let passed = 0;
  let failed = 0;
  for (const { name } of chosen) {
    const result = lastOn(name, commit, results);
    const files = result === undefined || result.outcome === 'void' ? [] : result.files;
    const sum = (count: keyof Tally) => files.reduce((total, file) => total + file[count], 0);
    passed += sum('passed');
    if (result?.outcome !== 'passed') failed += Math.max(1, sum('failed'));
  }
  return { passed, failed };
}
