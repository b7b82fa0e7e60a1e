/** The guide of 0.4.0 had its readers load a table of their own. It drops what today's rules admit. */

/** @param printed has the lines of `nft list tables` */
export function listsFormerTable(printed: string): boolean {
  return /^table inet pgraft$/m.test(printed);
}
