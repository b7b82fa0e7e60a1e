/** Reads a list as people type it into a variable. Pure. */

/**
 * Commas and white space separate the items, and may also come first, last or twice.
 *
 * @param hasSpaces an item may have spaces, as the name of a database may, so only commas separate
 */
export function readList(text: string, { hasSpaces = false } = {}): string[] {
  return text
    .split(hasSpaces ? ',' : /[\s,]/)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}
