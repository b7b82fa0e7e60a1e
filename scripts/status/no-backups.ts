/** Says that a cluster on machines has no backups. That is no problem of its health, since its code may have chosen so. Pure. */
import type { ClusterView } from '../access/view.js';

/** False unless the primary has told both that it makes no backups and that none are declared. */
export function lacksBackups({ machines, backups, isBackupIdle, unchecked = [] }: ClusterView): boolean {
  const isUnread = unchecked.some(({ detail }) => detail === 'backups');
  return machines !== undefined && backups === undefined && isBackupIdle === false && !isUnread;
}

export function noBackupsSentence(prefix: string): string {
  return `Cluster ${prefix} makes no backups, so what is written to it cannot be restored after a mistake or the loss of its machines. The setting backup turns them on.`;
}
