/** What the status says about the last verification. Pure. */
import { commandName } from '../../base/commands.mjs';
import { disagreementsOf, outcomeOf, sentenceOf, type Verification } from '../access/verification.js';
import { sizeText } from './format.js';
import type { ClusterView } from '../access/view.js';
import { momentText } from './backup-lines.js';

/** One line, or none if the result was not read. */
export function verificationLines({ verification }: ClusterView): string[] {
  if (verification === undefined) return [];
  if (verification === null) return [`Last verification: none; ${commandName('verify')} compares the servers' data`];
  return [`Last verification: ${momentText(Date.parse(verification.at))}, ${verdictOf(verification)}`];
}

/** A failed verification counts until a later one has checked the same again. */
export function verificationProblems({ verification }: ClusterView): string[] {
  const [first, ...others] = verification?.findings ?? [];
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  return [
    `the last verification of the data failed: ${sentenceOf(first)}${more}; ${commandName('verify')} checks again and says how to repair it`,
  ];
}

/** Raft compares positions in the WAL, not data, so it may elect a server whose data is wrong. */
export function disagreementReason({ verification }: ClusterView): string | undefined {
  const servers = new Set((verification ? disagreementsOf(verification) : []).map(({ server }) => server));
  if (servers.size === 0) return undefined;
  return `the servers do not hold the same data, and any of them may be elected; ${commandName('verify')} tells more about ${[...servers].join(', ')}`;
}

/** Milliseconds up to which the end of a verification stands for all of it. */
const short = 600_000;

/** Says when the checks were made, unless that was just before the end. */
function periodText({ at, began = at, runs }: Pick<Verification, 'at' | 'began' | 'runs'>): string {
  if (runs === undefined && Date.parse(at) - Date.parse(began) <= short) return '';
  return `; each part was checked once${runs === undefined ? '' : `, in ${runs} runs`} since ${momentText(Date.parse(began))}`;
}

/** `passed: 3 servers hold the same, intact data (1.2 GiB)`. */
export function verdictOf(result: Omit<Verification, 'primary' | 'term'>): string {
  const { findings, gaps, servers, bytes } = result;
  const named = (some: readonly { readonly server: string }[]) =>
    [...new Set(some.map(({ server }) => server))].join(', ');
  const holds =
    servers.length === 1 ? 'the only server holds intact data' : `${servers.length} servers hold the same, intact data`;
  return {
    passed: `passed: ${holds} (${sizeText(bytes)})${periodText(result)}`,
    failed: `failed: ${findings.length} ${findings.length === 1 ? 'finding' : 'findings'} on ${named(findings)}`,
    incomplete: `incomplete: nothing was found, but not all could be checked on ${named(gaps)}`,
  }[outcomeOf(result)];
}
