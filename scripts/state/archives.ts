/**
 * The backup archives of a cluster and their keys, in this machine's copy of the servers' list (archive-record.ts). The
 * file outlives the cluster, because its backups cannot be read without it.
 *
 * A cluster that is recreated or recovered, or whose backups move to another store, starts a new archive. Otherwise
 * pgBackRest would mix the WAL of two histories.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import {
  backupSettings,
  uriStyle,
  uriStyleOf,
  withUriStyle,
  type BackupSettings,
  type S3Store,
} from '../../cluster/settings/backup.js';
import { projectEnvironment } from '../../cluster/settings/load.js';
import { recipientsBeyond } from '../../cluster/settings/recipients.js';
import { readTextFile } from '../../base/text-file.mjs';
import { UserError } from '../lib/errors.js';
import { link } from './lineage.js';
import { clusterDirectory, projectDirectory, writePrivateFile } from '../lib/paths.js';

const store = z.strictObject({
  bucket: z.string(),
  endpoint: z.string(),
  region: z.string(),
  path: z.string(),
  /** The CA certificate of the store: a PEM file in base64. */
  certificate: z.string().optional(),
  /** Both are empty with `metadataService`. */
  key: z.string(),
  secret: z.string(),
  metadataService: z.string().optional(),
  /** @default - that of the endpoint */
  uriStyle: uriStyle.optional(),
});

const archive = z.strictObject({
  name: z.string(),
  /** The key that encrypts the archive. */
  encryption: z.string().min(1),
  /** @default - the volume of the cluster */
  s3: store.optional(),
  /** See archive-source.ts. @default - not recorded */
  source: z
    .strictObject({
      packages: z.array(z.string()),
      preloadLibraries: z.array(z.string()),
      postgresRelease: z.string().optional(),
      /** @default - 17 */
      postgresVersion: z.int().optional(),
      backup: backupSettings,
    })
    .optional(),
  /** The archive receives no further backups or WAL. */
  closed: z.boolean().optional(),
  /** Null if it began a new line. @default - not recorded */
  continues: link.nullish(),
  /** Set on the newest by a restore: what the next archive continues. @default - this one */
  nextContinues: link.optional(),
  /** The store has `continues` too (seal-archives.ts). */
  linked: z.literal(true).optional(),
  /** Who may have its key. None is ever taken away. @default - nobody */
  recipients: z.array(z.string()).readonly().optional(),
  /** A digest of what is sealed in the store. @default - its key has no durable copy */
  sealed: z.string().optional(),
});

export const archiveList = z.array(archive);

export type Archive = Readonly<z.infer<typeof archive>>;

type Store = NonNullable<Archive['s3']>;

/** How the store admits us: by static keys, or by a role. */
export type StoreAccess = Pick<Store, 'key' | 'secret' | 'metadataService'>;

/** `place` with the access of another store, and nothing of its own. */
export function withAccess(place: Omit<Store, 'key' | 'secret'>, { key, secret, metadataService }: StoreAccess): Store {
  const changed = { ...place, key, secret };
  if (metadataService !== undefined) return { ...changed, metadataService };
  delete changed.metadataService;
  return changed;
}

/** The file with the archives of cluster `prefix`. */
export function archivesPath(prefix: string): string {
  return join(clusterDirectory(prefix), 'backups.json');
}

/** A restored cluster's copy of its store's certificate, in the cluster's directory. */
export const storeCertificateFile = 'store-certificate.pem';

/** All archives, oldest first. @throws UserError when the file is damaged */
export function readArchives(prefix: string): readonly Archive[] {
  return readArchiveFile(archivesPath(prefix));
}

/** For any file in the form of backups.json. @throws UserError when it is damaged */
export function readArchiveFile(path: string): readonly Archive[] {
  const fix =
    'put your copy of it there, or move the damaged file away, so that the archives and their keys are read from the servers';
  const written = readTextFile(
    path,
    (cause) => new UserError(`${path} is damaged, or not in UTF-8 (${cause}); save it as UTF-8, ${fix}`),
  );
  if (written === undefined) return [];
  try {
    return archiveList.parse(JSON.parse(written));
  } catch {
    throw new UserError(`${path} is damaged, and the backups cannot be read without it; ${fix}`);
  }
}

/** The archive that the cluster writes to. */
export function currentArchive(prefix: string): Archive | undefined {
  return readArchives(prefix).findLast(({ closed }) => closed !== true);
}

/** Save `changed` as the newest archive, replacing any entry of the same name. */
export function keepArchive(prefix: string, changed: Archive): void {
  const others = readArchives(prefix).filter(({ name }) => name !== changed.name);
  writeArchives(prefix, [...others, changed]);
}

/** Close all archives, so that further backups go to a new one. */
export function closeArchives(prefix: string): void {
  const archives = readArchives(prefix);
  if (archives.every(({ closed }) => closed === true)) return;
  writeArchives(
    prefix,
    archives.map((one) => ({ ...one, closed: true })),
  );
}

/**
 * The archive for these settings: the current one if its location is unchanged and no recipient is gone, otherwise a new
 * one.
 *
 * @param followed for the first archive after a promotion, which gets its S3 keys
 * @throws UserError when the keys of the store are not known
 */
export function archiveFor(
  prefix: string,
  { s3, recipients }: BackupSettings,
  now = new Date(),
  followed?: Archive,
): { archive: Archive; isNew: boolean } {
  const current = currentArchive(prefix);
  const place = s3 === undefined ? {} : { s3: storeOf(s3, current ?? followed ?? newestIn(prefix, s3)) };
  const declared = { ...place, ...(recipients !== undefined && { recipients }) };
  const keepsReaders = recipientsBeyond(current?.recipients, recipients).length === 0;
  if (current !== undefined && sameLocation(current.s3, s3) && keepsReaders)
    return { archive: { ...current, ...declared }, isNew: false };
  const newest = readArchives(prefix).at(-1);
  // a private key opens the archives of every cluster of this name, so an empty one must not pass for their sequel
  const known = newest === undefined ? recipients && null : (newest.nextContinues ?? { archive: newest.name });
  // a site that was built again may not know its earlier archives, so this one continues the previous one by name
  const continues = followed === undefined ? known : undefined;
  return {
    archive: { ...newArchive(prefix, now), ...declared, ...(continues !== undefined && { continues }) },
    isNew: true,
  };
}

/** A restored cluster backs up to the same bucket, and backups.json may be all that has its keys. */
function newestIn(prefix: string, { endpoint, bucket }: S3Store): Archive | undefined {
  return readArchives(prefix).findLast(({ s3 }) => s3?.endpoint === endpoint && s3.bucket === bucket);
}

/** Closes `current` and opens a new archive in the same store. */
export function rotateArchive(prefix: string, current: Archive): Archive {
  const lineage = { continues: { archive: current.name }, linked: undefined };
  const next = { ...current, ...newArchive(prefix, new Date()), ...lineage, sealed: undefined };
  writeArchives(prefix, [...readArchives(prefix).map((one) => ({ ...one, closed: true })), next]);
  return next;
}

function newArchive(prefix: string, now: Date): Archive {
  return { name: `${prefix}-${timestampOf(now)}`, encryption: randomBytes(32).toString('base64url') };
}

/** The newest of `archives` that existed at `time`. */
export function archiveAt(archives: readonly Archive[], time: Date): Archive | undefined {
  return archives.findLast(({ name }) => existedAt(name, time));
}

/** Goes by the timestamp that ends the name of an archive. */
export function existedAt(name: string, time: Date): boolean {
  const timestamp = timestampOf(time);
  return name.slice(-timestamp.length) <= timestamp;
}

function timestampOf(time: Date): string {
  return time.toISOString().replaceAll(/[-:]/g, '').replace('T', '-').slice(0, 15);
}

/**
 * A copy of backups.json may predate a rotation of the S3 keys, or a change of `uriStyle`. Keys in the environment are
 * for the declared store.
 */
export function withCurrentKeys(saved: Archive, declared: S3Store | undefined): Archive {
  const { s3 } = saved;
  if (s3 === undefined || s3.endpoint !== declared?.endpoint || s3.bucket !== declared.bucket) return saved;
  return { ...saved, s3: withAccess(withUriStyle(s3, declared.uriStyle), accessTo(declared, saved) ?? s3) };
}

/**
 * The archive as it would be after a move to the declared store; undefined if it is recorded there. The function
 * throws UserError when that store's keys or certificate are missing, which matters only if the archive was moved.
 */
export function inDeclaredStore(saved: Archive, { s3 }: BackupSettings): (() => Archive) | undefined {
  if (sameLocation(saved.s3, s3)) return undefined;
  return () => ({ ...saved, s3: s3 === undefined ? undefined : storeOf(s3, saved) });
}

/** Whether a deploy of `declared` leaves the way to the archive's bucket as it is, with its keys and certificate. */
export function keepsItsBucket(saved: Archive, declared: S3Store): boolean {
  // a server ends the certificate with one newline
  const comparable = ({ certificate = '', ...rest }: NonNullable<Archive['s3']>) => [rest, atob(certificate).trimEnd()];
  try {
    return saved.s3 !== undefined && isDeepStrictEqual(comparable(saved.s3), comparable(storeOf(declared, saved)));
  } catch (error) {
    if (error instanceof UserError) return false;
    throw error;
  }
}

/** Like archiveFor(), but saves the archive, so that its key is on disk before any server uses it. */
export function openArchive(...given: Parameters<typeof archiveFor>): ReturnType<typeof archiveFor> {
  const [prefix] = given;
  const opened = archiveFor(...given);
  if (opened.isNew) closeArchives(prefix);
  if (JSON.stringify(opened.archive) !== JSON.stringify(currentArchive(prefix))) keepArchive(prefix, opened.archive);
  return opened;
}

/** Recover an archive that this machine has lost from the output of `pgraft-node secret backup`. */
export function archiveOf(lines: string): Archive | undefined {
  const values = new Map(
    lines.split(/\r?\n/).map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)] as const),
  );
  const option = (name: string) => values.get(`repo1-${name}`) ?? '';
  const path = option('path');
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (name === '') return undefined;
  const encryption = option('cipher-pass');
  if (option('type') !== 's3') return { name, encryption };
  const port = option('storage-port');
  const certificate = values.get('certificate');
  const metadataService = values.get('metadata_service');
  const s3 = {
    bucket: option('s3-bucket'),
    endpoint: `${option('s3-endpoint')}${port === '' ? '' : `:${port}`}`,
    region: option('s3-region'),
    path: path.slice(0, -name.length).replace(/(.)\/$/, '$1'),
    ...(certificate !== undefined && { certificate }),
    key: option('s3-key'),
    secret: option('s3-key-secret'),
    ...(metadataService !== undefined && { metadataService }),
  };
  return { name, encryption, s3: withUriStyle(s3, uriStyle.safeParse(option('s3-uri-style')).data) };
}

/** Older archives get the S3 keys and the `uriStyle` of the newest in their place, because their own may no longer work. */
export function writeArchives(prefix: string, archives: readonly Archive[]): void {
  const rekeyed = archives.map((one) => {
    const newest = archives.findLast(({ s3 }) => sameLocation(s3, one.s3))?.s3;
    return one.s3 && newest ? { ...one, s3: withAccess(withUriStyle(one.s3, uriStyleOf(newest)), newest) } : one;
  });
  writePrivateFile(archivesPath(prefix), `${JSON.stringify(rekeyed, undefined, 2)}\n`);
}

export function sameLocation(known: Archive['s3'], declared: S3Store | undefined): boolean {
  if (known === undefined || declared === undefined) return known === declared;
  return (['bucket', 'endpoint', 'path'] as const).every((part) => known[part] === declared[part]);
}

/** @throws UserError when its keys or its certificate are missing */
export function storeOf({ certificate, ...s3 }: S3Store, current: Archive | undefined): Store {
  const trusted = certificate && (keptCertificate(certificate, s3.endpoint, current) ?? readCertificate(certificate));
  const place = { ...withUriStyle(s3), ...(trusted !== undefined && { certificate: trusted }) };
  const access = accessTo(s3, current);
  if (access !== undefined) return withAccess(place, access);
  throw new UserError(
    'the keys of the backup store are not known; set PGRAFT_S3_KEY and PGRAFT_S3_SECRET in the environment or in .env, then deploy again',
  );
}

/**
 * The remembered settings of a restored cluster name a file in the folder that has restored it, and reach other machines
 * through the servers. There the cluster's archive stands in for the file.
 */
function keptCertificate(path: string, endpoint: string, current: Archive | undefined): string | undefined {
  if (current?.s3?.endpoint !== endpoint || existsSync(resolve(projectDirectory, path))) return undefined;
  const isOwnCopy = basename(path) === storeCertificateFile && current.name.startsWith(`${basename(dirname(path))}-`);
  return isOwnCopy ? current.s3.certificate : undefined;
}

function readCertificate(path: string): string {
  const text = readTextFile(
    resolve(projectDirectory, path),
    (cause) => new UserError(`backup.s3.certificate = "${path}": ${cause}; save it as PEM, in UTF-8`),
  );
  const fix = 'write the path of a PEM file with the CA certificate';
  if (text === undefined) throw new UserError(`backup.s3.certificate = "${path}": there is no such file; ${fix}`);
  if (text.includes('-----BEGIN CERTIFICATE-----')) return Buffer.from(text).toString('base64');
  throw new UserError(`backup.s3.certificate = "${path}": it has no certificate; ${fix}`);
}

/** Keys in the environment or in .env override the saved ones; that is how users rotate them. */
function accessTo({ metadataService }: S3Store, current: Archive | undefined): StoreAccess | undefined {
  if (metadataService !== undefined) return { key: '', secret: '', metadataService };
  const saved = current?.s3?.metadataService === undefined ? current?.s3 : undefined;
  const environment = projectEnvironment(projectDirectory);
  const key = environment['PGRAFT_S3_KEY'] || saved?.key;
  const secret = environment['PGRAFT_S3_SECRET'] || saved?.secret;
  return key === undefined || secret === undefined ? undefined : { key, secret };
}
