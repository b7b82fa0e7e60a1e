/** Sorts the entries of a dump by who loads them. Pure. */
import { UserError } from '../../../lib/errors.js';

/** An object as `<OID of its catalog> <its OID>`, which is how pg_restore lists it. */
type ObjectId = string;

export interface DumpObjects {
  /** Those that the copy has before the load: the extensions and their schemas. */
  readonly present: readonly ObjectId[];
  /** Those that the copy does not get, nor what depends on them. */
  readonly unwanted: readonly ObjectId[];
  /** The tables, none of which may be left out. */
  readonly tables: readonly ObjectId[];
}

/** Each list is one for `pg_restore --use-list`. */
export interface DumpPlan {
  /** With their owners. They run no code, and the owner's code may read them. */
  readonly largeObjects: string;
  /** All that can run code: definitions, rows, indexes and constraints. */
  readonly byOwner: string;
  /** The queries of materialized views, which may fail without a loss of rows. */
  readonly refreshes: string;
  /** Privileges and comments. They run no code, and may be about objects of the superuser. */
  readonly bySuperuser: string;
  readonly leftOut: readonly string[];
  /** The objects that the copy gets. */
  readonly loaded: ReadonlySet<ObjectId>;
}

export interface Entry {
  readonly id: string;
  readonly object: ObjectId;
  /** Its kind, schema, name and owner. */
  readonly text: string;
  readonly needs: readonly string[];
}

/** @param listing of `pg_restore --list --verbose` */
export function readEntries(listing: string): Entry[] {
  return [...listing.matchAll(/^(\d+); (\d+ \d+) (.*)(?:\n;\tdepends on: (.*))?/gm)].map(
    ([, id = '', object = '', text = '', needs = '']): Entry => ({ id, object, text, needs: needs.split(' ') }),
  );
}

/**
 * @param listing of `pg_restore --list --verbose`
 * @param unrefreshed the materialized views that stay empty, each as `0 <its OID>`
 * @throws UserError when a table depends on an unwanted object
 */
export function planDump(listing: string, objects: DumpObjects, unrefreshed: readonly ObjectId[]): DumpPlan {
  const entries = readEntries(listing);
  const among = (ids: readonly ObjectId[]) => {
    const set = new Set(ids);
    return entries.filter(({ object }) => set.has(object));
  };
  // the list does not say that these depend on their foreign servers
  const mappings = entries.filter(({ text }) => text.startsWith('USER MAPPING '));
  const causes = withDependents([...among(objects.unwanted), ...mappings], entries);
  for (const table of among(objects.tables)) {
    const cause = causes.get(table.id);
    if (cause !== undefined)
      throw new UserError(`${describe(table)} needs ${describe(cause)}, which only a superuser can create`);
  }
  const skipped = new Set(among([...objects.present, ...unrefreshed]).map(({ id }) => id));
  const partOf = (entry: Entry) => {
    if (causes.has(entry.id) || skipped.has(entry.id)) return undefined;
    if (/^(COMMENT|ACL|DEFAULT ACL) /.test(entry.text)) return 'bySuperuser';
    if (/^(BLOB METADATA|BLOBS) /.test(entry.text)) return 'largeObjects';
    return entry.object.startsWith('0 ') && entry.text.startsWith('MATERIALIZED VIEW DATA ') ? 'refreshes' : 'byOwner';
  };
  const listOf = (part: keyof DumpPlan) =>
    entries.flatMap((entry) => (partOf(entry) === part ? `${entry.id};\n` : [])).join('');
  return {
    largeObjects: listOf('largeObjects'),
    byOwner: listOf('byOwner'),
    refreshes: listOf('refreshes'),
    bySuperuser: listOf('bySuperuser'),
    leftOut: entries.filter(({ id, object }) => causes.has(id) && !object.startsWith('0 ')).map(describe),
    loaded: new Set(entries.filter((entry) => partOf(entry) !== undefined).map(({ object }) => object)),
  };
}

/** By the id of each of `roots` and of all that depends on one: that root. */
export function withDependents(roots: readonly Entry[], entries: readonly Entry[]): Map<string, Entry> {
  const causes = new Map(roots.map((root) => [root.id, root]));
  for (let known = 0; known < causes.size;) {
    known = causes.size;
    for (const { id, needs } of entries) {
      const cause = needs.map((need) => causes.get(need)).find((one) => one !== undefined);
      if (cause !== undefined && !causes.has(id)) causes.set(id, cause);
    }
  }
  return causes;
}

/** Without the owner, and the dash that stands for no schema. */
function describe({ text }: Entry): string {
  return text.replace(/ \S*$/, '').replace(' - ', ' ');
}
