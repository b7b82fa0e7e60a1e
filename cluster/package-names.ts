/**
 * The forms of a package. The setting `packages` has names of Debian's packages and paths of files. In build arguments,
 * labels and archives, a file has a fingerprint in place of its path: `<name>=<version>@sha256:<checksum>`. Pure.
 */
import { postgresVersions } from './postgres-version.js';

/** Follows Debian policy. apt-get would read a leading hyphen as an option, and a trailing one as "remove". */
export const packageName = /^[a-z0-9][a-z0-9+.-]*[a-z0-9+.]$/;

export function isPackagePath(entry: string): boolean {
  return entry.endsWith('.deb');
}

export function fingerprintOf(name: string, version: string, checksum: string): string {
  return `${name}=${version}@sha256:${checksum}`;
}

export function isFingerprint(entry: string): boolean {
  return /=.+@sha256:[0-9a-f]{64}$/.test(entry);
}

/** Of a name or a fingerprint. */
export function nameOfPackage(entry: string): string {
  return entry.replace(/=.*/, '');
}

/** The names and fingerprints of an image's packages. */
export function packagesOf({
  buildArguments,
}: {
  readonly buildArguments: Readonly<Record<string, string>>;
}): string[] {
  return buildArguments['PACKAGES']?.split(' ') ?? [];
}

/** As in `postgresql-17-vchord`, `timescaledb-2-postgresql-17` and `vectors-pg17`. */
const versionInName = new RegExp(`(?<=(?:postgresql|pg)-?)(?:${postgresVersions.join('|')})(?=-|$)`);

/** The version of PostgreSQL that a file is for. Undefined for a package of Debian, or if the name has no version. */
export function versionOfFile(entry: string): number | undefined {
  const version = isFingerprint(entry) ? versionInName.exec(nameOfPackage(entry))?.[0] : undefined;
  return version === undefined ? undefined : Number(version);
}

/** The name of the same package for another version of PostgreSQL. */
export function nameForVersion(entry: string, version: number): string {
  return nameOfPackage(entry).replace(versionInName, String(version));
}

/** Leaves out the files for other versions, which an image has only for the time of an upgrade. */
export function neededBy(version: number, packages: readonly string[]): string[] {
  return packages.filter((entry) => (versionOfFile(entry) ?? version) === version);
}

/** For a message. */
export function packageText(entry: string): string {
  if (!isFingerprint(entry)) return entry;
  return entry.replace(/^(.*?)=(.*)@sha256:(.*)$/, 'the .deb file of $1 $2 (SHA-256 $3)');
}
