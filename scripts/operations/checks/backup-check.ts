/** The rule that a new cluster on machines has backups which outlive those machines, or says that it wants none. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { beginsEmpty, beginsWithData, withWayToRecover } from './empty-data.js';
import type { PendingDeploy } from './pending-deploy.js';
import type { RuleFindings } from './walk-rules.js';

/** A recovery must not have to wait for a new key or bucket. */
export function lacksBackupChoice(cluster: HookCluster): boolean {
  const { machines, backup, declinesBackup } = cluster;
  if (machines === undefined) return false;
  const hasChosen = backup === undefined ? declinesBackup === true : backup.recipients !== undefined;
  return !hasChosen && !beginsWithData(cluster);
}

/** For a cluster of which lacksBackupChoice() holds. */
export async function checkBackupChoice(deploy: PendingDeploy): Promise<RuleFindings> {
  if (!(await beginsEmpty(deploy))) return {};
  return { refusals: [withWayToRecover(refusalOf(deploy.cluster), deploy.cluster)] };
}

function refusalOf({ prefix, backup, ownStack }: HookCluster): string {
  if (backup !== undefined)
    return (
      `backup of the new cluster ${prefix} has no recipients, so the key of its backups would be lost with its machines and this computer; ` +
      'make a key pair with age-keygen -o age-key.txt, keep that file in a safe place, and put the public key that it prints into backup.recipients'
    );
  const none = ownStack ? 'set backup: false' : 'set backup to false (PGRAFT_BACKUP=false)';
  return (
    `the new cluster ${prefix} has hosts, and its settings do not mention backup; ` +
    `set backup with s3 and recipients (docs/guide/backups.md), or, if its data needs no backups, ${none}`
  );
}
