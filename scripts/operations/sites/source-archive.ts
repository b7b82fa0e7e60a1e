/** Finds the archive that a standby cluster is to follow, and its key. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { versionOfImage } from '../../../cluster/image-tag.js';
import { packagesOf, packageText } from '../../../cluster/package-names.js';
import { librariesIn } from '../../../cluster/settings/postgres.js';
import type { StandbySettings } from '../../../cluster/settings/standby.js';
import { noCancellation } from '../../lib/cancellation.js';
import { UserError } from '../../lib/errors.js';
import { givePrivateKey, readPrivateKeys } from '../../state/age-keys.js';
import { lackingPackages } from '../../state/archive-packages.js';
import { archivesPath, readArchives, storeOf, type Archive } from '../../state/archives.js';
import { endsOf } from '../../state/lineage.js';
import { unseal } from '../../state/sealed-keys.js';
import { readInfoAndVersion, readSystemIdentifier } from '../../status/backups.js';
import { readFollowedKeys } from '../backups/followed-keys.js';
import { storeText } from '../backups/locate-archive.js';
import { keyAdvice } from '../backups/missing-key.js';
import { askArchiveInfo } from '../backups/restore-data.js';
import { openStores, type StoreContent, type Upgrade } from '../backups/store-files.js';

export type Standby = HookCluster & { readonly standbyOf: StandbySettings };

export function isStandby(cluster: HookCluster): cluster is Standby {
  return cluster.standbyOf !== undefined;
}

interface Choice {
  /** The one that the cluster follows, whose keys are known. */
  readonly present?: Archive | undefined;
  /** The user's choice. @default - the last of its line */
  readonly name?: string | undefined;
}

export interface SourceArchive {
  readonly archive: Archive;
  /** The cluster in whose favour its own was demoted. */
  readonly demotedFor: string | undefined;
  /** The names of all archives of the source in that store. */
  readonly stored: readonly string[];
  /** The system identifier of its database. */
  readonly system: string;
  /** Those of the source that the store records. */
  readonly upgrades: readonly Upgrade[];
}

/** The image must be built. @throws UserError when there is none, its key is not known, or the cluster cannot read it */
export async function findSourceArchive(cluster: Standby, { present, name }: Choice = {}): Promise<SourceArchive> {
  const { prefix, server, standbyOf } = cluster;
  const source = standbyOf.cluster;
  const known = [...(present === undefined ? [] : [present]), ...readArchives(source).toReversed()];
  const s3 = sourceStore(cluster, known[0]);
  const reader = { server: async () => Promise.resolve(server), end: noCancellation.end };
  const content = await openStores(source, reader, prefix)({ s3 });
  const chosen = chooseName(content, { source, name, where: storeText({ s3 }, source) });
  const sealed = content.sealed.filter((one) => one.name === chosen).map(({ text }) => text);
  const kept = known.find((one) => one.name === chosen);
  const open = async () => unseal(sealed, readPrivateKeys());
  const unlessKept = (error: unknown) => {
    // with the archive's key at hand, the sealed one would only tell newer libraries
    if (kept !== undefined && error instanceof UserError) return [];
    throw error;
  };
  const [unsealed] = present?.name === chosen ? [] : await open().catch(unlessKept);
  const key = kept ?? unsealed ?? readFollowedKeys(prefix, source).find((one) => one.name === chosen);
  if (key === undefined && sealed.length === 0)
    throw new UserError(`the key of archive ${chosen} ${keyAdvice(source, chosen, content)}`);
  if (key === undefined)
    throw new UserError(
      `the key of archive ${chosen} is not known here; ${givePrivateKey} of cluster ${source}, or put its backups.json at ` +
        `${archivesPath(source)}, as ${commandName('backups')} does for that cluster`,
    );
  const archive = { name: chosen, encryption: key.encryption, s3 };
  // each deploy of the source seals its settings again, while a copy of its backups.json may be of any age
  if (unsealed?.source !== undefined) expectLibraries(cluster, unsealed);
  else
    expectLibraries(
      cluster,
      key,
      `. If ${archivesPath(source)} is outdated, renew it with ${commandName('backups')} for that cluster`,
    );
  const system = await expectBackup(cluster, archive);
  const stored = content.archives.map((one) => one.name);
  return { archive, demotedFor: content.demoted.get(chosen), stored, system, upgrades: content.upgrades };
}

/** The source is demoted for this cluster, which may have been promoted before it lost its volumes. @throws UserError */
export async function expectNoLaterArchive(
  { prefix, server, backup, standbyOf }: Standby,
  source: Archive,
): Promise<void> {
  if (backup?.s3 === undefined) return;
  const reader = { server: async () => Promise.resolve(server), end: noCancellation.end };
  const { archives } = await openStores(prefix, reader)({ s3: storeOf(backup.s3, source) });
  const begun = source.name.slice(standbyOf.cluster.length);
  const later = archives.find(({ name }) => name.slice(prefix.length) > begun);
  if (later !== undefined)
    throw new UserError(
      `cluster ${prefix} has taken over from ${standbyOf.cluster}, ` +
        `and only its own archive ${later.name} has the commits since then; remove standbyOf, and restore that archive instead`,
    );
}

/** Keys in the environment replace those of `known`. @throws UserError when there are none */
export function sourceStore({ standbyOf, backup }: Standby, known: Archive | undefined): NonNullable<Archive['s3']> {
  const declared = standbyOf.s3 ?? backup?.s3;
  if (declared === undefined) throw new Error('standbyOf has no store');
  return storeOf(declared, known);
}

function chooseName(
  { archives }: StoreContent,
  { source, name, where }: { readonly source: string; readonly name: string | undefined; readonly where: string },
): string {
  const names = archives.map((one) => one.name);
  if (name !== undefined && names.includes(name)) return name;
  if (names.length === 0)
    throw new UserError(
      `${where} has no archive of cluster ${source}; deploy that cluster with backup.s3 first, or correct standbyOf`,
    );
  if (name !== undefined) throw new UserError(`${where} has no archive ${name}; choose one of ${names.join(', ')}`);
  const [end, ...others] = endsOf(archives);
  if (end !== undefined && others.length === 0) return end;
  throw new UserError(
    `the archives of cluster ${source} fork into ${[end, ...others].join(' and ')}, and it is not known which of them that cluster writes to; move those that it no longer uses out of ` +
      `${where}, or name the one in use: ${commandName('follow', '--archive')} <name>`,
  );
}

function expectLibraries({ server, standbyOf }: Standby, { source }: Pick<Archive, 'source'>, doubt = ''): void {
  const lacks = (needed: readonly string[] = [], declared: readonly string[] = []) =>
    needed.filter((one) => !declared.includes(one));
  const missing = Object.entries({
    packages: lackingPackages({ source }, packagesOf(server)).map(packageText),
    preloadLibraries: lacks(source?.preloadLibraries, librariesIn(server.environment)),
  }).flatMap(([setting, names]) => (names.length === 0 ? [] : [`${names.join(', ')} to ${setting}`]));
  if (missing.length > 0)
    throw new UserError(
      `cluster ${standbyOf.cluster} was deployed with packages or libraries that this cluster lacks, and its data may need them; add ${missing.join(' and ')}, and deploy${doubt}`,
    );
}

/** @returns the archive's system identifier */
async function expectBackup({ prefix, server, standbyOf }: Standby, archive: Archive): Promise<string> {
  const declared = versionOfImage(server.image);
  const info = await askArchiveInfo({ archive, prefix, server, end: noCancellation.end });
  const { made, version = declared } = readInfoAndVersion(info);
  const system = readSystemIdentifier(info);
  if (version !== declared)
    throw new UserError(
      `archive ${archive.name} is of PostgreSQL ${version}, and this cluster has ${declared}; set postgresVersion to ${version}, and deploy`,
    );
  if (made.length === 0 || system === undefined)
    throw new UserError(
      `archive ${archive.name} has no backup yet; run ${commandName('backup')} for cluster ${standbyOf.cluster}, then run this again`,
    );
  return system;
}
