/** Renders a review as a pull-request comment within GitHub's size limit. Pure. */
import { commandName } from '../../base/commands.mjs';
import { terminalLine, terminalLines } from '../lib/terminal-text.js';
import type { Cause } from './causes.js';
import type { NodeChange } from './changes.js';
import type { Group, Review } from './review.js';
import { count } from './format.js';
import { fenceFor, inlineCode, markdownText } from './markdown-text.js';

/** GitHub accepts 65,536 characters. */
const maximumBytes = 60_000;

/** The marker by which a later run finds this comment. */
function markerOf(cluster: string): string {
  return `<!-- pgraft-plan: ${cluster} -->`;
}

/** @param raw Terraform's own plan output */
export function reviewMarkdown(review: Review, raw: string): string {
  const head = blocks([markerOf(review.cluster), textOf(review, true)]);
  // Even a review of nine servers and their settings is far below this limit.
  return `${folded(truncate(head, maximumBytes / 2), raw)}\n`;
}

/** One comment for all clusters. The `errors` and the worst come first, so that the size limit cuts off the harmless. */
export function reviewsMarkdown(reviews: readonly Review[], errors: readonly string[] = []): string {
  const order = Object.keys(titles);
  const sorted = reviews.toSorted((one, other) => order.indexOf(other.level) - order.indexOf(one.level));
  return `${truncate(blocks([...errors, ...sorted.map((review) => reviewMarkdown(review, '').trimEnd())]), maximumBytes - 500)}\n`;
}

/** The review alone, without the comment marker and the raw plan. That from the state is for a pull request, so it folds. */
export function reviewText(review: Review): string {
  return textOf(review, review.stateOnly === true);
}

function textOf(review: Review, isFolded: boolean): string {
  const { cluster, level, verdict, dangers, cares, remarks, unknown, stateOnly = false } = review;
  const risks = [...dangers, ...cares];
  const title = level === 'careful' && risks.length === 0 ? 'Unchecked' : titles[level];
  const findings = stateOnly && risks.length > 0 ? [labelled('Risks', risks.join(' '))] : risks.map(markdownText);
  const rest = blocks(
    level === 'none' ? [quorumTable(review), bullets(machinesLine(review)), zonesSection(review)] : details(review),
  );
  const doubts = bullets(unknown.map(markdownText));
  const unasked = 'Not checked: this review has asked no machine. The deploy makes the full one';
  return blocks([
    `## Plan for cluster \`${cluster}\``,
    `${labelled(title, verdict)}\n${bullets([...editLine(review), ...findings, ...remarks.map(markdownText)])}`.trimEnd(),
    isFolded ? fold('Quorum, steps and servers', rest) : rest,
    stateOnly ? fold(unasked, doubts) : unknown.length === 0 ? '' : `### Not known\n\n${doubts}`,
  ]);
}

/** With the longest values, the line still leaves room for the risks. */
const mostEdits = 40;

function editLine({ edits }: Review): string[] {
  if (edits.length === 0) return [];
  const shown = edits.slice(0, mostEdits).map(({ setting, from, to = '' }) => {
    return `${code(setting)} ${from === undefined ? '(old value not known)' : code(from)} → ${code(to)}`;
  });
  const more = edits.length > mostEdits ? [`${edits.length - mostEdits} more, which --json lists`] : [];
  return [`**Edit**: ${[...shown, ...more].join('; ')}`];
}

/** The comment to post when the review fails. @param cluster undefined if the plan did not tell */
export function errorMarkdown(cluster: string | undefined, message: string): string {
  const text = truncate(terminalLines(message), maximumBytes / 2);
  const fence = fenceFor(text);
  const title = cluster === undefined ? '## Plan' : `## Plan for cluster \`${cluster}\``;
  return `${blocks([markerOf(cluster ?? 'unknown'), title, '**Error**: there is no plan, so nothing is known of what a deploy would do.', `${fence}text\n${text}\n${fence}`])}\n`;
}

const titles = { none: 'No change', safe: 'Safe', careful: 'Careful', dangerous: 'Dangerous' } as const;

function details(review: Review): string[] {
  const { data, procedure, addresses, nodes, reloads, quorum, backups, poolers, exporter, firewall } = review;
  const { atOnce, steps } = procedure;
  const touched =
    atOnce === 0
      ? 'No server that runs is taken out of service.'
      : `At most ${count(atOnce, 'server')} out of service at once.`;
  return [
    quorumTable(review),
    bullets([
      labelled('Data', data.sentence),
      labelled('Leader', procedure.leadership),
      labelled('Writes', procedure.writes),
      labelled('Servers', touched),
      ...machinesLine(review),
      ...(firewall === undefined ? [] : [labelled('Firewall', firewall)]),
      ...(backups === null ? [] : [labelled('Backups', backups)]),
      ...(poolers === null ? [] : [labelled('Poolers', poolers)]),
      ...(exporter === null ? [] : [labelled('Exporter', exporter)]),
      ...(addresses === null ? [] : [`**Addresses**: ${code(addresses.from)} becomes ${code(addresses.to)}`]),
    ]),
    steps.length === 0
      ? ''
      : blocks(['### In this order', steps.map((step, index) => `${index + 1}. ${markdownText(step)}`).join('\n')]),
    zonesSection(review),
    catalogSection(review),
    '### Server by server',
    table(
      ['server', 'what happens', 'data', 'because of'],
      nodes.map((node) => [
        code(node.container),
        quorum.after === null ? 'is removed' : actions[node.action],
        quorum.before === null && node.action !== 'removed' ? 'new' : dataWord(node),
        causesText(node),
      ]),
    ),
    reloads.length === 0 ? '' : `Reloaded by every server: ${reloads.map(causeText).join(', ')}.`,
  ];
}

/** Enough for a pull request that people read, and far below the size limit. */
const mostCatalogLines = 80;

function catalogSection({ catalog = [] }: Review): string {
  if (catalog.length === 0) return '';
  const rest = catalog.length - mostCatalogLines;
  const more = rest > 0 ? [`… and ${rest} more, which --json lists`] : [];
  return blocks([
    '### Roles and databases',
    bullets([...catalog.slice(0, mostCatalogLines).map(markdownText), ...more]),
  ]);
}

const actions: Readonly<Record<NodeChange['action'], string>> = {
  none: 'nothing',
  added: 'is new',
  removed: 'leaves, is removed',
  replaced: 'is replaced',
  updated: 'changes in place',
  restored: 'is recreated',
  restarted: 'is restarted',
};

const dataWords: Readonly<Record<NodeChange['data'], string>> = {
  kept: 'kept',
  new: 'copied from the primary',
  removed: '**deleted**',
  replaced: '**deleted**, copied again',
  lost: 'lost before, copied again',
};

function dataWord({ data, abandoned }: NodeChange): string {
  return abandoned === true ? 'left on the lost machine' : dataWords[data];
}

function machinesLine({ machines, zones, reportReplicas }: Review): string[] {
  return [
    ...(reportReplicas === undefined ? [] : [labelled('Report replicas', reportReplicas)]),
    ...(machines === undefined ? [] : [labelled('Machines', machines)]),
    ...(zones === undefined ? [] : [labelled('Zones', zones.sentence)]),
  ];
}

/** The line on the zones is enough if the answer is the same all along. */
function zonesSection({ zones }: Review): string {
  if (zones === undefined || zones.steps.every(({ mayFail }) => mayFail.join() === zones.mayFail.join())) return '';
  const rows = zones.steps.map(({ when, mayFail }) => [when, mayFail.join(', ') || 'none']);
  return blocks(['### Zones', table(['', 'one of these may fail'], rows)]);
}

function causesText({ causes }: NodeChange): string {
  return causes.map(causeText).join('<br>');
}

function causeText({ setting, from, to }: Cause): string {
  return from === undefined || to === undefined ? setting : `${setting}: ${code(from)} → ${code(to)}`;
}

function quorumTable({ quorum: { before, up, after }, nodes }: Review): string {
  const row = (name: string, of: (group: Group) => string) => [
    name,
    before === null ? '–' : of(before),
    after === null ? '–' : of(after),
  ];
  return table(
    ['', 'now', 'after'],
    [
      row(nodes.some(({ reportReplica }) => reportReplica) ? 'voters' : 'servers', ({ servers }) => `${servers}`),
      row('majority', ({ majority, servers }) => `${majority} of ${servers}`),
      row('may fail while writes go on', ({ mayFail }) => `${mayFail}`),
      row('standbys that confirm a commit', ({ confirming }) => `${confirming}`),
      ...(up === null ? [] : [['answer now', `${up}`, '']]),
    ],
  );
}

/** Appends as much of the raw plan as fits, in a collapsed section. */
function folded(head: string, raw: string): string {
  if (raw === '') return head;
  const body = truncate(raw.trim(), maximumBytes - bytes(head) - 500);
  const fence = fenceFor(body);
  return blocks([head, fold("Terraform's plan of stack cluster", `${fence}text\n${body}\n${fence}`)]);
}

function fold(summary: string, body: string): string {
  return blocks([`<details><summary>${summary}</summary>`, body, '</details>']);
}

/** Truncates `text` to `limit` bytes at a line boundary. */
function truncate(text: string, limit: number): string {
  if (bytes(text) <= limit) return text;
  const lines = text.split('\n');
  const kept: string[] = [];
  let used = 0;
  for (const line of lines) {
    used += bytes(line) + 1;
    if (used > limit) break;
    kept.push(line);
  }
  // a fold that is cut short would hide the last line
  const isOpen = kept.findLast((line) => /^<\/?details>/.test(line))?.startsWith('<details>') === true;
  return [
    ...kept,
    ...(isOpen ? ['', '</details>', ''] : []),
    `… ${count(lines.length - kept.length, 'more line')}: ${commandName('plan')} shows them`,
  ].join('\n');
}

function bytes(text: string): number {
  return Buffer.byteLength(text);
}

/** Formats arbitrary user text as inline code that is safe in a table. */
function code(text: string): string {
  const flat = terminalLine(text.replaceAll(/\s+/g, ' ')).replaceAll('|', '\\|');
  const short = flat.length > 200 ? `${flat.slice(0, 200)}…` : flat;
  return short === '' ? '(empty)' : inlineCode(short);
}

function labelled(label: string, sentence: string): string {
  return `**${label}**: ${markdownText(sentence)}`;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [line(head), line(head.map(() => '---')), ...rows.map(line)].join('\n');
}

function bullets(items: readonly string[]): string {
  return items.map((item) => `- ${item}`).join('\n');
}

function blocks(parts: readonly string[]): string {
  return parts.filter((part) => part !== '').join('\n\n');
}
