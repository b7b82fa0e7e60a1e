/** Where a server keeps what the scripts read or write without its commands. The images of all releases agree on these. */

/** Where a server's volume is mounted; everything else is gone with the container. */
export const volumeDirectory = '/var/lib/postgresql';

/** Outside the data directory, so that a clone or a rewind keeps it. */
const clusterDirectory = `${volumeDirectory}/cluster`;

/** pgraft_get_cluster_version() reads it too. */
export const versionFile = `${clusterDirectory}/version`;

/** It is there while the cluster is protected, which lets any checkout notice that holders are gone. */
export const protectionMarker = `${clusterDirectory}/protected`;

export const recordsDirectory = `${clusterDirectory}/records`;

export function recordFile(name: string): string {
  return `${recordsDirectory}/${name}.json`;
}
