/** What the review says of the safeguards of a cluster. None of it changes a verdict. Pure. */
import { noBackupsSentence } from '../status/no-backups.js';
import { withoutCredentials } from './redact.js';
import type { Facts, ReviewInput } from './situation.js';
import { passiveRole } from './standby.js';

export function protectionRemarks(input: ReviewInput, facts: Facts): string[] {
  const { prefix, machines, lacksBackups = false, changes, situation } = input;
  const failure = situation.kind === 'live' && changes.any ? situation.backupFailure : undefined;
  const { before, after } = changes.protection;
  return [
    // a standby cluster has its source's data, and backups that are turned off have a warning of their own
    lacksBackups &&
      passiveRole(input, facts) === undefined &&
      changes.backups === undefined &&
      noBackupsSentence(prefix),
    failure !== undefined &&
      `Backups are failing: ${withoutCredentials(failure)}. That stops only a deploy which brings a new store, new keys or a new recipient.`,
    // after an upgrade, the code that the reviewer sees has no such edit
    machines !== undefined &&
      !facts.first &&
      !before &&
      after &&
      'With hosts, protectData is on by default. A destroy and dropDatabases are then refused until a deploy has set it to false.',
  ].filter((remark) => remark !== false);
}
