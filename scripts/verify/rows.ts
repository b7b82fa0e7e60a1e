/**
 * Decides which rows really differ between a standby and its primary while both change. Pure.
 *
 * No snapshot can be shared between servers, and a lock would stop writers. So the same blocks are read four times:
 * primary, standby, primary, standby. Each read sees every commit that the one before it saw (replay.ts). A row version
 * is visible for one unbroken period, so a version that a server shows in both of its reads must also be in the other
 * server's read between them.
 */

/** The visible row versions of some blocks. */
export interface Reading {
  /** Changes when DDL rewrites the table or changes its columns. */
  readonly shape: string;
  /** The hash of each version's contents, by `<ctid> <xmin>`. */
  readonly rows: ReadonlyMap<string, string>;
}

/** Two readings of one server, the earlier one first. */
export type Readings = readonly [Reading, Reading];

/** The ctids of the rows that differ. */
export interface Difference {
  /** Only the primary has them. */
  readonly missing: readonly string[];
  /** Only the standby has them. */
  readonly extra: readonly string[];
  /** Both have them, with other contents. */
  readonly changed: readonly string[];
}

/**
 * @param inPlace whether a version's contents can change, as in pg_class
 * @returns undefined if DDL came between the readings
 */
export function differenceOf(primary: Readings, standby: Readings, inPlace: boolean): Difference | undefined {
  if (primary[0].shape !== primary[1].shape || standby[0].shape !== standby[1].shape) return undefined;
  const missing = absentFrom(standby[0], primary);
  const extra = absentFrom(primary[1], standby);
  // a row that is updated all the time has no lasting version, and replay builds each version from the one before
  const [early, late] = [unequal(primary[0], standby[0]), unequal(primary[1], standby[1])];
  const lasting = missing.filter((key) => standby[0].rows.has(key));
  const changed = new Set(inPlace || early.length === 0 || late.length === 0 ? lasting : [...lasting, ...late]);
  const others = (keys: readonly string[]) => keys.filter((key) => !changed.has(key)).map(ctidOf);
  return { missing: others(missing), extra: others(extra), changed: [...changed].map(ctidOf) };
}

export function areEqual(one: Reading, other: Reading): boolean {
  return one.rows.size === other.rows.size && [...one.rows].every(([key, hash]) => other.rows.get(key) === hash);
}

function absentFrom(between: Reading, [before, after]: Readings): string[] {
  const absent = [...before.rows].filter(
    ([key, hash]) => after.rows.get(key) === hash && between.rows.get(key) !== hash,
  );
  return absent.map(([key]) => key);
}

function unequal(one: Reading, other: Reading): string[] {
  return [...one.rows].filter(([key, hash]) => (other.rows.get(key) ?? hash) !== hash).map(([key]) => key);
}

function ctidOf(key: string): string {
  return key.slice(0, key.indexOf(' '));
}
