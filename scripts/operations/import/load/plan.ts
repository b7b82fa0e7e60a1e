/** Sorts the entries of a dump by who loads them, and when. Pure. */
import { readEntries, withDependents, type Entry } from '../../backups/database/dump-plan.js';

/** Objects of the old database, each as `<OID of its catalog> <its OID>`. */
export interface Sorting {
  readonly contents: {
    /** The extensions and their schemas, which the copy has before the load. */
    readonly present: readonly string[];
  };
  /** What an import has created itself. */
  readonly unwanted: readonly string[];
  /** Only a superuser may create them, and nothing else needs them. */
  readonly late: readonly string[];
  /** The tables whose definitions already make PostgreSQL read the bodies of functions. */
  readonly computing: readonly string[];
  /** The functions that get a search_path. */
  readonly functions: readonly { readonly object: string }[];
  /** `condition` is null unless the table belongs to an extension. */
  readonly tables: readonly { readonly object: string; readonly condition: string | null }[];
  /** Some rows are loaded through a partitioned table, so pg_restore cannot know when a partition is whole. */
  readonly hasRowsViaRoot: boolean;
}

export interface Stage {
  readonly entries: readonly Entry[];
  readonly isParallel: boolean;
}

export interface Plan {
  /** By the superuser, as are all parts but `stages`. None of them runs code of an owner. */
  readonly servers: readonly Entry[];
  /** Each creates some large objects of one owner. */
  readonly largeObjects: readonly Entry[];
  readonly largeObjectData: readonly Entry[];
  /** All that can run code: definitions, rows, indexes and constraints. The functions of a stage get their path after it. */
  readonly stages: readonly Stage[];
  /** The values of sequences, and the objects of `late`. */
  readonly last: readonly Entry[];
  /** Privileges, comments and the like. They may name a role that the cluster lacks. */
  readonly grants: readonly Entry[];
}

/** Such an entry has no catalog, which tells `TABLE DATA` from a table in the schema `DATA`. */
const isPart = ({ object, text }: Entry, kind: string) => object.startsWith('0 ') && text.startsWith(`${kind} `);

export const isRows = (entry: Entry) => isPart(entry, 'TABLE DATA');

const defaultAclCatalog = '826';

/** @param listing of `pg_restore --list --verbose` */
export function planLoad(listing: string, sorting: Sorting): Plan {
  const entries = readEntries(listing);
  const [present, late, unwanted] = [
    new Set(sorting.contents.present),
    new Set(sorting.late),
    new Set(sorting.unwanted),
  ];
  const dropped = withDependents(
    entries.filter(({ object }) => unwanted.has(object)),
    entries,
  );
  const partOf = (entry: Entry): keyof Plan | undefined => {
    const { id, object, text } = entry;
    // pg_restore applies these by itself, or only with --create. Views are refreshed later, with their owners' rights
    const isApart = /^(ENCODING|STDSTRINGS|SEARCHPATH|DATABASE|(ACL|COMMENT|SECURITY LABEL) - DATABASE) /.test(text);
    if (isApart || isPart(entry, 'MATERIALIZED VIEW DATA') || dropped.has(id) || present.has(object)) return undefined;
    if (/^(ACL|COMMENT|SECURITY LABEL|USER MAPPING) /.test(text) || object.startsWith(`${defaultAclCatalog} `))
      return 'grants';
    if (late.has(object) || isPart(entry, 'SEQUENCE SET')) return 'last';
    if (text.startsWith('SERVER ')) return 'servers';
    if (text.startsWith('BLOB METADATA ')) return 'largeObjects';
    return text.startsWith('BLOBS ') ? 'largeObjectData' : 'stages';
  };
  const all = (part: keyof Plan) => entries.filter((entry) => partOf(entry) === part);
  return {
    servers: all('servers'),
    largeObjects: all('largeObjects'),
    largeObjectData: all('largeObjectData'),
    stages: inStages(all('stages'), sorting),
    last: all('last'),
    grants: all('grants'),
  };
}

/** As few as possible: each is a run of pg_restore, and only within a run is an index built beside the rows of another table. */
function inStages(entries: readonly Entry[], { functions, computing, tables, hasRowsViaRoot }: Sorting): Stage[] {
  const [pinned, computes] = [new Set(functions.map(({ object }) => object)), new Set(computing)];
  const ofExtensions = new Set(tables.filter(({ condition }) => condition !== null).map(({ object }) => object));
  // their foreign keys exist already, and only the order of the list respects those
  const isExtensionsRows = (entry: Entry) => isRows(entry) && ofExtensions.has(entry.object);
  // in a parallel run, a trigger of a partitioned table does not wait for the rows of the partitions
  const isTrigger = ({ text }: Entry) => text.startsWith('TRIGGER ');
  const extensionsRows = entries.filter(isExtensionsRows);
  const firstRows = extensionsRows.length > 0 ? entries.find(isRows) : undefined;
  const lastRows = hasRowsViaRoot ? entries.findLast(isRows) : undefined;
  const stages: Stage[] = [];
  let [current, lacksPaths]: [Entry[], boolean] = [[], false];
  const endStage = () => {
    stages.push({ entries: current, isParallel: true });
    [current, lacksPaths] = [[], false];
  };
  for (const entry of entries.filter((one) => !isTrigger(one))) {
    const callsFunctions =
      computes.has(entry.object) || isRows(entry) || /^(INDEX|(CHECK |FK )?CONSTRAINT|TABLE ATTACH) /.test(entry.text);
    if ((lacksPaths && callsFunctions) || entry === firstRows) endStage();
    if (entry === firstRows) stages.push({ entries: extensionsRows, isParallel: false });
    if (!isExtensionsRows(entry)) current.push(entry);
    lacksPaths ||= pinned.has(entry.object);
    if (entry === lastRows) endStage();
  }
  endStage();
  return [...stages, { entries: entries.filter(isTrigger), isParallel: false }].filter(
    (stage) => stage.entries.length > 0,
  );
}

/** The lines of `pg_dump --filter` that leave out the rows of `tables`. */
export function withoutRowsFilter(tables: readonly { readonly schema: string; readonly table: string }[]): string {
  const part = (name: string) => `"${name.replaceAll('"', '""').replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}"`;
  return tables.map(({ schema, table }) => `exclude table_data ${part(schema)}.${part(table)}\n`).join('');
}
