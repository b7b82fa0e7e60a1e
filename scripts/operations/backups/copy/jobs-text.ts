/** Tells how to turn on the jobs of a copy. Pure. */
import { shownName } from '../../../../cluster/catalog.js';
import { psqlCommand } from '../../../lib/pasted-sql.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import type { StoppedJobs } from './stop-jobs.js';

/** @param assignments of the variables that find the copy. Without them, a pasted line would change the original */
export function jobsLines(jobs: readonly StoppedJobs[], assignments: string): string[] {
  return jobs.flatMap(({ database, extension, number, startSql }) => [
    terminalLine(
      `The jobs of ${extension} in database ${shownName(database)} (${number}) are off in the copy. To turn them on:`,
    ),
    `  ${assignments} ${psqlCommand('', database, startSql)}`,
  ]);
}
