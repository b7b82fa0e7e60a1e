/** Prints a diagnosis so that it fits on a screen: the findings, what was not checked, and a few rows of each list. Pure. */
import { alignedLines } from '../lib/aligned-lines.js';
import { terminalLine } from '../lib/terminal-text.js';
import { sizeText, type Paint } from '../status/format.js';
import { wrapped } from '../status/screen.js';
import type { Diagnosis } from './diagnosis.js';
import { countText, grouped, numberText, timeText, type Blocker, type Finding } from './finding.js';
import type { Check, Unchecked } from './readings.js';
import { shortened } from './statement-text.js';

/** How many are shown: findings of one kind, rows of a list, and branches of one session in a tree. */
const most = { findings: 3, rows: 3, branches: 3, depth: 4, unchecked: 6 };

const checkNames: Readonly<Record<Check, string>> = {
  sessions: 'locks, transactions and slots',
  pools: 'waiting clients',
  statements: 'statements',
  tables: 'tables',
  keys: 'sequences and keys',
  'invalid-indexes': 'invalid indexes',
  'unused-indexes': 'unused indexes',
};

export function diagnosisPage(diagnosis: Diagnosis, paint: Paint, width: number): string {
  const { findings, unchecked } = diagnosis;
  const prose = (line: string) => wrapped(terminalLine(line), width);
  const row = (line: string) => shortened(terminalLine(line), width);
  const shown = grouped(findings, ({ kind }) => kind).flatMap((group) => group.slice(0, most.findings));
  const findingLines = ({ problem, cause, tree, remedy, command }: Finding, index: number) => [
    ...prose(`${index + 1}. ${problem}.`).map(paint.bad),
    ...prose(`   Cause: ${cause}`),
    ...(tree === undefined ? [] : treeLines(tree, tree.server, '   ', '   ', 0).map(row)),
    ...prose(`   ${remedy}${command === null ? '.' : ':'}`),
    // on one line, so that it can be pasted
    ...(command === null ? [] : [`     ${terminalLine(command)}`]),
  ];
  const hidden = findings.length - shown.length;
  const blocks = [
    [(diagnosis.outcome === 'clear' ? paint.good : paint.heading)(verdictOf(diagnosis))],
    ...shown.map(findingLines),
    hidden === 0 ? [] : [`There ${hidden === 1 ? 'is' : 'are'} ${hidden} more of these kinds, which --json lists.`],
    unchecked.length === 0 ? [] : [paint.notable('Not checked:'), ...uncheckedLines(unchecked).flatMap(prose)],
    ...listsOf(diagnosis).map(({ heading, rows, numbers }) => {
      if (rows.length === 0) return [];
      const cells = [heading, ...rows.slice(0, most.rows)].map((one) => one.map(terminalLine));
      const [first = '', ...others] = alignedLines(cells, (column) => numbers.includes(column)).map(row);
      return [paint.heading(first), ...others];
    }),
  ];
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

function verdictOf({ findings, unchecked, servers, databases }: Diagnosis): string {
  const found = findings.length === 0 ? 'No findings' : countText(findings.length, 'finding');
  const scope = `on ${countText(servers.length, 'server')} and in ${countText(databases.length, 'database')}`;
  return `${found} ${scope}${unchecked.length === 0 ? '' : ', but some checks could not be made'}.`;
}

/** Sessions that wait in the same statement, and block no other, share a line. */
function treeLines(node: Blocker, home: string, lead: string, indent: string, depth: number, alike = 0): string[] {
  const { server, who, statement, waits, blocks } = node;
  const subject = `${who}${server === home ? '' : ` on ${server}`}${alike === 0 ? '' : ` and ${alike} more`}`;
  const state = waits === null ? '' : ` ${alike === 0 ? 'waits' : 'wait'} ${timeText(waits.seconds)} for ${waits.lock}`;
  const groups = grouped(blocks, (one) =>
    one.blocks.length > 0 ? [one.server, one.pid] : [one.server, one.statement.replaceAll(/\d+/g, '0')],
  );
  const branches = groups.slice(0, depth < most.depth ? most.branches : 0);
  const rest = groups.slice(branches.length).flat().reduce(addSize, 0);
  return [
    `${lead}${subject}${state}${statement === '' ? '' : `: ${statement}`}`,
    ...branches.flatMap((group, index) => {
      const [branch, below] = rest === 0 && index === branches.length - 1 ? ['└─ ', '   '] : ['├─ ', '│  '];
      return treeLines(group[0], home, indent + branch, indent + below, depth + 1, group.length - 1);
    }),
    ...(rest === 0 ? [] : [`${indent}└─ ${rest} more`]),
  ];
}

function addSize(sum: number, { blocks }: Blocker): number {
  return blocks.reduce(addSize, sum + 1);
}

function uncheckedLines(unchecked: readonly Unchecked[]): string[] {
  const lines = grouped(unchecked, ({ server, problem }) => [server, problem]).map((group) => {
    const [{ server, problem }] = group;
    const checks = [...new Set(group.map(({ check }) => checkNames[check]))].join('; ');
    const databases = [...new Set(group.flatMap(({ database }) => database ?? []))];
    const names = databases.length > most.rows ? countText(databases.length, 'database') : databases.join(', ');
    return `- ${checks}${names === '' ? '' : ` in ${names}`}${server === undefined ? '' : ` on ${server}`}: ${problem}`;
  });
  const more = lines.length - most.unchecked;
  return more <= 0 ? lines : [...lines.slice(0, most.unchecked), `- ${more} more, which --json lists`];
}

interface List {
  readonly heading: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The columns that are aligned to the right. */
  readonly numbers: readonly number[];
}

function listsOf({ takenAt, transactions, vacuumHolders, statements, tables, unusedIndexes }: Diagnosis): List[] {
  const ageOf = (since: string) => timeText((Date.parse(takenAt) - Date.parse(since)) / 1000);
  const titled = (title: string, { length }: readonly unknown[]) =>
    length > most.rows ? `${title} (${most.rows} of ${numberText(length)})` : title;
  return [
    {
      heading: [titled('Open transactions', transactions), 'database', 'age', 'state', 'last statement'],
      rows: transactions.map(({ server, pid, database, seconds, state, statement }) => [
        ...[`${pid} on ${server}`, database ?? '', timeText(seconds), state ?? '', statement],
      ]),
      numbers: [2],
    },
    {
      heading: [titled('Holding vacuum back', vacuumHolders), 'server', 'by transactions'],
      rows: vacuumHolders.map(({ who, server, transactions: held }) => [who, server, numberText(held)]),
      numbers: [2],
    },
    {
      heading: ['Costliest statements', 'time', 'calls', 'each', 'in the last', 'statement'],
      rows: statements.map(({ server, database, seconds, calls, since, statement }) => [
        ...[`${database} on ${server}`, seconds < 60 ? `${seconds.toFixed(1)}s` : timeText(seconds), numberText(calls)],
        ...[`${((seconds / calls) * 1000).toFixed(1)}ms`, ageOf(since), statement],
      ]),
      numbers: [1, 2, 3, 4],
    },
    {
      heading: ['Largest tables', 'database', 'size', 'rows', 'dead rows'],
      rows: tables.map(({ name, database, bytes, rows, deadRows }) => [
        ...[name, database, sizeText(bytes), numberText(rows), numberText(deadRows)],
      ]),
      numbers: [2, 3, 4],
    },
    {
      heading: [titled('Unused indexes', unusedIndexes), 'database', 'size', 'used by no server since'],
      rows: unusedIndexes.map(({ name, database, bytes, since }) => [
        ...[name, database, sizeText(bytes), `${since.slice(0, 16).replace('T', ' ')} UTC (${ageOf(since)})`],
      ]),
      numbers: [2],
    },
  ];
}
