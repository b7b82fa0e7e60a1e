/** A selection in words. */
import wrapAnsi from 'wrap-ansi';
import { suites } from '../suites/table.js';
import { always } from './table.js';
import type { Reason, Selection } from './select.js';

const width = 120;
/** Of one folder, more files are only counted. */
const mostNamed = 12;

export function explain({ reasons, checks, tests, left, rows }: Selection): string {
  const isSuite = (row: string) => suites.some(({ name }) => name === row);
  const nightlyOnly = rows.filter((row) => !isSuite(row));
  const paths = new Map<string, string[]>();
  for (const reason of reasons) {
    const why = whyOf(reason).join('\n');
    paths.set(why, [...(paths.get(why) ?? []), reason.path]);
  }
  return [
    ...[...paths].flatMap(([why, same]) => [wrap(same.join(', ')), wrap(why).replaceAll(/^/gm, '    ')]),
    '',
    wrap(`Always: ${[...always.checks, ...always.tests].join(', ')}`),
    wrap(`Checks: ${checks.join(', ')}`),
    wrap(`Tests (${tests.length} files): ${named(tests)}`),
    ...(left.length > 0
      ? [wrap(`Left to the whole .ci/run, though they run the changed program: ${named(left)}`)]
      : []),
    rows.some(isSuite)
      ? wrap(`Suites that cover the change, and do not run now: .ci/suites ${rows.filter(isSuite).join(' ')}`)
      : 'No suite covers the change.',
    ...(nightlyOnly.length > 0 ? [wrap(`Only the nightly run adds: .ci/nightly ${nightlyOnly.join(' ')}`)] : []),
  ].join('\n');
}

function whyOf(reason: Reason): string[] {
  if ('everything' in reason) return [`everything, because ${reason.everything}`];
  const lines = [
    ...(reason.byTable.length > 0 ? [`by the table: ${named(reason.byTable)}`] : []),
    ...(reason.byUse.length > 0 ? [`by imports and file names: ${named(reason.byUse)}`] : []),
  ];
  return lines.length > 0 ? lines : ['no further test of .ci/run'];
}

function named(files: readonly string[]): string {
  const folders = new Set(files.map((file) => file.replace(/\/.*/, '')));
  return [...folders]
    .flatMap((folder) => {
      const inside = files.filter((file) => file.startsWith(`${folder}/`));
      if (inside.length > mostNamed) return `${inside.length} of ${folder}/`;
      return inside.map((file) => file.replace(/\.test\.ts$/, ''));
    })
    .join(', ');
}

function wrap(text: string): string {
  return wrapAnsi(text, width);
}
