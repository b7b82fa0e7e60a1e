/** The major versions of PostgreSQL that a cluster can have. Pure. */

/** That of every release without the setting, and so of whatever records no version. */
export const defaultVersion = 17;

export const newestVersion = 18;

export const postgresVersions: readonly number[] = [defaultVersion, newestVersion];

/** The version as a word for a shell in a server's container. The images of the releases lack the variable. */
export const versionInShell = `\${PG_MAJOR:-${defaultVersion}}`;

/** Why a deploy cannot give servers of version `from` the version `to`. */
export function versionChangeText(from: number, to: number): string {
  return (
    `the servers have PostgreSQL ${from}, whose data PostgreSQL ${to} cannot read, and a deploy does not convert it; ` +
    `set postgresVersion to ${from}, or move the data to a new cluster`
  );
}
