/** Runs the checks of one database: each table, its indexes, and the sequences. */
import { blockBytes, sizeOn } from './blocks.js';
import { Database, type Relation } from './catalog.js';
import { compareContents } from './contents.js';
import type { Work } from './estimate.js';
import { extension } from './extensions.js';
import type { Inspection } from './inspection.js';
import { withInstalled, type Installation } from './installation.js';
import type { DatabasePosition, TablePosition } from './progress.js';
import { queryFunction, queryLimit, queryReader } from '../migrations/query-reader.js';
import type { Reader } from './reader.js';
import type { Server } from './replay.js';
import { canScan, scanFunctions, scanReader } from './scan-reader.js';
import { compareSequence } from './sequences.js';
import { checkIndex, checkTable, checkVisibilityMap, type Prefixes } from './structure.js';

/** initdb's objects have lower oids. */
const firstUserOid = 16384;

export interface DatabaseCheck {
  /** The oids of the tables that must not be read (stored-pages.ts). */
  readonly spared: readonly number[];
  readonly position: DatabasePosition;
  /** The bytes of each filenode on the primary, when the run began. */
  readonly sizes: ReadonlyMap<number, number>;
  readonly progress: (line: string) => void;
  readonly saveFindings: () => Promise<void>;
}

export async function checkDatabase(
  inspection: Inspection,
  which: Pick<Database, 'name' | 'oid'>,
  check: DatabaseCheck,
): Promise<void> {
  await inspection.withSessions({ database: which.name }, async (sql) => {
    const database = new Database(which, inspection, sql);
    const subject = database.subject();
    await withInstalled(inspection, toolsOf(database), subject, async ({ prefixes, primaryScans }) => {
      const { primary } = inspection;
      const scans = await inspection.ask(inspection.standbys, subject, async (standby) =>
        primaryScans ? canScan(database, standby) : database.query(standby, 'select').then(() => false),
      );
      const relations = (await inspection.ask([primary], subject, async () => database.relations())).get(primary);
      const standbys = inspection.standbys.filter((standby) => scans.has(standby));
      if (relations === undefined) {
        await inspection.skip(standbys, subject, 'the primary cannot read it');
        return;
      }
      const checkWith = async (reader: Reader) =>
        checkRelations(
          { ...check, database, prefixes, reader, standbys },
          relations.filter(({ oid }) => !check.spared.includes(oid)),
        );
      // without a standby, no reader is called
      if (standbys.every((standby) => scans.get(standby))) await checkWith(scanReader(database));
      else {
        inspection.limits.push(queryLimit);
        await withInstalled(inspection, queryFunction(database.oid), subject, async () =>
          checkWith(queryReader(database)),
        );
      }
    });
  });
}

function toolsOf({ oid }: Database): Installation<{ readonly prefixes: Prefixes; readonly primaryScans: boolean }> {
  const [amcheck, visibility] = [extension('amcheck'), extension('pg_visibility')];
  return {
    async install(query) {
      const prefixes = { amcheck: await amcheck.install(query), visibility: await visibility.install(query) };
      return { prefixes, primaryScans: await scanFunctions.install(query) };
    },
    async remove(query) {
      // a run that was killed before an upgrade can have left the older reader
      for (const one of [queryFunction(oid), scanFunctions, visibility, amcheck]) await one.remove(query);
    },
  };
}

interface Site extends DatabaseCheck {
  readonly database: Database;
  readonly prefixes: Prefixes;
  readonly reader: Reader;
  /** Those that accept sessions in this database. */
  readonly standbys: readonly Server[];
}

/** A table with its B-tree indexes. */
interface Table extends Relation {
  readonly indexes: readonly Relation[];
}

/** A table, and then its TOAST table. */
type Family = readonly [Table, ...Table[]];

/**
 * A query on the primary can overwrite the standbys' pages, so nothing reads rows before they are compared: the catalogs
 * go before the tables whose checks use them, and a TOAST table after the table whose rows include it.
 */
async function checkRelations(site: Site, relations: readonly Relation[]): Promise<void> {
  const { database, standbys, position, progress } = site;
  const { inspection } = database;
  const { jobs } = inspection;
  inspection.limits.push(...limitsOf(database.name, relations));
  const all = familiesOf(relations);
  const families = all.filter(([{ oid }]) => oid > position.begun || oid in position.open);
  jobs.estimate.expect(workOf(site, families));
  let number = all.length - families.length;
  const check = async (family: Family) => {
    const [{ oid }] = family;
    position.begun = Math.max(position.begun, oid);
    position.open[oid] ??= null;
    const prefix = `table ${(number += 1)} of ${all.length}`;
    for (const table of restOf(family, position)) {
      await checkWholeTable(
        {
          ...site,
          progress: (line) => {
            progress(`${prefix}, ${line}`);
          },
        },
        table,
        oid,
      );
    }
    Reflect.deleteProperty(position.open, oid);
  };
  await jobs.each(
    families.filter(([{ oid }]) => oid < firstUserOid),
    check,
  );
  await jobs.each(
    families.filter(([{ oid }]) => oid >= firstUserOid),
    check,
  );
  const sequences = relations.filter(({ kind, logged }) => kind === 'S' && logged && standbys.length > 0);
  await jobs.each(sequences, async (sequence) => {
    progress(`sequence ${sequence.name}`);
    await jobs.run({}, async () => compareSequence(database, sequence, site));
  });
  const ranks = new Map(
    [...all.flat(), ...relations.filter(({ method }) => method !== 'heap')].map(({ name, oid }) => [name, oid]),
  );
  inspection.arrange((one) => (one.database === database.name ? ranks.get(one.relation ?? '') : undefined));
}

/** In the order of their oids. */
function familiesOf(relations: readonly Relation[]): Family[] {
  const heaps = relations.filter(({ method }) => method === 'heap');
  const tables = new Map(heaps.map((table) => [table.oid, { ...table, indexes: [] as Relation[] }]));
  for (const index of relations) if (index.method === 'btree') tables.get(index.parent ?? 0)?.indexes.push(index);
  const toasts = new Set(heaps.map(({ toast }) => toast));
  return [...tables.values()]
    .filter(({ oid }) => !toasts.has(oid))
    .map((table) => {
      const toast = tables.get(table.toast);
      return toast === undefined ? [table] : [table, toast];
    });
}

/** Without a table that an earlier run has finished. */
function restOf(family: Family, { open }: DatabasePosition): readonly Table[] {
  const reached = family.findIndex((table) => isAt(open[family[0].oid], table));
  return family.slice(Math.max(reached, 0));
}

function isAt(position: TablePosition | null | undefined, { oid, file }: Relation): position is TablePosition {
  return position?.oid === oid && position.file === file;
}

/** What is left to read of `families`. */
function workOf({ sizes, position, standbys }: Site, families: readonly Family[]): Work {
  const work = { structure: 0, rows: 0, visibility: 0, index: 0 };
  const bytesOf = ({ file }: Relation) => sizes.get(file) ?? 0;
  for (const family of families) {
    const saved = position.open[family[0].oid];
    for (const table of restOf(family, position)) {
      const { stage = 'structure', block = 0, checked = [] } = isAt(saved, table) ? saved : {};
      const heap = bytesOf(table);
      const whole = table.kind === 't' ? heap : family.reduce((sum, one) => sum + bytesOf(one), 0);
      const rest = whole * Math.max(0, 1 - (block * blockBytes) / Math.max(heap, 1));
      if (stage === 'structure') work.structure += rest;
      if (isCompared(table) && standbys.length > 0) work.rows += { structure: whole, rows: rest, indexes: 0 }[stage];
      if (!checked.includes(table.oid)) work.visibility += heap;
      for (const index of table.indexes) if (!checked.includes(index.oid)) work.index += heap + bytesOf(index);
    }
  }
  return work;
}

/** TOAST data is compared as part of its rows. */
function isCompared({ kind, populated, logged }: Relation): boolean {
  return kind !== 't' && populated && logged;
}

/**
 * amcheck goes first, because it is safe on damaged rows, which can crash a server that reads them with SQL. The indexes
 * and the visibility map go last, because their checks set hint bits on the primary.
 *
 * @param key under which its position is kept
 */
async function checkWholeTable(site: Site, table: Table, key: number): Promise<void> {
  const { database, prefixes, reader, progress } = site;
  const { inspection } = database;
  const { primary, jobs } = inspection;
  const saved = site.position.open[key];
  const holders = (table.logged ? [primary, ...site.standbys] : [primary]).filter(
    ({ container }) => !isAt(saved, table) || saved.sound.includes(container),
  );
  const sizes = await jobs.run({}, async () =>
    inspection.ask(holders, database.subject('table', table), async (server) => sizeOn(database, server, table)),
  );
  const [size] = [...sizes.values()].sort((a, b) => b.blocks - a.blocks);
  if (size === undefined) return;
  let servers: readonly Server[] = [...sizes.keys()];
  const sound = servers.map(({ container }) => container);
  const position: TablePosition = isAt(saved, table)
    ? { ...saved, sound }
    : { oid: table.oid, file: table.file, stage: 'structure', block: 0, sound, checked: [] };
  site.position.open[key] = position;
  const known = inspection.findings.length;
  const enter = (stage: TablePosition['stage']) => Object.assign(position, { stage, block: 0 });
  if (position.stage === 'structure') {
    progress(`structure of ${table.name}`);
    servers = await checkTable(table, { database, prefixes, size, servers }, position);
    enter('rows');
  }
  const standbys = servers.filter((server) => server !== primary);
  if (position.stage === 'rows' && isCompared(table) && standbys.length > 0) {
    progress(`rows of ${table.name}`);
    if (servers.includes(primary)) await compareContents(database, table, { reader, size, standbys }, position);
    else await inspection.skip(standbys, database.subject('contents', table), 'the primary cannot read it');
  }
  // the next checks can overwrite the evidence, and a killed run would then leave no trace of it
  if (inspection.findings.length > known) await site.saveFindings();
  enter('indexes');
  const check = { database, prefixes, size, servers };
  const unchecked = [...table.indexes, table].filter(({ oid }) => !position.checked.includes(oid));
  await jobs.each(unchecked, async (one) => {
    if (one === table) await checkVisibilityMap(table, check);
    else {
      progress(`index ${one.name}`);
      await checkIndex(one, site.sizes.get(one.file) ?? 0, check);
    }
    position.checked.push(one.oid);
  });
}

function limitsOf(database: string, relations: readonly Relation[]): string[] {
  return relations.flatMap(({ name, kind, method, logged }) => {
    const place = `${name} in database ${database}`;
    if (kind === 'r' && !logged) return [`${place} is unlogged: only the primary has it`];
    if (method === null || method === 'heap' || method === 'btree') return [];
    return [`${place} is a ${method} ${kind === 'i' ? 'index' : 'table'}: only its page checksums are checked`];
  });
}
