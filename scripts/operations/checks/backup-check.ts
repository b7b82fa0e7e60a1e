/** The rule that a new cluster on machines has backups which outlive those machines, or says that it wants none. Read-only. */
import type { HookCluster } from '../../../cluster/hook-input.js';
import { wayToRestore } from '../../../cluster/marker.js';
import { isFirstDeployUnfinished } from '../../state/deploy-record.js';
import { requestedRestore } from '../backups/pending-restore.js';
import { compareMarker } from './marker-check.js';
import type { PendingDeploy } from './pending-deploy.js';
import type { RuleFindings } from './walk-rules.js';

/** A standby cluster and a restore begin with data, and a recovery must not have to wait for a new key or bucket. */
export function lacksBackupChoice(cluster: HookCluster): boolean {
  const { machines, backup, declinesBackup, standbyOf } = cluster;
  if (machines === undefined || standbyOf !== undefined) return false;
  const hasChosen = backup === undefined ? declinesBackup === true : backup.recipients !== undefined;
  return !hasChosen && requestedRestore(cluster) === undefined;
}

/** For a cluster of which lacksBackupChoice() holds. */
export async function checkBackupChoice(deploy: PendingDeploy): Promise<RuleFindings> {
  if (!(await beginsEmpty(deploy))) return {};
  // a recovery that has forgotten to ask for the restore looks the same, and gets here before the store is read
  const recovery = `If you mean to recover a lost cluster, ${wayToRestore(deploy.cluster)} instead`;
  return { refusals: [`${refusalOf(deploy.cluster)}. ${recovery}`] };
}

/** A volume belongs to an existing cluster, a copy or a first deploy that is resumed, so none of them has to be read. */
async function beginsEmpty(deploy: PendingDeploy): Promise<boolean> {
  const formed = await deploy.marker();
  if (formed !== undefined) return formed.mayBeginEmpty && (await compareMarker(deploy, formed)).kind === 'empty';
  return !isFirstDeployUnfinished(deploy.cluster.prefix) && deploy.seen.servers.length === 0;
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
