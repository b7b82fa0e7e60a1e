/**
 * The keys of the archives that a cluster has followed. Their source may be lost with all its keys, so none is dropped.
 * They stay out of the source's backups.json, where they would hide the sealed keys, which also have its settings.
 */
import { join } from 'node:path';
import * as z from 'zod';
import type { Docker } from '../../access/docker.js';
import { readServerRecords, updateServerRecord, type ServerRecords } from '../../access/server-records.js';
import { siteRecord, type Following } from '../../access/site.js';
import { clusterDirectory, writePrivateFile } from '../../lib/paths.js';
import { archiveList, existedAt, readArchiveFile, readArchives, type Archive } from '../../state/archives.js';
import { including } from '../../state/merge-archives.js';

const record = { name: 'followed', schema: z.array(z.object({ source: z.string(), archive: archiveList.element })) };

/** It has the form of backups.json, and outlives the cluster like that. */
export function followedKeysPath(prefix: string, source: string): string {
  return join(clusterDirectory(prefix), `backups-of-${source}.json`);
}

/** Call it under the cluster's lock, before the site's record gives `following` up. @throws RecordsUnansweredError */
export async function keepFollowedKey(prefix: string, docker: Docker, { source, archive }: Following): Promise<void> {
  await updateServerRecord(prefix, docker, record, async (kept = []) =>
    Promise.resolve([...kept.filter((one) => one.archive.name !== archive.name), { source, archive }]),
  );
}

/**
 * The archive that the cluster has followed last, until it begins one of its own. The S3 keys of that one worked at the
 * promotion, while those of its own older archives may be revoked. Call it inside changeArchives().
 */
export async function findInheritedKeys(
  prefix: string,
  docker: Docker,
  promotedAt: number,
): Promise<Archive | undefined> {
  if (!readArchives(prefix).every(({ name }) => existedAt(name, new Date(promotedAt)))) return undefined;
  return (await readServerRecords(prefix, docker)).get(record)?.at(-1)?.archive;
}

/** The archive of `source` that the cluster has followed last. */
export function lastFollowed(records: ServerRecords, source: string): Archive | undefined {
  return records.get(record)?.findLast((one) => one.source === source)?.archive;
}

/** Adds the servers' keys to this machine's files, that of the archive which they follow too. */
export function saveFollowedKeys(prefix: string, records: ServerRecords): void {
  const following = records.get(siteRecord)?.following;
  for (const { source, archive } of [...(records.get(record) ?? []), ...(following === undefined ? [] : [following])]) {
    const others = readFollowedKeys(prefix, source).filter(({ name }) => name !== archive.name);
    const text = JSON.stringify(including(others, [archive]), undefined, 2);
    writePrivateFile(followedKeysPath(prefix, source), `${text}\n`);
  }
}

/** Those of this machine. @throws UserError when the file is damaged */
export function readFollowedKeys(prefix: string, source: string): readonly Archive[] {
  return readArchiveFile(followedKeysPath(prefix, source));
}
