/** The baseline of npm run verify: its checks as plain statements, on all servers at once. */
import { openSql, type Sql } from '../scripts/access/sql.js';
import { lsnOf, positionOf } from '../scripts/lib/lsn.js';
import { rangesOf } from '../scripts/verify/blocks.js';
import { filesOn, piecesOf, type RelationFile } from '../scripts/verify/files.js';
import { checkSettings } from '../scripts/verify/inspection.js';
import type { Query } from '../scripts/verify/installation.js';
import { defaultJobs } from '../scripts/verify/load.js';
import { statesSql } from '../scripts/verify/page-reading.js';
import { wrongSql } from '../scripts/verify/pages.js';
import { scanFunctions } from '../scripts/verify/scan-reader.js';
import { heapSql } from '../scripts/verify/structure.js';
import type { FaultCluster, FaultServer } from '../test/faults/fault-cluster.js';
import { everyStandbyReplayed } from '../test/support/missing-rows.js';
import { secrets } from '../test/support/node-container.js';

const databases = ['postgres', 'app', 'template1'];
const extensions = ['amcheck', 'pageinspect', 'pg_visibility', 'pg_walinspect'];
const piecesPerStatement = 128;
/** A smaller table is read by one statement. */
const splitBlocks = 2048;

interface Statement {
  readonly database: string;
  readonly text: string;
  readonly values?: readonly unknown[];
}

const relationsSql = `
  select c.oid, relkind as kind, (pg_relation_size(c.oid) / 8192)::int as blocks
    from pg_class c join pg_am a on a.oid = relam
   where amname in ('heap', 'btree') and (not relisshared or current_database() = 'postgres') order by blocks desc`;

/** The cluster has had one timeline for all of its data. */
const walSql = `
  select min(name) as oldest, pg_size_bytes(current_setting('wal_segment_size'))::float8 as bytes
    from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$'`;

/** @returns the seconds that the statements took */
export async function bareChecks(cluster: FaultCluster, deadline: number): Promise<number> {
  const primary = await cluster.primary();
  const admin = openSessions();
  const everywhere = async (change: (query: Query) => Promise<unknown>) => {
    for (const name of databases)
      await change(async (text, values = []) => admin.in(name).query(primary.endpoint, text, { values, deadline }));
    await everyStandbyReplayed(primary, cluster.others(primary), deadline);
  };
  try {
    const [row] = await admin
      .in('postgres')
      .query(primary.endpoint, 'select pg_current_wal_flush_lsn() as lsn', { deadline });
    await everywhere(async (query) => {
      await query(extensions.map((name) => `create extension ${name} schema pg_catalog`).join(';'));
      await scanFunctions.install(query);
    });
    const lists = await Promise.all(
      cluster.servers.map(async (server) => ({
        server,
        statements: [
          ...fileStatements(await filesOn(admin.in('postgres'), server)),
          ...(await relationStatements(admin, server, deadline)),
          ...(await walStatements(admin.in('postgres'), server, positionOf(String(row?.['lsn'])), deadline)),
        ],
      })),
    );
    const start = performance.now();
    await Promise.all(
      lists.flatMap(({ server, statements }) =>
        Array.from({ length: defaultJobs }, async () => work(server, statements, deadline)),
      ),
    );
    const seconds = (performance.now() - start) / 1000;
    await everywhere(async (query) => query(`drop extension ${extensions.join(', ')}`));
    return seconds;
  } finally {
    admin.close();
  }
}

function openSessions() {
  const open = (database: string) => openSql(secrets.superuser_password, { database, settings: checkSettings });
  const sessions = new Map(databases.map((name) => [name, open(name)]));
  return {
    in: (database: string) => sessions.get(database) as Sql,
    close() {
      for (const sql of sessions.values()) sql.close();
    },
  };
}

/** Takes statements from a list that it shares with the server's other sessions. */
async function work({ endpoint }: FaultServer, statements: Statement[], deadline: number): Promise<void> {
  const sessions = openSessions();
  try {
    for (let next = statements.shift(); next !== undefined; next = statements.shift()) {
      await sessions.in(next.database).query(endpoint, next.text, { values: next.values ?? [], deadline });
    }
  } finally {
    sessions.close();
  }
}

function fileStatements(files: readonly RelationFile[]): Statement[] {
  const over = (text: string, some: readonly RelationFile[]) => {
    const all = some.flatMap(piecesOf);
    return rangesOf({ from: 0, to: all.length }, piecesPerStatement, false).map(({ from, to }) => {
      const pieces = all.slice(from, to);
      return { database: 'postgres', text, values: [pieces.map(({ path }) => path), pieces.map(({ first }) => first)] };
    });
  };
  const mainForks = files.filter(({ path }) => !/_(fsm|vm|init)/.test(path));
  return [...over(statesSql, mainForks), ...over(wrongSql('pg_catalog.'), files)];
}

async function relationStatements(admin: ReturnType<typeof openSessions>, { endpoint }: FaultServer, deadline: number) {
  const statements: Statement[] = [];
  for (const database of databases) {
    const add = (text: string, ...values: unknown[]) => statements.push({ database, text, values });
    for (const { oid, kind, blocks } of await admin.in(database).query(endpoint, relationsSql, { deadline })) {
      if (kind === 'i') {
        add('select bt_index_check($1::oid::regclass, true)', oid);
        continue;
      }
      const step = Math.max(splitBlocks, Math.ceil(Number(blocks) / defaultJobs));
      const ranges = rangesOf({ from: 0, to: Number(blocks) }, step, false);
      for (const { from, to } of ranges) add(heapSql('pg_catalog.'), oid, from, to);
      const rows = 'select pgraft_verify_hash_ranges($1::oid, $2::bigint[], $3::bigint[])';
      if (kind !== 't' && blocks !== 0) for (const { from, to } of ranges) add(rows, oid, [from], [to]);
      add('select count(*) from pg_check_visible($1::oid::regclass)', oid);
    }
  }
  return statements;
}

async function walStatements(sql: Sql, { endpoint }: FaultServer, end: number, deadline: number): Promise<Statement[]> {
  const [row] = await sql.query(endpoint, walSql, { deadline });
  const name = String(row?.['oldest']);
  const begin = parseInt(name.slice(8, 16), 16) * 2 ** 32 + parseInt(name.slice(16), 16) * Number(row?.['bytes']);
  const text = 'select count(*) from pg_get_wal_stats($1::pg_lsn, $2::pg_lsn, false)';
  return rangesOf({ from: begin, to: end }, Math.ceil((end - begin) / defaultJobs), false).map(({ from, to }) => ({
    database: 'postgres',
    text,
    values: [lsnOf(from), lsnOf(to)],
  }));
}
