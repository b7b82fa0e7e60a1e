/** Findings about sequences and integer keys that are near their end. Pure. */
import { shownName } from '../../cluster/catalog.js';
import { pastedSql, psqlCommand } from '../lib/pasted-sql.js';
import { limits, numberText, type Finding, type Weighed } from './finding.js';
import type { Column, Counter } from './read-counters.js';

const typeNames: Readonly<Record<number, string>> = { 2: 'smallint', 4: 'integer', 8: 'bigint' };

/** The end of the sequence itself, or that of a column's type. */
interface Bound {
  readonly column?: Column;
  readonly end: bigint;
  /** Of the way to it. */
  readonly share: number;
}

function endOfType(bytes: number, descends: boolean): bigint {
  const half = 2n ** BigInt(8 * bytes - 1);
  return descends ? -half : half - 1n;
}

function boundsOf({ sequence, value, descends, columns }: Counter): Bound[] {
  const [first, last] = descends ? [sequence?.max, sequence?.min] : [sequence?.min, sequence?.max];
  const isBefore = (one: bigint, other: bigint) => (descends ? one > other : one < other);
  const boundAt = (end: bigint): Bound => {
    // a sequence may allow values on the other side of zero, and yet begin at 1
    const from =
      first !== undefined && isBefore(first, end) && !(isBefore(first, 0n) && isBefore(0n, end)) ? first : 0n;
    return { end, share: isBefore(value, end) ? Number(value - from) / Number(end - from) : Infinity };
  };
  const ofColumns = columns
    .map((column) => ({ ...boundAt(endOfType(column.bytes, descends)), column }))
    .filter(({ end }) => last === undefined || isBefore(end, last) || (end === last && sequence?.cycles === false));
  return [...ofColumns, ...(last === undefined || sequence?.cycles === true ? [] : [boundAt(last)])];
}

export function keyFindings(server: string, database: string, counter: Counter): Weighed[] {
  const near = boundsOf(counter)
    .filter(({ share }) => share >= limits.usedShare)
    .sort((a, b) => b.share - a.share);
  const [worst] = near;
  if (worst === undefined) return [];
  const { sequence, value } = counter;
  const { column, end, share } = worst;
  const what = column === undefined ? `sequence ${sequence?.name ?? ''}` : `column ${column.table}.${column.name}`;
  const isOver = share === Infinity;
  const state = isOver ? 'has run out of values' : `has used ${Math.min(Math.floor(share * 100), 99)}% of its values`;
  const position =
    sequence === undefined
      ? `the key had reached ${numberText(value)} at the last ANALYZE`
      : `the sequence ${sequence.name} is at ${numberText(value)}`;
  const limit = column === undefined ? 'it' : `the type ${typeNames[column.bytes] ?? ''}`;
  return [
    {
      ...{ kind: isOver ? 'exhausted-key' : 'key', server, database, weight: Math.min(share, 1) },
      problem: `The ${what} in ${shownName(database)} ${state}, so inserts ${isOver ? 'fail' : 'will fail'}`,
      cause: `${position}, and ${limit} ends at ${numberText(end)}`,
      ...remedyOf(database, counter, near),
    },
  ];
}

function remedyOf(
  database: string,
  { sequence, descends }: Counter,
  near: readonly Bound[],
): Pick<Finding, 'remedy' | 'command'> {
  if (near.some(({ end }) => end === endOfType(8, descends)))
    return { remedy: 'No integer type is larger. Restart the sequence in a range that no row uses', command: null };
  const columns = near.flatMap(({ column }) => column ?? []);
  const statements = columns.map(({ table, name }) => `alter table ${table} alter column ${name} type bigint`);
  if (sequence !== undefined && near.some(({ column }) => column === undefined))
    statements.push(`alter sequence ${sequence.name} as bigint no ${descends ? 'minvalue' : 'maxvalue'}`);
  // without the timeout, all clients would queue up behind a change that waits for its lock
  const sql = ["set lock_timeout = '5s'", ...statements].join('; ');
  const command = psqlCommand('', database, sql);
  if (columns.length === 0) return { remedy: 'Raise its limit', command };
  const obstacles = [...new Set(columns.flatMap((column) => column.obstacles))];
  const first =
    obstacles.length === 0 ? '' : `. First remove what depends on the present type: ${obstacles.join(', ')}`;
  const widen = `Widen ${columns.length === 1 ? 'the column' : `the ${columns.length} columns that have these values`}`;
  const remedy = `${widen} at a quiet time, because a table is locked while it is rewritten${first}`;
  if (!columns.some(({ mayRunCode }) => mayRunCode)) return { remedy, command };
  const how = "Log in as the table's owner, because the superuser would run the functions of checks and indexes";
  return { remedy: `${remedy}. ${how}, and run: ${pastedSql(sql)}`, command: null };
}
