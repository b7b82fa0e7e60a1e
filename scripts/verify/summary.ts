/** The text of a verification's result. Pure. */
import { commandName } from '../../base/commands.mjs';
import type { Engines } from '../access/engines.js';
import { sizeText } from '../status/format.js';
import { repairLines } from './repair.js';
import { outcomeOf, sentenceOf, type Verification } from './result.js';

/** Of each list; --json has all. */
const mostLines = 20;

/** What was found, what was not checked, and how to repair it. @param docker names the machines in the advice */
export function detailLines(result: Verification, docker?: Engines): string[] {
  const { findings, gaps, limits } = result;
  return [
    ...listed('Found:', findings.map(sentenceOf)),
    ...listed('Could not be checked:', gaps.map(sentenceOf)),
    ...listed('Not covered:', limits),
    ...(findings.length === 0
      ? []
      : ['To repair it (nothing was changed or discarded):', ...repairLines(result, docker)]),
  ];
}

/** `passed: 3 servers hold the same, intact data (1.2 GiB)`. */
export function verdictOf(result: Verification): string {
  const { findings, gaps, servers, bytes } = result;
  const named = (some: readonly { readonly server: string }[]) =>
    [...new Set(some.map(({ server }) => server))].join(', ');
  const holds =
    servers.length === 1 ? 'the only server holds intact data' : `${servers.length} servers hold the same, intact data`;
  return {
    passed: `passed: ${holds} (${sizeText(bytes)})`,
    failed: `failed: ${findings.length} ${findings.length === 1 ? 'finding' : 'findings'} on ${named(findings)}`,
    incomplete: `incomplete: nothing was found, but not all could be checked on ${named(gaps)}`,
  }[outcomeOf(result)];
}

function listed(heading: string, lines: readonly string[]): string[] {
  if (lines.length === 0) return [];
  const more =
    lines.length > mostLines
      ? [`and ${lines.length - mostLines} more; ${commandName('verify', '--json')} lists all`]
      : [];
  return [heading, ...[...lines.slice(0, mostLines), ...more].map((line) => `- ${line}`)];
}
