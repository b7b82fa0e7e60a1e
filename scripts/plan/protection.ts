/** What the review says of the safeguards of a cluster on machines. Neither changes a verdict. Pure. */
import { noBackupsSentence } from '../status/no-backups.js';
import type { Facts, ReviewInput } from './situation.js';
import { passiveRole } from './standby.js';

export function protectionRemarks(input: ReviewInput, facts: Facts): string[] {
  const { prefix, machines, lacksBackups = false, changes } = input;
  const { before, after } = changes.protection;
  return [
    // a standby cluster has its source's data, and backups that are turned off have a warning of their own
    lacksBackups &&
      passiveRole(input, facts) === undefined &&
      changes.backups === undefined &&
      noBackupsSentence(prefix),
    // after an upgrade, the code that the reviewer sees has no such edit
    machines !== undefined &&
      !facts.first &&
      !before &&
      after &&
      'With hosts, protectData is on by default. A destroy and dropDatabases are then refused until a deploy has set it to false.',
  ].filter((remark) => remark !== false);
}
