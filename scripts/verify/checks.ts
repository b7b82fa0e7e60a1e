/** Runs the checks in their order, each from where an earlier run has stopped. */
import * as z from 'zod';
import type { Docker } from '../access/docker.js';
import type { Sql } from '../access/sql.js';
import type { Report } from '../lib/report.js';
import { checkDatabase } from './database.js';
import { workOfTables } from './estimate.js';
import { filesOn, locatorOf } from './files.js';
import { addOnce, deadlineFor, type Inspection } from './inspection.js';
import type { Owner } from './owners.js';
import { checkPages } from './pages.js';
import type { Position } from './progress.js';
import { readerRole } from '../migrations/query-reader.js';
import { checkStoredPages } from './stored-pages.js';
import { checkWal } from './wal.js';

/** datconnlimit is -2 for the remains of an interrupted DROP DATABASE. */
const databasesSql = `
  select oid, datname as name, datallowconn as open, coalesce(pg_database_size(oid), 0)::float8 as bytes
    from pg_database where datconnlimit <> -2 order by datname <> 'postgres', datname`;

const databaseSchema = z.object({ oid: z.number(), name: z.string(), open: z.boolean(), bytes: z.number() });

/** The shared catalogs and template0, which have no step of their own. */
const unread = [0, 4];
/** Milliseconds between two lines of progress. */
const showEvery = 1_000;

export interface Checks {
  readonly docker: Docker;
  readonly report: Report;
  readonly position: Position;
  readonly repairsWal: boolean;
  readonly saveFindings: () => Promise<void>;
}

/** @returns the size of the databases, and the names of those that allow no connections */
export async function runChecks(inspection: Inspection, sql: Sql, checks: Checks) {
  const { docker, report, position, repairsWal, saveFindings } = checks;
  const step = stepsOf(inspection, report);
  const sizes = await expectWork(inspection, sql, position);
  position.spared ??= await step('headers', 'compare the files', async (progress) =>
    checkStoredPages(inspection, position.headers, progress),
  );
  position.headers = { suspects: [] };
  const spared = spare(inspection, position.spared);
  // it has the shared catalogs, and the other checks run in it
  if (spared.databases.includes('postgres')) return { bytes: 0, closed: [] };
  const rows = await sql.query(inspection.primary.endpoint, databasesSql, { deadline: deadlineFor() });
  const databases = z.array(databaseSchema).parse(rows);
  const { checksums } = position;
  if (checksums !== 'done') {
    await step('checksums', 'read the page checksums', async () => checkPages(inspection, checksums));
    position.checksums = 'done';
  }
  for (const database of databases.filter(({ oid, open }) => open && !spared.catalogs.some(isIn(oid)))) {
    const { oid, name } = database;
    if (position.databases.includes(oid)) continue;
    if (position.database?.oid !== oid) position.database = { oid, begun: 0, open: {} };
    const check = {
      spared: spared.tables.filter(isIn(oid)).flatMap((one) => [one.oid, one.table]),
      position: position.database,
      saveFindings,
      sizes: sizes.get(oid) ?? new Map<number, number>(),
    };
    await step(String(oid), `read database ${name}`, async (progress) =>
      checkDatabase(inspection, database, { ...check, progress }),
    );
    position.databases.push(oid);
    // it is still there if the database was dropped meanwhile
    await sql
      .query(inspection.primary.endpoint, `drop role if exists ${readerRole(oid)}`, { deadline: deadlineFor() })
      .catch(() => undefined);
  }
  const closed = databases.filter(({ name, open }) => !open && name !== 'template0').map(({ name }) => name);
  inspection.limits.push(
    ...closed.map((name) => `database ${name} allows no connections: only its page checksums are checked`),
  );
  if (repairsWal) {
    inspection.limits.push('the retained WAL was not read');
    // the servers are about to restart, and should need no WAL that the old image may have overwritten
    await inspection.checkpoint();
  } else await step('wal', 'read the retained WAL', async () => checkWal(inspection, docker));
  return { bytes: databases.reduce((sum, { bytes }) => sum + bytes, 0), closed };
}

/** Steps that keep showing the time left, also during a long statement. */
function stepsOf({ jobs: { estimate } }: Inspection, report: Report) {
  return async <T>(key: string, title: string, work: (progress: (line: string) => void) => Promise<T>) =>
    report.step(title, async (show) => {
      let activity = '';
      estimate.begin(key);
      const timer = setInterval(() => {
        show([estimate.text(), activity].filter(Boolean).join('; '));
      }, showEvery);
      return work((line) => (activity = line)).finally(() => {
        clearInterval(timer);
      });
    });
}

/**
 * Gives the estimate the size of each step, from the primary's files.
 *
 * @returns the bytes of each filenode, by database
 */
async function expectWork(inspection: Inspection, sql: Sql, { spared, checksums, databases }: Position) {
  const { estimate } = inspection.jobs;
  const sizes = new Map<number, Map<number, number>>();
  // the checks list the files again, and report a failure
  for (const { path, bytes } of await filesOn(sql, inspection.primary).catch(() => [])) {
    const { database, file } = locatorOf(path);
    const files = sizes.get(database) ?? new Map<number, number>();
    sizes.set(database, files.set(file, bytes + (files.get(file) ?? 0)));
  }
  let all = 0;
  for (const [database, files] of sizes) {
    const bytes = [...files.values()].reduce((sum, one) => sum + one, 0);
    all += bytes;
    if (!databases.includes(database) && !unread.includes(database))
      estimate.expect(workOfTables(bytes), String(database));
  }
  if (spared === undefined) estimate.expect({ headers: all }, 'headers');
  if (checksums !== 'done') estimate.expect({ checksums: all }, 'checksums');
  return sizes;
}

/** By its oid: a database may be renamed between two runs. */
function isIn(database: number): (owner: Owner) => boolean {
  return ({ path }) => locatorOf(path).database === database;
}

/** Records what is left unread because of the damage in `found`. Every query in a database reads its catalogs. */
function spare({ servers, gaps, limits }: Inspection, found: readonly Owner[]) {
  const why = 'a read on the primary would overwrite pages on the standbys';
  const tables = found.filter(({ isIndex, isSystem }) => !isIndex && !isSystem);
  const catalogs = found.filter(({ isIndex, isSystem }) => !isIndex && isSystem);
  const databases = [...new Set(catalogs.map(({ database }) => database))];
  limits.push(
    ...tables.map(({ relation, database }) => `${relation} in database ${database} is read no further: ${why}`),
  );
  for (const database of databases) {
    const place = database === 'postgres' ? {} : ({ check: 'table', database } as const);
    const problem = `it is read no further, because a catalog is damaged and ${why}`;
    for (const { container } of servers) addOnce(gaps, { server: container, ...place, problem });
  }
  return { tables, catalogs, databases };
}
