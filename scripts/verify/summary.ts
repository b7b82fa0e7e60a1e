/** The text of a verification's result. Pure. */
import { commandName } from '../../base/commands.mjs';
import { repairLines } from './repair.js';
import { sentenceOf, type Verification } from '../access/verification.js';

/** Of each list; --json has all. */
const mostLines = 20;

/** What was found, what was not checked, and how to repair it. */
export function detailLines(result: Verification): string[] {
  const { findings, gaps, limits } = result;
  return [
    ...listed('Found:', findings.map(sentenceOf)),
    ...listed('Could not be checked:', gaps.map(sentenceOf)),
    ...listed('Not covered:', limits),
    ...(findings.length === 0 ? [] : ['To repair it (nothing was changed or discarded):', ...repairLines(result)]),
  ];
}

function listed(heading: string, lines: readonly string[]): string[] {
  if (lines.length === 0) return [];
  const more =
    lines.length > mostLines
      ? [`and ${lines.length - mostLines} more; ${commandName('verify', '--json')} lists all`]
      : [];
  return [heading, ...[...lines.slice(0, mostLines), ...more].map((line) => `- ${line}`)];
}
