/** The result of a deploy's rules. */

export interface Findings {
  /** Why the deploy is refused: cause and fix. */
  readonly refusals: readonly string[];
  /** What cannot be checked, in sentences. A deploy goes on, because it may be the repair. */
  readonly unchecked: readonly string[];
  /** Checks that got no answer although one can be had. A deploy stops, and the next one asks again. */
  readonly unanswered: readonly string[];
}

export function merged(...parts: readonly Partial<Findings>[]): Findings {
  const all = (kind: keyof Findings) => [...new Set(parts.flatMap((part) => part[kind] ?? []))];
  return { refusals: all('refusals'), unchecked: all('unchecked'), unanswered: all('unanswered') };
}

/** `a, b, c, d, e and 7 more`. @param total of all, if `items` are only the first */
export function someOf(items: readonly string[], shown = 5, total = items.length): string {
  const more = total > shown ? ` and ${total - shown} more` : '';
  return `${items.slice(0, shown).join(', ')}${more}`;
}
