/** `text` as one word of any POSIX shell. quote() of shell.ts writes `$'...'`, which dash does not know. */
export function singleQuoted(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
