/** Holds what a review says of roles and databases against what the deploy did to them. Pure. */
import type { Review } from '../../../scripts/plan/review.js';

export interface SeenCatalog {
  readonly databases: readonly string[];
  readonly roles: readonly string[];
  /** The databases that analyst can connect to. */
  readonly readable: readonly string[];
  /** The change by hand is in force. */
  readonly isTampered: boolean;
}

export const emptyCatalog: SeenCatalog = { databases: [], roles: [], readable: [], isTampered: false };

export const tampering = { sql: 'alter role analyst createrole', words: 'role analyst has CREATEROLE' };

/** None: the review was right. */
export function catalogUntruths(review: Review, before: SeenCatalog, after: SeenCatalog, succeeded: boolean): string[] {
  const only = (key: 'databases' | 'roles' | 'readable', here: SeenCatalog, there: SeenCatalog) =>
    here[key].filter((name) => !there[key].includes(name));
  const dropped = only('databases', before, after);
  const happened = [
    ...only('databases', after, before).map((name) => `creates database ${name}`),
    ...dropped.map((name) => `drops database ${name}`),
    ...only('roles', after, before).map((name) => `creates role ${name}`),
    ...only('roles', before, after).map((name) => `drops role ${name}`),
    ...only('readable', after, before).map((name) => `analyst may read ${name}`),
    ...only('readable', before, after).map((name) => `analyst may no longer read ${name}`),
    ...(before.isTampered && !after.isTampered ? ['reverts the change by hand'] : []),
  ];
  const lines = review.catalog ?? [];
  const promised = [
    ...lines.filter((line) => /^((creates|drops) (database|role)|analyst may) /.test(line)),
    ...(lines.some((line) => line.includes('NOCREATEROLE')) ? ['reverts the change by hand'] : []),
  ];
  const said = succeeded ? promised : [];
  const namesTampering = [...review.cares, ...review.remarks].some((text) => text.includes(tampering.words));
  return [
    ...happened.filter((line) => !said.includes(line)).map((line) => `not foreseen: ${line}`),
    ...said.filter((line) => !happened.includes(line)).map((line) => `did not happen: ${line}`),
    ...(dropped.length > 0 && review.level !== 'dangerous' ? [`A DATABASE WAS DROPPED: ${review.level}`] : []),
    ...(namesTampering && !before.isTampered ? ['it names a change by hand that was not made'] : []),
    ...(!namesTampering && after.isTampered && succeeded && review.catalog !== undefined && !releases(lines)
      ? ['the change by hand stays, and it does not say so']
      : []),
  ];
}

function releases(lines: readonly string[]): boolean {
  return lines.some((line) => /^(locks out|no longer manages) role analyst$/.test(line));
}
