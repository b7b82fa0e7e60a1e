/** Names that were read from a database, for messages. Whoever may create a table or a job has chosen them. Pure. */
import { shownName } from '../../cluster/catalog.js';

/** A message names no more of one kind. */
export const mostNames = 20;

/** Some of `number` things: at most `mostNames`. */
export interface Some<T> {
  readonly number: number;
  readonly first: readonly T[];
}

/** As shownName(), and with nothing that ends a line, steers a terminal, or is a tag, link or mention in a comment. */
export function foundName(name: string): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return shownName(name).replaceAll(/[\p{C}\p{Zl}\p{Zp}<[`@]/gu, (found) => found.split('').map(escaped).join(''));
}
