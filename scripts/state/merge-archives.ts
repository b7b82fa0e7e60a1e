/** Makes one list of what the servers and this machine know of a cluster's archives. Pure. */
import { withAccess, type Archive } from './archives.js';

export interface KnownArchives {
  /** The record `archives` of the servers; undefined if they have none, or it cannot be read. */
  readonly recorded: readonly Archive[] | undefined;
  /** Those that servers write to, which is all that the servers of a release know. */
  readonly used: readonly Archive[];
  /** Every server has said that it writes to none. */
  readonly isOff: boolean;
  /** backups.json, which may be missing or old. */
  readonly local: readonly Archive[];
}

/**
 * Oldest first, but the open one last. The servers decide which that is, and which S3 keys it has. Of the keys, it drops
 * only those of disputedArchives().
 */
export function mergeArchives(known: KnownArchives): readonly Archive[] {
  const { recorded, used, isOff } = known;
  const local = known.local.filter((one) => !disputedArchives(known).includes(one));
  const listed = recorded === undefined ? local : including(recorded.map(withLocalSource), local);
  const newest = used.toSorted((one, other) => one.name.localeCompare(other.name)).at(-1);
  if (newest === undefined) return recorded === undefined && isOff ? listed.map(closed) : listed;
  const all = including(listed, used);
  // an open archive that no server has yet was begun by an interrupted command, and the next deploy sends it
  const isCurrent = (recorded ?? local).some(({ name }) => name === newest.name) && listed.some(isOpen);
  if (isCurrent && recorded !== undefined) return all;
  const rekeyed = all.map((one) => (isSame(one, newest) ? withS3KeysOf(newest, one) : one));
  if (isCurrent) return rekeyed;
  const inUse = rekeyed.find((one) => isSame(one, newest)) ?? newest;
  return [...rekeyed.filter((one) => !isSame(one, newest)).map(closed), without(inUse, 'closed', 'nextContinues')];

  /** A release recorded it only in backups.json. Other fields may be those of a rehearsal, or of a failed deploy. */
  function withLocalSource(archive: Archive): Archive {
    const source = archive.source ?? local.find((one) => isSame(one, archive))?.source;
    return source === undefined ? archive : { ...archive, source };
  }
}

/** The archives of backups.json for which the servers have another key. */
export function disputedArchives({ recorded = [], used, local }: KnownArchives): readonly Archive[] {
  return local.filter((own) => {
    const copies = [recorded, used].map((list) => list.filter(({ name }) => name === own.name));
    return copies.find((found) => found.length > 0)?.some((one) => isSame(one, own)) === false;
  });
}

/** `archives` with those of `others` whose names they lack, closed. */
export function including(archives: readonly Archive[], others: readonly Archive[]): readonly Archive[] {
  return others.reduce((all, other) => {
    if (all.some(({ name }) => name === other.name)) return all;
    const next = all.findIndex((one) => isOpen(one) || one.name > other.name);
    return all.toSpliced(next === -1 ? all.length : next, 0, closed(without(other, 'nextContinues')));
  }, archives);
}

function withS3KeysOf({ s3 }: Archive, archive: Archive): Archive {
  return s3 && archive.s3 ? { ...archive, s3: withAccess(archive.s3, s3) } : archive;
}

function without(archive: Archive, ...fields: ('closed' | 'nextContinues')[]): Archive {
  return Object.fromEntries(Object.entries(archive).filter(([name]) => !fields.some((one) => one === name))) as Archive;
}

function isSame(one: Archive, other: Archive): boolean {
  return one.name === other.name && one.encryption === other.encryption;
}

function isOpen(archive: Archive): boolean {
  return archive.closed !== true;
}

function closed(archive: Archive): Archive {
  return { ...archive, closed: true };
}
