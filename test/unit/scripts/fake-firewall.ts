/** What a fake machine answers to readFirewall(). */
import type { Admission } from '../../../cluster/firewall.js';
import { rulesText } from '../../../scripts/access/firewall-rules.js';

/** A part of the script that asks. */
export const firewallQuestion = 'pgraft-ports show';

export const formerTable = 'table inet pgraft';

/** @param facts the lines besides the stored rules */
export function shownFirewall(
  admission: Admission | undefined,
  facts: readonly string[] = ['in-force=yes', 'watched=yes', 'docker-rules=present'],
): string {
  const stored = admission === undefined ? [] : rulesText(admission).split('\n');
  return [...stored.map((line) => `stored=${line}`), ...facts, 'status=0\n'].join('\n');
}
