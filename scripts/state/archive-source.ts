/**
 * The settings that an archive's data needs. Commands cannot read the props of a construct, or the settings of a
 * destroyed cluster, so the hooks record them with the archive.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { HookCluster } from '../../cluster/hook-input.js';
import { versionOfImage } from '../../cluster/image-tag.js';
import { packagesOf } from '../../cluster/package-names.js';
import { oldestVersion } from '../../cluster/postgres-version.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { parseSettings } from '../../cluster/settings/sources.js';
import { currentArchive, keepArchive, storeCertificateFile, type Archive } from './archives.js';
import { clusterDirectory, writePrivateFile } from '../lib/paths.js';
import { withoutFormerLimit } from '../migrations/archive-settings.js';

/** The version of PostgreSQL that has written an archive. */
export function versionOfArchive({ source }: Pick<Archive, 'source'>): number {
  return source?.postgresVersion ?? oldestVersion;
}

type Deployed = Pick<HookCluster, 'prefix' | 'server' | 'backup'>;

/**
 * Records the deployed settings with the archive in use, if there is one. During an upgrade it keeps those of its own version.
 *
 * @param running the version of the servers' data
 */
export function recordSource(cluster: Deployed, running = versionOfImage(cluster.server.image)): void {
  const archive = currentArchive(cluster.prefix);
  const changed = archive && withSource(archive, cluster, running);
  if (changed !== undefined && changed !== archive) keepArchive(cluster.prefix, changed);
}

/** What recordSource() makes of `archive`. Pure. */
export function withSource(archive: Archive, { server, backup }: Deployed, running: number): Archive {
  const postgresVersion = versionOfImage(server.image);
  if (backup === undefined || running !== postgresVersion) return archive;
  if (archive.source !== undefined && versionOfArchive(archive) !== running) return archive;
  const source = {
    packages: packagesOf(server),
    preloadLibraries: server.environment.flatMap(
      (text) => /^PGRAFT_PRELOAD_LIBRARIES=(.+)$/.exec(text)?.[1]?.split(',') ?? [],
    ),
    postgresRelease: server.buildArguments['POSTGRES_RELEASE'],
    ...(postgresVersion !== oldestVersion && { postgresVersion }),
    backup,
  };
  return { ...archive, source };
}

export type Recorded = { readonly [K in keyof ClusterSettings]?: ClusterSettings[K] | undefined };

/**
 * The recorded settings that `declared` leaves at their defaults. Only the archive's own version of PostgreSQL can read
 * it, so that replaces a declared one, together with what was declared for it.
 */
export function inheritedSettings(
  { source }: { readonly source?: Recorded | undefined },
  declared: ClusterSettings,
): Partial<ClusterSettings> {
  const defaults: Readonly<Record<string, unknown>> = parseSettings({});
  const isDefault = (key: string, value: unknown) => isDeepStrictEqual(value, defaults[key]);
  const missing = Object.entries(withoutFormerLimit(source ?? {})).filter(
    ([key, value]) => !isDefault(key, value) && isDefault(key, declared[key as keyof ClusterSettings]),
  );
  const { postgresVersion = oldestVersion, postgresRelease, packages = [], preloadLibraries = [] } = source ?? declared;
  // settings.json can override a declared release, but not remove it
  const anyRelease = declared.postgresRelease && `${postgresVersion}.0`;
  const ofVersion = { postgresVersion, postgresRelease: postgresRelease ?? anyRelease, packages, preloadLibraries };
  return { ...Object.fromEntries(missing), ...(postgresVersion !== declared.postgresVersion && ofVersion) };
}

/** Gives cluster `prefix` a copy of the store's certificate: the recorded path may be that of a lost machine. */
export function withOwnCertificate(
  inherited: Partial<ClusterSettings>,
  { s3 }: Archive,
  prefix: string,
): Partial<ClusterSettings> {
  const { backup } = inherited;
  if (backup?.s3?.certificate === undefined || s3?.certificate === undefined) return inherited;
  const certificate = join(clusterDirectory(prefix), storeCertificateFile);
  writePrivateFile(certificate, Buffer.from(s3.certificate, 'base64').toString());
  return { ...inherited, backup: { ...backup, s3: { ...backup.s3, certificate } } };
}
