/**
 * The settings that an archive's data needs. Commands cannot read the props of a construct, or the settings of a
 * destroyed cluster, so the hooks record them with the archive.
 */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { HookCluster } from '../../cluster/hook-input.js';
import type { ClusterSettings } from '../../cluster/settings/schema.js';
import { parseSettings } from '../../cluster/settings/sources.js';
import { currentArchive, keepArchive, type Archive } from './archives.js';
import { clusterDirectory, writePrivateFile } from '../lib/paths.js';

/** Records the deployed settings with the archive in use, if there is one. */
export function recordSource({ prefix, server, backup }: Pick<HookCluster, 'prefix' | 'server' | 'backup'>): void {
  const archive = currentArchive(prefix);
  if (archive === undefined || backup === undefined) return;
  const source = {
    packages: server.buildArguments['PACKAGES']?.split(' ') ?? [],
    preloadLibraries: server.environment.flatMap(
      (text) => /^PGRAFT_PRELOAD_LIBRARIES=(.+)$/.exec(text)?.[1]?.split(',') ?? [],
    ),
    postgresRelease: server.buildArguments['POSTGRES_RELEASE'],
    backup,
  };
  keepArchive(prefix, { ...archive, source });
}

/** The recorded settings that `declared` leaves at their defaults. */
export function inheritedSettings(
  { source }: { readonly source?: Partial<ClusterSettings> | undefined },
  declared: ClusterSettings,
): Partial<ClusterSettings> {
  const defaults: Readonly<Record<string, unknown>> = parseSettings({});
  const isDefault = (key: string, value: unknown) => isDeepStrictEqual(value, defaults[key]);
  const missing = Object.entries(source ?? {}).filter(
    ([key, value]) => !isDefault(key, value) && isDefault(key, declared[key as keyof ClusterSettings]),
  );
  return Object.fromEntries(missing);
}

/** Gives cluster `prefix` a copy of the store's certificate: the recorded path may be that of a lost machine. */
export function withOwnCertificate(
  inherited: Partial<ClusterSettings>,
  { s3 }: Archive,
  prefix: string,
): Partial<ClusterSettings> {
  const { backup } = inherited;
  if (backup?.s3?.certificate === undefined || s3?.certificate === undefined) return inherited;
  const certificate = join(clusterDirectory(prefix), 'store-certificate.pem');
  writePrivateFile(certificate, Buffer.from(s3.certificate, 'base64').toString());
  return { ...inherited, backup: { ...backup, s3: { ...backup.s3, certificate } } };
}
