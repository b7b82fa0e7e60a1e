/** The major versions of PostgreSQL that a cluster can have. Pure. */

/** That of every release without the setting, and so of whatever records no version. Every image has it. */
export const oldestVersion = 17;

export const newestVersion = 18;

export const defaultVersion = 17;

export const postgresVersions: readonly number[] = [oldestVersion, newestVersion];

/**
 * The version that a server runs, as a word for a shell in its container: the rule of images/server/node/lib/version.sh. The
 * images of the releases lack the variable.
 */
export const versionInShell =
  `$(cd /var/lib/postgresql && test -d ${oldestVersion} && ! test -e ${newestVersion}/main ` +
  `&& echo ${oldestVersion} || echo \${PG_MAJOR:-${oldestVersion}})`;

export const versionInSql = "current_setting('server_version_num')::int / 10000";

/** Seconds. */
export const defaultMaxUpgradePause = 60;

/** Why a deploy cannot give servers of version `from` the older version `to`. */
export function downgradeText(from: number, to: number): string {
  return (
    `the servers have PostgreSQL ${from}, whose data PostgreSQL ${to} cannot read, and a deploy does not convert it; ` +
    `set postgresVersion to ${from}, or move the data to a new cluster`
  );
}

/** The name of a Debian package for another version, as images/server/Dockerfile derives it. */
export function packageFor(name: string, version: number): string {
  const named = new RegExp(`-(${postgresVersions.join('|')})(?=-|$)`);
  return name.includes('postgresql') ? name.replace(named, `-${version}`) : name;
}
