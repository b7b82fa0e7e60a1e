/** The outages of several sites, side by side: a row a fault, a column a site. Pure. */
import type { Series } from '../kit.js';
import { summarize, type Summary } from '../statistics.js';
import { figure, markdownTable } from '../table.js';

export interface Outage extends Summary {
  /** The site's label, with the number of its values. */
  readonly site: string;
}

export interface Row {
  readonly fault: string;
  /** One for each site, in the same order in every row. */
  readonly outages: readonly Outage[];
}

/** @param series each named `<label>: <fault>`. A fault that a site lacks is left out. */
export function rowsOf(labels: readonly string[], faults: readonly string[], series: readonly Series[]): Row[] {
  return faults.flatMap((fault) => {
    const outages = labels.flatMap((label) => {
      const found = series.find(({ what }) => what === `${label}: ${fault}`);
      return found === undefined ? [] : [{ site: `${label} (n = ${found.values.length})`, ...summarize(found.values) }];
    });
    return outages.length === labels.length ? [{ fault, outages }] : [];
  });
}

export function sitesOf([first]: readonly Row[]): string[] {
  return first?.outages.map(({ site }) => site) ?? [];
}

/** As docs/reference/performance.md has it. */
export function comparison(rows: readonly Row[]): string {
  const body = rows.map(({ fault, outages }) => [fault, ...outages.map(medianAndMaximum)]);
  return markdownTable(['seconds: median, maximum', ...sitesOf(rows)], new Set(), body);
}

export function medianAndMaximum({ median, max }: Summary): string {
  return `${figure(median)}, ${figure(max)}`;
}
