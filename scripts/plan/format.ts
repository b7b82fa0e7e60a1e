/** Words and punctuation of the review. Pure. */

/** `a`, `a and b`, `a, b and c`. */
export function list(items: readonly string[], word: 'and' | 'or' = 'and'): string {
  if (items.length < 2) return items.join('');
  return `${items.slice(0, -1).join(', ')} ${word} ${items.at(-1) ?? ''}`;
}

/** As list(), but only the first twenty: a comment has a size limit. */
export function listSome(items: readonly string[]): string {
  const most = 20;
  return list(items.length > most ? [...items.slice(0, most), `${items.length - most} more`] : items);
}

/** `1 server`, `3 servers`. */
export function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`;
}

export function containers(nodes: readonly { readonly container: string }[]): string {
  return list(nodes.map(({ container }) => container));
}
