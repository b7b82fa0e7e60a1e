/** `text` as one word of any POSIX shell. quote() of shell.ts writes `$'...'`, which dash does not know. */
export function singleQuoted(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** For a line that the operator pastes into a shell, with names that the database's users have chosen. */
export function shellWord(text: string): string {
  if (/^\w+$/.test(text)) return text;
  return /["$`\\!]/.test(text) ? singleQuoted(text) : `"${text}"`;
}
