/** Generates the list of exports in docs/reference/construct.md. Pure. */
import { withGeneratedParagraph } from './generated-paragraph.js';

const begin = '<!-- generated from index.ts -->';

/** `page` with the current list as the paragraph after its marker. @param index the text of index.ts */
export function withExportsList(page: string, index: string): string {
  const names = exportedNames(index).map((name) => `\`${name}\``);
  return withGeneratedParagraph(page, begin, `${names.join(', ')}.`);
}

function exportedNames(index: string): string[] {
  const statements = [...index.matchAll(/^export (?:(?:type )?\{([^}]*)\})?.*/gm)];
  return statements
    .flatMap(([statement, names]) => {
      if (names === undefined) throw new Error(`cannot list the exports of "${statement}"; name them in braces`);
      return [...names.matchAll(/\w+(?=\s*(?:,|$))/g)].map(([name]) => name);
    })
    .sort();
}
