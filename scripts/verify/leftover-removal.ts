/** Has the primary remove leftover files from all servers. server/leftover_files.c proves that they are not in use. */
import { posix } from 'node:path';
import { commandName } from '../../base/commands.mjs';
import type { Sql } from '../access/sql.js';
import { isAboutWal, type Gap } from '../access/verification.js';
import { codeOf, messageOf } from '../lib/errors.js';
import { locatorOf } from './files.js';
import { deadlineFor, type Inspection } from './inspection.js';
import { findLeftovers, largeFiles, type Leftover, type Leftovers } from './leftovers.js';

/** It ends with the session. */
const declareSql = `
  create or replace function pg_temp.remove_leftover_files(oid, oid, oid[]) returns integer
      as '$libdir/pgraft', 'pgraft_remove_leftover_files' language c strict`;

const removeSql = 'select pg_temp.remove_leftover_files($1, $2, $3)';

/** A zeroed page of pg_class passes for an empty one, but the columns of its relations are still in pg_attribute. */
const lostRelationSql =
  'select from pg_attribute a where not exists (select from pg_class c where c.oid = a.attrelid) limit 1';

/** An index of pg_class still has the entries of a lost page, so the tables themselves must be read. */
const withoutIndexes = {
  enable_seqscan: 'on',
  enable_indexscan: 'off',
  enable_indexonlyscan: 'off',
  enable_bitmapscan: 'off',
};

const tablespaces = { default: 1663, global: 1664 };
/** The primary keeps them all open at once. */
const filesAtOnce = 100;
/** How long it waits for each open transaction. */
const patience = '10min';
/** Milliseconds; it also waits for a checkpoint. */
const deadline = 3_600_000;

/** By SQLSTATE: undefined_function, lock_not_available. */
const reasons: Readonly<Record<string, string>> = {
  '42883': `the primary has an older image; run ${commandName('start')} first`,
  '55P03': `a transaction has stayed open for ${patience}; see pg_stat_activity and pg_prepared_xacts`,
};

interface Removal extends Omit<Leftovers, 'removed'> {
  /** Also those that are down, or were left out of the checks. */
  readonly hasStandbys: boolean;
}

export async function removeLeftovers(
  inspection: Inspection,
  sql: Sql,
  { found, problems: earlier, hasStandbys }: Removal,
  progress: (line: string) => void,
): Promise<Leftovers> {
  // a damaged catalog would hide a relation, whose file would then pass for a leftover
  if (inspection.gaps.some((gap) => gap.server === inspection.primary.container && mayConcernCatalog(gap))) {
    const problem = "nothing was removed, because the primary's catalogs could not be checked completely";
    return { found, removed: [], problems: [...earlier, problem] };
  }
  const problems = [...earlier];
  const decided: Leftover[] = [];
  for (const directory of new Set(found.map(({ path }) => posix.dirname(path)))) {
    const some = found.filter(({ path }) => posix.dirname(path) === directory);
    progress(`${directory}: waiting for the transactions that are open, also the prepared ones, and for a checkpoint`);
    try {
      for (let from = 0; from < some.length; from += filesAtOnce) {
        const batch = some.slice(from, from + filesAtOnce);
        await removeTogether(inspection, batch, hasStandbys);
        decided.push(...batch);
      }
    } catch (error) {
      inspection.tools.stop.signal.throwIfAborted();
      problems.push(`files in ${directory} were not removed: ${reasons[codeOf(error)] ?? messageOf(error)}`);
    }
  }
  const left = new Set((await largeFiles(inspection, sql)).map(({ path }) => path));
  const removed = decided.filter(({ path }) => !left.has(path));
  // what the primary has kept belongs to a transaction that has committed meanwhile, so it is not found again
  const after = await findLeftovers(inspection, sql);
  for (const { path, servers } of after.found) {
    if (decided.some((one) => one.path === path))
      problems.push(`${path} is still on ${servers.join(', ')}, although the primary was asked to remove it`);
  }
  return { found: after.found, removed, problems: [...new Set([...problems, ...after.problems])] };
}

function mayConcernCatalog({ relation }: Gap): boolean {
  return relation === undefined || relation.startsWith('pg_catalog.');
}

/** The shared catalogs are compared in database postgres. */
function isComparedWithStandby({ standbys, gaps }: Inspection, database: string): boolean {
  const places = [undefined, 'postgres', database];
  const missed = gaps.filter((gap) => !isAboutWal(gap) && places.includes(gap.database) && mayConcernCatalog(gap));
  return standbys.some(({ container }) => !missed.some(({ server }) => server === container));
}

/** @param leftovers of one directory */
async function removeTogether(
  inspection: Inspection,
  leftovers: readonly Leftover[],
  hasStandbys: boolean,
): Promise<void> {
  const [first] = leftovers;
  if (first === undefined) return;
  const name = first.database ?? 'postgres';
  if (hasStandbys && !isComparedWithStandby(inspection, name)) {
    throw new Error(
      `the catalogs of database ${name} could not be compared with those of any standby; see ${commandName('status')}`,
    );
  }
  const { endpoint } = inspection.primary;
  const { tablespace, database } = locatorOf(first.path);
  const space = tablespace !== 0 ? tablespace : tablespaces[database === 0 ? 'global' : 'default'];
  const values = [space, database, leftovers.map(({ path }) => locatorOf(path).file)];
  const session = { database: name, settings: { ...withoutIndexes, lock_timeout: patience } };
  await inspection.withSessions(session, async (sql) => {
    if ((await sql.query(endpoint, lostRelationSql, { deadline })).length > 0) {
      throw new Error(
        `pg_class of database ${name} lacks a relation that pg_attribute has, so it is damaged and the files may hold data`,
      );
    }
    await sql.query(endpoint, declareSql, { deadline: deadlineFor() });
    await sql.query(endpoint, removeSql, { values, deadline });
  });
}
