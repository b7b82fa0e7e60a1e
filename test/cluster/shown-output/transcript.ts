/** What the commands of a page have printed, in the form in which the page shows it, and in which it is compared. Pure. */

export interface Typed {
  readonly command: string;
  readonly output: string;
  /** Milliseconds from any fixed moment. */
  readonly began: number;
  readonly ended: number;
}

export function transcript(typed: readonly Typed[]): string {
  return typed.map(({ command, output }) => `$ ${command}\n${output}`.trimEnd()).join('\n');
}

/** The paragraphs that match, with a line `…` in place of each run of others. */
export function excerpt(output: string, kept: RegExp): string {
  const paragraphs = output.split(/\n{2,}/).map((paragraph) => (kept.test(paragraph) ? paragraph : '…'));
  return paragraphs.filter((paragraph, index) => paragraph !== '…' || paragraphs[index - 1] !== '…').join('\n\n');
}

/** Gives the cluster a shorter name, and narrows the tables' column of servers to match. */
export function renamed(output: string, prefix: string, name: string): string {
  const narrowed = output.split('\n\n').map((paragraph) => {
    const column = new RegExp(`^(.*)${prefix}-\\w+ {2}`, 'm').exec(paragraph)?.[1]?.length;
    if (column === undefined) return paragraph;
    const cut = column + 'server'.length;
    const narrow = (line: string) => line.slice(0, cut) + line.slice(cut + prefix.length - name.length);
    return paragraph.replaceAll(/^.+$/gm, (line) => (line.includes(prefix) ? line : narrow(line)));
  });
  return narrowed.join('\n\n').replaceAll(prefix, name);
}

/** The lines without what differs between two runs: times, lags, the drill's counts, and who has won an election. */
export function comparable(text: string): string[] {
  const lines = text
    .replaceAll(/(?<=^(?:Kill|Hang|Make) .* )\S+-(?:primary|replica\d)/gm, '<server>')
    .replaceAll(/(?<=\d s +)\d+(?= +\d+ )/g, '<rows>')
    .replaceAll(/(?:\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(?:\.\d+)?/g, '<moment>')
    .replaceAll(/\b(?:\d+m )?\d+(?:\.\d+)?(?:ms|s|m)\b|(?<= {2})\d+\.\d\d s\b/g, '<time>')
    .replaceAll(/\b\d+(?:\.\d)? (?:B|KiB|MiB)$/gm, '<lag>')
    .replaceAll(/^(\S+-replica)\d(?= {2})/gm, '$1')
    .replaceAll(/ +/g, ' ')
    // the two replicas' rows of a status, in either order
    .replaceAll(/^(\S+-replica standby .*)\n(\S+-replica primary .*)$/gm, '$2\n$1');
  return lines.split('\n').map((line) => line.trim());
}
