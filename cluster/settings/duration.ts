/** Reads a duration as people type it: 30m, 30min, 1h 30m, 1.5 hours, half an hour. Pure. */

/** Milliseconds, by PostgreSQL's names, the longest first. A day is 24 hours. */
const lengths = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 };

export type Unit = keyof typeof lengths;

/** Months and years differ in length, so they are none. */
const units = byWord([
  ['w week weeks', 7 * lengths.d],
  ['d day days', lengths.d],
  ['h hr hrs hour hours', lengths.h],
  ['m min mins minute minutes', lengths.min],
  ['s sec secs second seconds', lengths.s],
  ['ms millisecond milliseconds', lengths.ms],
]);

const numerals = 'two three four five six seven eight nine ten eleven twelve'.split(' ');
const amounts = byWord([
  ['half', 0.5],
  ['one a an the', 1],
  ...numerals.map((word, index) => [word, index + 2] as const),
]);

const number = String.raw`\d+(?:\.\d*)?`;
const part = new RegExp(String.raw`(?:(${number}) ?|([a-z]+) )([a-z]+)(?: ?,? ?(?:and )?(?=\w)|$)`, 'gy');

function byWord(rows: readonly (readonly [words: string, value: number])[]): ReadonlyMap<string, number> {
  return new Map(rows.flatMap(([words, value]) => words.split(' ').map((word) => [word, value] as const)));
}

/**
 * @param unit that of the result, which may have a fraction
 * @returns undefined unless the whole text is a duration. A number without a unit is none
 */
export function readDuration(typed: string, unit: Unit): number | undefined {
  const text = typed
    .trim()
    .toLowerCase()
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/half an? /g, 'half ');
  const parts = [...text.matchAll(part)];
  if (parts.length === 0 || parts.map(([whole]) => whole).join('') !== text) return undefined;
  const total = parts
    .map(([, digits, word = '', name = '']) => Number(digits ?? amounts.get(word)) * Number(units.get(name)))
    .reduce((sum, one) => sum + one);
  // 1.1 hours is not whole in binary
  return Number.isFinite(total) ? Number(total.toFixed(3)) / lengths[unit] : undefined;
}

/** For a place that has a unit of its own: there a number alone is a duration too. */
export function readCount(typed: string, unit: Unit): number | undefined {
  return new RegExp(`^${number}$`).test(typed.trim()) ? Number(typed) : readDuration(typed, unit);
}

/** The duration as one number with the longest of PostgreSQL's units that fits. Other text is returned unchanged. */
export function respelled(typed: string): string {
  const milliseconds = readDuration(typed, 'ms');
  if (milliseconds === undefined) return typed;
  const [unit, length] = Object.entries(lengths).find(([, one]) => milliseconds % one === 0) ?? ['ms', 1];
  return `${milliseconds / length}${unit}`;
}
