/** Runs the checks of one database: each table, its indexes, and the sequences. */
import { sizeOn } from './blocks.js';
import { Database, type Relation } from './catalog.js';
import { compareContents } from './contents.js';
import type { Inspection } from './inspection.js';
import { extension, withInstalled, type Installation } from './installation.js';
import { reader } from './reader.js';
import type { Server } from './replay.js';
import { compareSequence } from './sequences.js';
import { checkIndex, checkTable, checkVisibilityMap, type Schemas } from './structure.js';

type Progress = (line: string) => void;

/** @param spared the oids of the tables that must not be read (stored-pages.ts) */
export async function checkDatabase(
  inspection: Inspection,
  which: Pick<Database, 'name' | 'oid'>,
  spared: readonly number[],
  progress: Progress,
): Promise<void> {
  await inspection.withSessions({ database: which.name }, async (sql) => {
    const database = new Database(which, inspection, sql);
    const subject = database.subject();
    await withInstalled(inspection, toolsOf(database), subject, async (schemas) => {
      const { primary } = inspection;
      const lists = await inspection.ask(inspection.servers, subject, async (server) =>
        server === primary ? database.relations() : database.query(server, 'select').then(() => []),
      );
      const relations = lists.get(primary);
      const standbys = inspection.standbys.filter((standby) => lists.has(standby));
      if (relations === undefined) await inspection.skip(standbys, subject, 'the primary cannot read it');
      else
        await checkRelations(
          { database, schemas, standbys },
          relations.filter(({ oid }) => !spared.includes(oid)),
          progress,
        );
    });
  });
}

function toolsOf({ oid }: Database): Installation<Schemas> {
  const [amcheck, visibility, reading] = [extension('amcheck'), extension('pg_visibility'), reader(oid)];
  return {
    async install(query) {
      const schemas = { amcheck: await amcheck.install(query), visibility: await visibility.install(query) };
      await reading.install(query);
      return schemas;
    },
    async remove(query) {
      for (const one of [reading, visibility, amcheck]) await one.remove(query);
    },
  };
}

interface Site {
  readonly database: Database;
  readonly schemas: Schemas;
  /** Those that accept sessions in this database. */
  readonly standbys: readonly Server[];
}

async function checkRelations(site: Site, relations: readonly Relation[], progress: Progress): Promise<void> {
  const { database, standbys } = site;
  database.inspection.limits.push(...limitsOf(database.name, relations));
  const indexes = new Map<number | null, Relation[]>();
  for (const index of relations.filter(({ method }) => method === 'btree')) {
    indexes.set(index.parent, [...(indexes.get(index.parent) ?? []), index]);
  }
  const tables = relations.filter(({ method }) => method === 'heap');
  for (const [number, table] of tables.entries()) {
    await checkWholeTable(site, table, indexes.get(table.oid) ?? [], (line) => {
      progress(`table ${number + 1} of ${tables.length}, ${line}`);
    });
  }
  for (const sequence of relations.filter(({ kind, logged }) => kind === 'S' && logged)) {
    progress(`sequence ${sequence.name}`);
    if (standbys.length > 0) await compareSequence(database, sequence, standbys);
  }
}

/** amcheck goes first, because it is safe on damaged rows, which can crash a server that reads them with SQL. */
async function checkWholeTable(site: Site, table: Relation, indexes: readonly Relation[], progress: Progress) {
  const { database, schemas } = site;
  const { inspection } = database;
  const { primary } = inspection;
  const shareOf = (what: string) => (share: number) => {
    progress(`${what} of ${table.name}: ${Math.floor(share * 100)}%`);
  };
  const holders = table.logged ? [primary, ...site.standbys] : [primary];
  const sizes = await inspection.ask(holders, database.subject('table', table), async (server) =>
    sizeOn(database, server, table),
  );
  const [size] = [...sizes.values()].sort((a, b) => b.blocks - a.blocks);
  if (size === undefined) return;
  const servers = await checkTable(
    table,
    { database, schemas, size, servers: [...sizes.keys()] },
    shareOf('structure'),
  );
  const standbys = servers.filter((server) => server !== primary);
  // TOAST data is compared as part of its rows
  if (table.kind !== 't' && table.populated && standbys.length > 0) {
    if (servers.includes(primary)) await compareContents(database, table, { size, standbys }, shareOf('rows'));
    else await inspection.skip(standbys, database.subject('contents', table), 'the primary cannot read it');
  }
  await checkVisibilityMap(table, { database, schemas, size, servers });
  for (const index of indexes) {
    progress(`index ${index.name}`);
    await checkIndex(index, { database, schemas, size, servers });
  }
}

function limitsOf(database: string, relations: readonly Relation[]): string[] {
  return relations.flatMap(({ name, kind, method, logged }) => {
    const place = `${name} in database ${database}`;
    if (kind === 'r' && !logged) return [`${place} is unlogged: only the primary has it`];
    if (method === null || method === 'heap' || method === 'btree') return [];
    return [`${place} is a ${method} ${kind === 'i' ? 'index' : 'table'}: only its page checksums are checked`];
  });
}
