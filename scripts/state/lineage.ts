/** Which archive continues which, and where those lines end. Pure. */
import * as z from 'zod';

export const link = z.object({
  archive: z.string(),
  /** Its last WAL segment when it was restored. @default - the same cluster closed it */
  after: z.string().optional(),
});

export type Link = z.infer<typeof link>;

/** The file `<archive>.json` in the store. It is not encrypted: a restore must see archives whose keys it lacks. */
export const lineageFile = z.object({ continues: link.nullable() });

export interface LineArchive {
  readonly name: string;
  /** Null if it began a new line. @default - not recorded, as by earlier versions */
  readonly continues?: Link | null | undefined;
  /** @default - it has no WAL, or is not in the store */
  readonly lastSegment?: string | undefined;
}

/**
 * The archives that no other continues, oldest first. More than one is a fork. An archive is also an end if it got WAL
 * after it was restored, because its cluster has lived on beside the restored one.
 */
export function endsOf(archives: readonly LineArchive[]): string[] {
  // a name ends with the time of the archive's beginning
  const sorted = archives.toSorted((one, other) => one.name.localeCompare(other.name));
  const links = sorted.flatMap(({ continues }, index): Link[] => {
    if (continues === null) return [];
    if (continues !== undefined && sorted.some(({ name }) => name === continues.archive)) return [continues];
    // it has no record, or the archive that it names was removed
    const before = sorted[index - 1];
    return before === undefined ? [] : [{ archive: before.name }];
  });
  const isContinued = ({ name, lastSegment = '' }: LineArchive) =>
    links.some(({ archive, after }) => archive === name && (after === undefined || lastSegment <= after));
  return sorted.filter((archive) => !isContinued(archive)).map(({ name }) => name);
}

/** The archives that have to go for `kept` to be the only end, oldest first. An end may leave the one before it as an end. */
export function archivesBeside(archives: readonly LineArchive[], kept: string): string[] {
  const ends = endsOf(archives).filter((name) => name !== kept);
  if (ends.length === 0) return [];
  const rest = archives.filter(({ name }) => !ends.includes(name));
  return [...ends, ...archivesBeside(rest, kept)].toSorted();
}
