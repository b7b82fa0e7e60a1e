/** The result of the drill for a terminal, and as Markdown for a ticket or an audit. Pure. */
import prettyMs from 'pretty-ms';
import { alignedLines } from '../../lib/aligned-lines.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { markdownText } from '../../plan/markdown-text.js';
import {
  addressKinds,
  addressText,
  stepTitles,
  takesWrites,
  type AddressKind,
  type DrillResult,
  type StepResult,
} from './result.js';

interface Column {
  /** Two lines on a terminal. */
  readonly heading: readonly [string, string];
  readonly cell: (step: StepResult) => string;
  /** @default false */
  readonly isText?: true;
}

const shortNames: Readonly<Record<AddressKind, string>> = {
  servers: 'servers',
  session: 'session',
  pool: 'pool',
  standbys: 'servers',
  'read-pool': 'pool',
};

const seconds = (milliseconds?: number) => (milliseconds === undefined ? '-' : `${(milliseconds / 1000).toFixed(2)} s`);

function kindsIn(steps: readonly StepResult[]): AddressKind[] {
  return addressKinds.filter((kind) => steps.some(({ waits }) => waits.some((wait) => wait.kind === kind)));
}

function longestWait({ waits }: StepResult, kind: AddressKind): number | undefined {
  const own = waits.filter((wait) => wait.kind === kind).map(({ milliseconds }) => milliseconds);
  return own.length === 0 ? undefined : Math.max(...own);
}

function columnsFor(steps: readonly StepResult[]): Column[] {
  return [
    { heading: ['', 'step'], cell: ({ step }) => stepTitles[step], isText: true },
    { heading: ['', 'server'], cell: ({ server }) => server ?? '-', isText: true },
    ...kindsIn(steps).map((kind): Column => ({
      heading: [takesWrites({ kind }) ? 'writes' : 'reads', shortNames[kind]],
      cell: (step) => seconds(longestWait(step, kind)),
    })),
    { heading: ['rows', 'acknowledged'], cell: ({ acknowledged }) => String(acknowledged ?? '-') },
    { heading: ['rows', 'missing'], cell: ({ missing }) => String(missing ?? 'unknown') },
    { heading: ['safe again', 'after'], cell: (step) => seconds(step.safeAfterMilliseconds) },
    { heading: ['', 'result'], cell: ({ outcome }) => outcome, isText: true },
  ];
}

function legendFor(steps: readonly StepResult[]): string[] {
  const kinds = kindsIn(steps);
  if (kinds.length === 0) return [];
  const meanings = kinds.map(
    (kind) => `"${takesWrites({ kind }) ? 'writes' : 'reads'} ${shortNames[kind]}" is ${addressText({ kind })}`,
  );
  const isOnMachines = steps.some(({ waits }) => waits.some(({ machine }) => machine !== undefined));
  return [
    'The times under "writes" and "reads" are the longest that a client waited for an answer at that address.',
    `${meanings.join(', ')}.`,
    ...(isOnMachines ? ['For a pooler, it is the longest time on any machine that was not rebooting.'] : []),
  ];
}

function verdictLine({ outcome, verdict, milliseconds }: DrillResult): string {
  const took = prettyMs(milliseconds, { secondsDecimalDigits: 0 });
  const heads = { passed: `passed in ${took}`, failed: 'failed', incomplete: 'incomplete' };
  return `Drill ${heads[outcome]}. ${verdict}`;
}

function takenIn({ steps }: DrillResult): StepResult[] {
  return steps.filter(({ outcome }) => outcome !== 'skipped');
}

export function drillText(result: DrillResult): string {
  const steps = takenIn(result);
  const columns = columnsFor(steps);
  const rows = [
    columns.map(({ heading }) => heading[0]),
    columns.map(({ heading }) => heading[1]),
    ...steps.map((step) => columns.map(({ cell }) => cell(step))),
  ];
  const list = (title: string, items: readonly string[]) =>
    items.length === 0 ? [] : [title, ...items.map((item) => `  - ${terminalLine(item)}`)];
  const blocks = [
    steps.length === 0 ? [] : alignedLines(rows, (column) => columns[column]?.isText !== true),
    legendFor(steps),
    list('Not tried:', result.notTried),
    list('Problems:', result.problems),
    [verdictLine(result)],
  ];
  return joinBlocks(blocks);
}

export function drillMarkdown(result: DrillResult): string {
  const steps = takenIn(result);
  const columns = columnsFor(steps);
  const row = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  const table = [
    row(columns.map(({ heading }) => heading.join(' ').trim())),
    row(columns.map(({ isText }) => (isText ? '---' : '---:'))),
    ...steps.map((step) => row(columns.map(({ cell }) => cell(step)))),
  ];
  const list = (title: string, items: readonly string[]) =>
    items.length === 0 ? [] : [`### ${title}`, '', ...items.map((item) => `- ${markdownText(item)}`)];
  const blocks = [
    [`## Drill of cluster ${markdownText(result.cluster)}`],
    [`**${verdictLine(result)}**`],
    [`The drill began at ${result.startedAt}, and was run by pgraft-cluster ${result.version}.`],
    list('Problems', result.problems),
    steps.length === 0 ? [] : table,
    legendFor(steps),
    list('Not tried', result.notTried),
  ];
  return joinBlocks(blocks);
}

function joinBlocks(blocks: readonly (readonly string[])[]): string {
  return blocks.flatMap((lines) => (lines.length === 0 ? [] : lines.join('\n'))).join('\n\n');
}
