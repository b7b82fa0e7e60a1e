/** Decides from readings of the servers' files which pages are wrong, although their checksums are right. Pure. */

/** Characters that a block has in `PieceState.marks`. */
const markLength = 8;
export const unusedMark = ' '.repeat(markLength);
export const emptyMark = '-'.repeat(markLength);

/** What one server has on disk in a piece of a file. */
export interface PieceState {
  /** For each block `unusedMark`, `emptyMark`, or the low half of its LSN. It ends where the file ends. */
  readonly marks: string;
  /** The blocks with a hint bit that contradicts the server's own commit log. */
  readonly hinted: readonly number[];
}

/** One piece, by server. */
export type States<S> = ReadonlyMap<S, PieceState>;

/** Three readings of a piece. A checkpoint on every server precedes the second, and replay catches up before the third. */
export type Rounds<S> = readonly [States<S>, States<S>, States<S>];

/** Lag makes a piece suspect too: each server writes its pages at a time of its own. */
export function isSuspect<S>(states: States<S>): boolean {
  const all = [...states.values()];
  return all.some((one) => one.hinted.length > 0 || all.some((other) => lackedBy(other, one).length > 0));
}

/**
 * Counts the pages that `holder` has and `other` lacks. A page that is unchanged from the first round to the third was
 * neither added nor truncated meanwhile, so the second round must find it on every server.
 */
export function surplusOf<S>(holder: S, other: S, [first, second, third]: Rounds<S>): number {
  const [before, between, after] = [first.get(holder), second.get(other), third.get(holder)];
  if (before === undefined || between === undefined || after === undefined) return 0;
  return lackedBy(between, before).filter((block) => markOf(before, block) === markOf(after, block)).length;
}

/** The blocks whose wrong hint bits are neither a torn read nor corrected in memory. */
export function hintedOn<S>(server: S, [, second, third]: Rounds<S>): number[] {
  return (second.get(server)?.hinted ?? []).filter((block) => third.get(server)?.hinted.includes(block));
}

/**
 * The servers to name for the wrong hint bits in one relation. Wrong pages that all have count only if there are no
 * others: a wrong primary spreads them one by one, and the servers that have the fewest are still the better copy.
 */
export function blamedOf<S>(hinted: ReadonlyMap<S, ReadonlySet<number>>): S[] {
  const isShared = (block: number) => [...hinted.values()].every((blocks) => blocks.has(block));
  const wrong = [...hinted].filter(([, blocks]) => blocks.size > 0);
  const worse = wrong.filter(([, blocks]) => ![...blocks].every(isShared));
  return (worse.length > 0 ? worse : wrong).map(([server]) => server);
}

/** An empty page does not count: a primary prepares those without WAL. */
function lackedBy(other: PieceState, holder: PieceState): number[] {
  if (other.marks === holder.marks) return [];
  const blocks = Array.from({ length: holder.marks.length / markLength }, (_, block) => block);
  return blocks.filter(
    (block) => ![unusedMark, emptyMark].includes(markOf(holder, block)) && markOf(other, block) === unusedMark,
  );
}

function markOf({ marks }: PieceState, block: number): string {
  return marks.slice(block * markLength, (block + 1) * markLength) || unusedMark;
}
