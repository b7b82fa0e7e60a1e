/** Generates the table of commands and modes in docs/reference/commands.md. */
import { modes } from '../../access/mode.js';
import { withGeneratedParagraph } from '../../lib/generated-paragraph.js';
import { commandModes } from './command-modes.js';

const begin = '<!-- generated from scripts/operations/entry/command-modes.ts -->';

/** `page` with the current table after its marker. Commands that are refused in the same modes share a row. */
export function withModesTable(page: string): string {
  const groups = new Map<string, string[]>();
  for (const [name, rules] of Object.entries(commandModes)) {
    const refusedIn = modes.filter((mode) => rules[mode] !== 'run').join(', ');
    // only `promote` starts `demote`
    if (refusedIn !== '' && name !== 'demote') groups.set(refusedIn, [...(groups.get(refusedIn) ?? []), `\`${name}\``]);
  }
  const rows = [...groups].map(([refusedIn, names]) => [names.join(', '), refusedIn]);
  const head = ['commands', 'refused while the cluster is'];
  const table = [head, head.map(() => '-'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
  return withGeneratedParagraph(page, begin, table);
}
