/** What tables have to hold, and one query that tells what they do. Pure. */
import type pg from 'pg';

/** What a table holds, in a few words. */
export interface Content extends pg.QueryResultRow {
  readonly name: string;
  readonly content: string;
}

export interface Expected {
  readonly name: string;
  /** Gives one row, with the column `content`. */
  readonly query: string;
  readonly content: string;
}

export interface Check {
  readonly query: string;
  /** A sentence for each table that does not hold what it has to, from the rows of `query`. */
  readonly wrongIn: (found: readonly Content[]) => string[];
}

export function checkOf(tables: readonly Expected[]): Check {
  return {
    query: tables.map(({ name, query }) => `SELECT '${name}' AS name, (${query}) AS content`).join(' UNION ALL '),
    wrongIn: (found) =>
      tables.flatMap(({ name, content: expected }) => {
        const content = found.find((row) => row.name === name)?.content ?? 'nothing';
        return content === expected ? [] : [`has in table ${name} ${content}, instead of ${expected}`];
      }),
  };
}

/** @param source has a column `id` */
export function contentQuery(source: string): string {
  return `SELECT format('%s rows whose ids add up to %s', count(*), sum(id)) AS content FROM ${source}`;
}

/** What `contentQuery` says of consecutive ids. */
export function idsFrom(first: number, rows: number): string {
  return `${rows} rows whose ids add up to ${first * rows + (rows * (rows - 1)) / 2}`;
}
