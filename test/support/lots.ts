/** Choices that look random, and follow from a key. Pure. */
import { createHash } from 'node:crypto';

export type Picker = <T>(values: readonly T[]) => T;

export function lot(key: string): number {
  return createHash('sha256').update(key).digest().readUInt32BE();
}

/** The same `key` gives the same choices. */
export function picker(key: string): Picker {
  let drawn = 0;
  return <T>(values: readonly T[]) => values[lot(`${key} ${++drawn}`) % values.length] as T;
}
