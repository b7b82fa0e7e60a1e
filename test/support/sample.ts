import { createHash } from 'node:crypto';
import { byDepth } from './depth.js';
import { seed } from './seed.js';

/**
 * All rows at the full depth; at the small one `count` of them, which the seed chooses, in their order.
 *
 * @param name keeps two tables of one length from being sampled at the same places
 * @throws Error when there are fewer rows, since a table that has become empty would pass
 */
export function sample<T>(name: string, rows: readonly T[], count = 1): readonly T[] {
  if (rows.length < count) throw new Error(`${name}: ${count} rows are wanted, and there are ${rows.length}`);
  const lots = rows.map((_, index) => createHash('sha256').update(`${seed} ${name} ${index}`).digest('hex'));
  const drawn = [...lots].sort().slice(0, count);
  return byDepth({ small: rows.filter((_, index) => drawn.includes(lots[index] ?? '')), full: rows });
}
