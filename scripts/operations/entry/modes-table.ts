/** Generates the table of commands and modes in docs/reference/commands.md. */
import { modes } from '../../access/mode.js';
import { commandModes } from './command-modes.js';

const begin = '<!-- generated from scripts/operations/entry/command-modes.ts -->';

/** `page` with the current table after its marker. */
export function withModesTable(page: string): string {
  const rows = Object.entries(commandModes)
    // only `promote` starts it
    .filter(([name]) => name !== 'demote')
    .map(([name, rules]) => [`\`${name}\``, ...modes.map((mode) => (rules[mode] === 'run' ? 'runs' : '**refuses**'))]);
  const head = ['command', ...modes];
  const table = [head, head.map(() => '-'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
  const [before = '', after] = page.split(begin);
  if (after === undefined) throw new Error(`the page lacks the line ${begin}`);
  return `${before}${begin}\n\n${table}${after.replace(/^\s*(\|.*\n)*/, '\n')}`;
}
