/** Where a server keeps what the scripts read or write without its commands. The images of all releases agree on these. */

/** Where a server's volume is mounted; everything else is gone with the container. */
export const volumeDirectory = '/var/lib/postgresql';

/** Outside the data directory, so that a clone or a rewind keeps it. */
const clusterDirectory = `${volumeDirectory}/cluster`;

/** pgraft_get_cluster_version() reads it too. */
export const versionFile = `${clusterDirectory}/version`;

/** It is there while the cluster is protected, which lets any checkout notice that holders are gone. */
export const protectionMarker = `${clusterDirectory}/protected`;

/** Its files are named by the start of the entry point that wrote them (images/server/node/lib/log.sh). Absent before 0.3.0. */
export const logCopyDirectory = `${clusterDirectory}/log`;

export const settingsFile = `${clusterDirectory}/settings.conf`;
export const backupPlanFile = `${clusterDirectory}/backup.plan`;
export const storeFile = `${clusterDirectory}/backup.d/store.conf`;
export const verificationProgressFile = `${clusterDirectory}/verification-progress.json`;
/** It exists from the request until the old data can no longer start (images/server/node/data/reinit.sh). */
export const reinitRequest = `${clusterDirectory}/copy_anew`;

export const backupListFile = '/var/run/postgresql/pgraft-node.backups';
export const backupFailureFile = '/var/run/postgresql/pgraft-node.backup';
export const recoveryRefusalFile = '/var/run/postgresql/pgraft-node.recovery';
/** What the primary cannot keep in the store (images/server/node/backups/recovery-files.sh). Absent in 0.3.0 and before. */
export const recoveryProblemFile = '/var/run/postgresql/pgraft-node.unkept';
export const crashesFile = '/var/run/postgresql/pgraft-node.crashes';
export const gaugesFile = '/dev/shm/pgraft-node.gauges';
/** Absent in 0.3.0 and before. */
export const heartbeatFile = '/dev/shm/pgraft-node.heartbeat';
export const roomFile = '/dev/shm/pgraft-node.room';
/** Of `pgraft-node serve-restored`. */
export const restoredSocket = '/var/run/postgresql/restore';

/** Each has a directory for every major version of PostgreSQL. */
export const installed = { programs: '/usr/lib/postgresql', shared: '/usr/share/postgresql' };

export const recordsDirectory = `${clusterDirectory}/records`;

export function recordFile(name: string): string {
  return `${recordsDirectory}/${name}.json`;
}

/** In every container. Its files are in memory, so a secret there reaches no disk. */
export const memoryDirectory = '/dev/shm';
