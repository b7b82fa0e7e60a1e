/** Checks that all servers hold the same, intact data while clients keep writing, and records the result. */
import * as z from 'zod';
import { commandName } from '../../base/commands.mjs';
import { stoppableClock } from '../lib/cancellation.js';
import type { Report } from '../lib/report.js';
import { whyNoPrimary } from '../status/failover.js';
import { openClusterSql, type Live } from '../access/open.js';
import { readExistingCluster } from '../access/read.js';
import type { SessionOptions, Sql } from '../access/sql.js';
import { newestTerm, primaryOf, type ClusterView } from '../access/view.js';
import { checkDatabase } from './database.js';
import { deadlineFor, Inspection } from './inspection.js';
import type { Owner } from './owners.js';
import { checkPages } from './pages.js';
import { readerRole } from './reader.js';
import { readVerification, saveVerification } from '../access/verification-record.js';
import { AbandonedError, Replay } from './replay.js';
import { withOpenFindings, type Verification } from '../access/verification.js';
import { checkStoredPages } from './stored-pages.js';
import { checkWal } from './wal.js';

export interface VerifyOptions {
  readonly report: Report;
  /** Aborted by Ctrl-C. */
  readonly end: AbortSignal;
  /** Identifies the deploy that asks. @default - none does */
  readonly deploy?: string;
  /** The servers are replaced next by an image that repairs their WAL, so that is not read. @default false */
  readonly repairsWal?: boolean;
}

/** Milliseconds for each query about the cluster's state: the checks keep the servers busy. */
export const viewDeadline = 10_000;

/** datconnlimit is -2 for the remains of an interrupted DROP DATABASE. */
const databasesSql = `
  select oid, datname as name, datallowconn as open, coalesce(pg_database_size(oid), 0)::float8 as bytes
    from pg_database where datconnlimit <> -2 order by datname <> 'postgres', datname`;

const databaseSchema = z.object({ oid: z.number(), name: z.string(), open: z.boolean(), bytes: z.number() });

/** @throws AbandonedError without a primary, when it changes meanwhile, or while another verification runs */
export async function verifyCluster(live: Live, options: VerifyOptions): Promise<Verification> {
  const look = async () => readExistingCluster({ ...live, deadline: viewDeadline });
  const view = membersOnly(await look());
  const term = newestTerm(view);
  const inspection = beginInspection(live, view, options.end);
  const { primary, findings, gaps, limits } = inspection;
  return inspection.withSessions({}, async (sql) => {
    await excludeOtherRuns(sql, inspection);
    const { bytes, closed } = await runChecks(inspection, sql, live, options);
    const after = await look();
    // a deposed primary may have shown rows that the others never get
    if (newestTerm(after) !== term) {
      throw new AbandonedError('there was an election meanwhile, so the servers could not be compared; run it again');
    }
    const servers = view.nodes.map(({ container }) => container);
    const { deploy } = options;
    const now = {
      at: new Date().toISOString(),
      primary: primary.container,
      term,
      servers,
      bytes,
      findings,
      gaps,
      limits,
    };
    const result = withOpenFindings(
      { ...now, ...(deploy !== undefined && { deploy }) },
      (await readVerification(live, after)) ?? null,
      closed,
    );
    const problem = await saveVerification(live.docker, result);
    if (problem !== undefined)
      options.report.note(`warning: ${commandName('status')} will not show this result: ${problem}`);
    return result;
  });
}

/** A server that a deploy is adding has no data yet. */
function membersOnly(view: ClusterView): ClusterView {
  const nodes = view.nodes.filter(({ id }) => view.members.some((member) => member.id === id));
  return view.members.length === 0 ? view : { ...view, nodes };
}

function beginInspection(live: Live, view: ClusterView, end: AbortSignal): Inspection {
  const { docker, prefix, secrets, sql } = live;
  if (secrets === undefined || sql === undefined) {
    throw new AbandonedError(`the superuser password is not known; run ${commandName('start')} first`);
  }
  const leading = primaryOf(view);
  if (leading?.endpoint === undefined) {
    throw new AbandonedError(`there is no primary to compare the servers with: ${whyNoPrimary(view)}`);
  }
  const primary = { container: leading.container, endpoint: leading.endpoint };
  const others = view.nodes.filter((node) => node !== leading);
  const standbys = others.flatMap(({ container, endpoint, postgres }) =>
    endpoint !== undefined && postgres.accepting ? [{ container, endpoint }] : [],
  );
  const replay = new Replay(sql, stoppableClock(live.clock, end), primary, newestTerm(view));
  const open = (options: SessionOptions) => openClusterSql(docker, prefix, secrets.superuser_password, options);
  const inspection = new Inspection(primary, standbys, { replay, open, end });
  for (const { container, postgres } of others) {
    if (!postgres.accepting)
      inspection.gaps.push({ server: container, problem: `it does not answer: ${postgres.problem}` });
  }
  return inspection;
}

/** Two runs would remove each other's extensions. The lock lasts as long as the session. */
async function excludeOtherRuns(sql: Sql, { primary }: Inspection): Promise<void> {
  const text = "select pg_try_advisory_lock(hashtextextended('pgraft-cluster verify', 0)) as taken";
  const [row] = await sql.query(primary.endpoint, text, { deadline: deadlineFor() });
  if (row?.['taken'] !== true)
    throw new AbandonedError('another verification of the data is running; wait until it has ended');
}

/** @returns the size of the databases, and the names of those that allow no connections */
async function runChecks(inspection: Inspection, sql: Sql, live: Live, { report, repairsWal = false }: VerifyOptions) {
  const found = await report.step('compare the files', async (progress) => checkStoredPages(inspection, progress));
  const spared = spare(inspection, found);
  // it has the shared catalogs, and the other checks run in it
  if (spared.databases.includes('postgres')) return { bytes: 0, closed: [] };
  const rows = await sql.query(inspection.primary.endpoint, databasesSql, { deadline: deadlineFor() });
  const databases = z.array(databaseSchema).parse(rows);
  await report.step('read the page checksums', async (progress) => checkPages(inspection, progress));
  for (const database of databases.filter(({ name, open }) => open && !spared.databases.includes(name))) {
    const tables = spared.tables
      .filter((one) => one.database === database.name)
      .flatMap(({ oid, table }) => [oid, table]);
    await report.step(`read database ${database.name}`, async (progress) =>
      checkDatabase(inspection, database, tables, progress),
    );
    // it is still there if the database was dropped meanwhile
    await sql
      .query(inspection.primary.endpoint, `drop role if exists ${readerRole(database.oid)}`, {
        deadline: deadlineFor(),
      })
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
  } else await report.step('read the retained WAL', async (progress) => checkWal(inspection, live.docker, progress));
  return { bytes: databases.reduce((sum, { bytes }) => sum + bytes, 0), closed };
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
    gaps.push(...servers.map(({ container }) => ({ server: container, ...place, problem })));
  }
  return { tables, databases };
}
