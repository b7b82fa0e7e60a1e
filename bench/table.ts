/** Results as people read them, and as programs do. Pure. */
import type { Series } from './kit.js';
import { summarize } from './statistics.js';

/** A series with the name of its benchmark and how busy the machine was when it began. */
export interface Result extends Series {
  readonly benchmark: string;
  /** Processes that wanted a processor, averaged over the minute before. */
  readonly load: number;
}

const head = ['benchmark', 'what', 'n', 'median', 'p99', 'max', 'limit', 'unit', 'within', 'load'];
const numeric = new Set(['n', 'median', 'p99', 'max', 'limit', 'load']);

/** Whether every value is within the limit, or the statistics that it is for; undefined where none is promised. */
export function isWithin({ values, limit }: Series): boolean | undefined {
  if (limit === undefined) return undefined;
  const summary = summarize(values);
  if (typeof limit === 'number') return summary.max <= limit;
  const { least = -Infinity, median = Infinity, p99 = Infinity } = limit;
  return summary.median >= least && summary.median <= median && summary.p99 <= p99;
}

export function table(results: readonly Result[]): string {
  return markdownTable(head, numeric, results.map(cells));
}

/** The same as JSON, with every value. */
export function json(results: readonly Result[]): string {
  const full = results.map((result) => ({ ...result, ...summarize(result.values), within: isWithin(result) }));
  return JSON.stringify(full, undefined, 2);
}

function cells(result: Result): string[] {
  const { benchmark, what, unit, load } = result;
  const { n, median, p99, max } = summarize(result.values);
  const within = { true: 'yes', false: 'NO', undefined: '-' }[String(isWithin(result)) as 'true'];
  return [
    benchmark,
    what,
    String(n),
    figure(median),
    figure(p99),
    figure(max),
    bound(result),
    unit,
    within,
    load.toFixed(1),
  ];
}

/** The limit, and what it is for if not for every value. */
function bound({ limit }: Series): string {
  if (limit === undefined) return '-';
  if (typeof limit === 'number') return limit.toString();
  return Object.entries(limit)
    .map(([statistic, most]) => `${statistic} ${most}`)
    .join(', ');
}

/** Three significant digits are more than these measurements are worth. */
export function figure(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toPrecision(3);
}

/** A table in Markdown, aligned so that it reads well as it is. @param numeric columns whose cells stand at the right */
export function markdownTable(
  head: readonly string[],
  numeric: ReadonlySet<string>,
  body: readonly (readonly string[])[],
): string {
  const widths = head.map((_, column) => Math.max(3, ...[head, ...body].map((row) => row[column]?.length ?? 0)));
  const cell = (text: string, i: number) =>
    numeric.has(head[i] ?? '') ? text.padStart(widths[i] ?? 0) : text.padEnd(widths[i] ?? 0);
  const line = (row: readonly string[]) => `| ${row.map(cell).join(' | ')} |`;
  const rule = head.map((name, i) => {
    const dashes = '-'.repeat((widths[i] ?? 0) - (numeric.has(name) ? 1 : 0));
    return numeric.has(name) ? `${dashes}:` : dashes;
  });
  return [head, rule, ...body].map(line).join('\n');
}
