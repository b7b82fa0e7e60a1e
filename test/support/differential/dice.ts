/** The draws of one session. They follow from a key, so a seed gives the same sequences again. */
import { lot } from '../lots.js';

export class Dice {
  #drawn = 0;

  constructor(private readonly key: string) {}

  /** @returns a whole number from `least` to `most` */
  between(least: number, most: number): number {
    return least + (lot(`${this.key} ${++this.#drawn}`) % (most - least + 1));
  }

  oneIn(count: number): boolean {
    return this.between(1, count) === 1;
  }

  pick<T>(values: readonly T[]): T {
    return values[this.between(0, values.length - 1)] as T;
  }

  weighted<T>(choices: readonly (readonly [weight: number, value: T])[]): T {
    return this.pick(choices.flatMap(([weight, value]) => Array<T>(weight).fill(value)));
  }

  several<T>(least: number, most: number, make: (index: number) => T): T[] {
    return Array.from({ length: this.between(least, most) }, (_, index) => make(index));
  }

  /** A number of bytes that often brings a message close to the end of the pool's buffer of 4 KiB, or beyond it. */
  size(): number {
    const [least, most] = this.pick([
      [0, 300],
      [300, 3_900],
      [3_950, 4_110],
      [4_110, 20_000],
    ] as const);
    return this.oneIn(40) ? this.between(60_000, 200_000) : this.between(least, most);
  }
}
