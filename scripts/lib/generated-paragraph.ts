/** Puts generated text into a page that is otherwise written by hand. Pure. */

/** `page` with `text` in place of the paragraph or table after the line `marker`. */
export function withGeneratedParagraph(page: string, marker: string, text: string): string {
  const [before = '', after] = page.split(marker);
  if (after === undefined) throw new Error(`the page lacks the line ${marker}`);
  return `${before}${marker}\n\n${text}\n${after.replace(/^\s*(.+\n)*/, '')}`;
}
