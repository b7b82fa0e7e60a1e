/**
 * Finds the .deb files that an archive's data needs. The archive has only their fingerprints. Any package of the same
 * name will do, because a restore may be on another architecture, and a standby cluster gets a new version first.
 */
import { declaredPackages, fileProblems } from '../../cluster/declared-packages.js';
import { isFingerprint, isPackagePath, nameOfPackage, neededBy, packageText } from '../../cluster/package-names.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { UserError } from '../lib/errors.js';
import type { Report } from '../lib/report.js';
import { inheritedSettings, versionOfArchive } from './archive-source.js';
import type { Archive } from './archives.js';

/** The archive's packages of which `packages`, names and fingerprints, has none of the same name. */
export function lackingPackages(archive: Pick<Archive, 'source'>, packages: readonly string[]): string[] {
  const names = packages.map(nameOfPackage);
  return neededPackages(archive).filter((entry) => !names.includes(nameOfPackage(entry)));
}

/** @param problems of the declared files, one of which may be the lacking one @throws UserError naming each file */
export function expectPackageFiles(archive: Archive, packages: readonly string[], problems: string[] = []): void {
  const lacking = lackingPackages(archive, packages).filter(isFingerprint).map(packageText);
  if (lacking.length === 0) return;
  const need = `the data of archive ${archive.name} may need ${lacking.join(' and ')}`;
  const fix = `add ${lacking.length === 1 ? 'its path' : 'their paths'} to packages (PGRAFT_PACKAGES)`;
  throw new UserError([`${need}; ${fix}`, ...problems].join('\n       '));
}

/** A warning for each file of the archive in whose place `packages` has something else. */
export function replacedFiles(archive: Archive, packages: readonly string[]): string[] {
  return neededPackages(archive)
    .filter((entry) => isFingerprint(entry) && !packages.includes(entry))
    .flatMap((entry) => {
      const other = packages.find((one) => nameOfPackage(one) === nameOfPackage(entry));
      if (other === undefined) return [];
      return [`archive ${archive.name} was written with ${packageText(entry)}, and is read with ${packageText(other)}`];
    });
}

/**
 * The setting `packages` for a server that reads `archive`.
 *
 * @param wanted that setting, which has fingerprints if it is inherited from the archive
 * @param declared has the paths of the files
 * @throws UserError naming the files that are lacking
 */
export function packagesToRead(
  archive: Archive,
  { wanted, declared }: { readonly wanted: readonly string[]; readonly declared: readonly string[] },
  report: Report,
): string[] {
  const { files } = declaredPackages({ packages: declared });
  const entryFor = (name: string) =>
    files.find(({ fingerprint = '' }) => nameOfPackage(fingerprint) === name)?.path ??
    declared.find((entry) => entry === name);
  const entries = wanted.flatMap((entry) => (isFingerprint(entry) ? (entryFor(nameOfPackage(entry)) ?? []) : entry));
  const found = declaredPackages({ packages: entries, postgresVersion: versionOfArchive(archive) });
  const unreadable = files.filter(({ fingerprint }) => fingerprint === undefined);
  expectPackageFiles(archive, found.packages, [...new Set(fileProblems([...found.files, ...unreadable]))]);
  for (const warning of replacedFiles(archive, found.packages)) report.note(`warning: ${warning}`);
  return entries.sort();
}

/**
 * The settings of a temporary server that reads `archive`.
 *
 * @param declared has the paths of the files. @default - those of `settings`
 * @throws as packagesToRead()
 */
export function settingsToRead(
  archive: Archive,
  settings: ClusterSettings,
  report: Report,
  declared: readonly string[] = settings.packages,
): ClusterSettings {
  const inherited = inheritedSettings(archive, settings);
  const needed = { ...settings, ...inherited };
  // the fingerprints give the tag of the cluster's own image, and only a build would ask for the files
  if (inherited.packages !== undefined && !declared.some(isPackagePath)) return needed;
  return { ...needed, packages: packagesToRead(archive, { wanted: needed.packages, declared }, report) };
}

function neededPackages(archive: Pick<Archive, 'source'>): string[] {
  return neededBy(versionOfArchive(archive), archive.source?.packages ?? []);
}
