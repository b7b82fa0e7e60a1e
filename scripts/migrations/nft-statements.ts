/** Splits the text of a file for nft, as far as former-firewall.ts needs to find a table in it. Pure. */

export interface Statement {
  /** As it is in the file, with its semicolon or the rest of its last line. A blank line is a statement too. */
  readonly source: string;
  /** Without comments. A line break within its braces is a semicolon, and any other white space is one space. */
  readonly text: string;
}

/** The sources of the result make up `file`. */
export function statementsOf(file: string): Statement[] {
  const statements: Statement[] = [];
  let [source, text, depth] = ['', '', 0];
  const end = () => {
    statements.push({ source, text: text.replaceAll(/\s+/g, ' ').trim() });
    [source, text] = ['', ''];
  };
  for (const [token] of file.matchAll(/"[^"]*"|#[^\n]*|\\\r?\n|[^]/g)) {
    source += token;
    depth += Number(token === '{') - Number(token === '}');
    const isEnd = token === '\n' || token === ';';
    if (isEnd && depth === 0) end();
    else if (isEnd) text += ';';
    else text += /^(#|\\\r?\n)/.test(token) ? ' ' : token;
  }
  end();
  return statements;
}

/** The statements between the braces of a table or chain; none if it has no braces. */
export function bodyOf(block: string): string[] {
  const body = /\{(.*)\}$/.exec(block)?.[1] ?? '';
  return statementsOf(body)
    .map(({ text }) => text)
    .filter((text) => text !== '');
}
