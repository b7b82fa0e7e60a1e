/**
 * Checks the page checksums on each server's disk, by reading its files. A query would get cached pages instead,
 * pg_checksums needs a stopped server, and a base backup skips a page whose header is garbage.
 */
import * as z from 'zod';
import type { Sql } from '../access/sql.js';
import { blockBytes, rangesOf } from './blocks.js';
import { deadlineFor, type Inspection } from './inspection.js';
import { extension, withInstalled } from './installation.js';
import type { Server } from './replay.js';

const subject = { check: 'pages' } as const;
const pieceBlocks = 128;
const piecesAtOnce = 64;
/** A relation continues in a file `.1` after a gigabyte. */
const fileBlocks = 1024 ** 3 / blockBytes;

/** Every fork of every relation that is not temporary, in all databases and tablespaces. */
const filesSql = `
  with parents (path) as (
    select 'base' union all
    select format('pg_tblspc/%s/PG_17_%s', space, catalog_version_no) from pg_ls_dir('pg_tblspc') as space, pg_control_system()
  ), directories (path) as (
    select 'global' union all
    select path || '/' || name from parents, pg_ls_dir(path, true, false) as name where name ~ '^[0-9]+$'
  )
  select path || '/' || name as path, coalesce((pg_stat_file(path || '/' || name, true)).size, 0)::float8 as bytes
    from directories, pg_ls_dir(path, true, false) as name where name ~ '^[0-9]+(_(fsm|vm|init))?([.][0-9]+)?$'`;

/** page_checksum() is null for a page that claims to be unused, which must then be all zeros. */
const wrongSql = (schema: string) => `
  select number::int, min(first + block)::float8 as block
    from unnest($1::text[], $2::bigint[]) with ordinality as piece (path, first, number),
         lateral (select pg_read_binary_file(path, first % ${fileBlocks} * ${blockBytes}, ${pieceBlocks * blockBytes}, true) as bytes offset 0) as file,
         generate_series(0, length(bytes) / ${blockBytes} - 1) as block,
         lateral (select substring(bytes from block * ${blockBytes} + 1 for ${blockBytes}) as page offset 0) as one
   where coalesce(${schema}.page_checksum(page, first + block) <> (${schema}.page_header(page)).checksum,
                  page <> decode(repeat('00', ${blockBytes}), 'hex'))
   group by number order by number`;

/** Some blocks of a file, from block `first` of its relation on. */
interface Piece {
  readonly path: string;
  readonly first: number;
}

export async function checkPages(inspection: Inspection, progress: (line: string) => void): Promise<void> {
  await withInstalled(inspection, extension('pageinspect'), subject, async (schema) =>
    inspection.withSessions({}, async (sql) => {
      const wrongOf = async ({ container, endpoint }: Server, pieces: readonly Piece[]) => {
        const wrong: (Piece & { readonly block: number })[] = [];
        for (let done = 0; done < pieces.length; done += piecesAtOnce) {
          progress(`${container}: ${Math.floor((100 * done) / pieces.length)}%`);
          const some = pieces.slice(done, done + piecesAtOnce);
          const values = [some.map(({ path }) => path), some.map(({ first }) => first)];
          const rows = await sql.query(endpoint, wrongSql(schema), { values, deadline: deadlineFor() });
          for (const { number, block } of rows)
            wrong.push({ ...(some[Number(number) - 1] as Piece), block: Number(block) });
        }
        return wrong;
      };
      const suspects = await inspection.ask(inspection.servers, subject, async (server) =>
        wrongOf(server, await piecesOn(sql, server)),
      );
      const servers = [...suspects].filter(([, wrong]) => wrong.length > 0).map(([server]) => server);
      if (servers.length === 0) return;
      // a page may have been read while it was written, or be torn by a crash or a clone and restored only in memory
      await inspection.checkpoint();
      const damaged = await inspection.ask(servers, subject, async (server) =>
        wrongOf(server, suspects.get(server) ?? []),
      );
      for (const [server, pieces] of damaged) {
        for (const { path, block } of pieces.filter((piece, index) => piece.path !== pieces[index - 1]?.path)) {
          const place = await placeOf(inspection, sql, path);
          const problem = `wrong page checksum in ${path}, first in block ${block}`;
          inspection.findings.push(inspection.about(server, { ...subject, ...place }, problem));
        }
      }
    }),
  );
}

async function piecesOn(sql: Sql, { endpoint }: Server): Promise<Piece[]> {
  const [row] = await sql.query(endpoint, 'show data_checksums', { deadline: deadlineFor() });
  if (row?.['data_checksums'] !== 'on') throw new Error('its data has no page checksums');
  const rows = await sql.query(endpoint, filesSql, { deadline: deadlineFor() });
  const files = z.array(z.object({ path: z.string(), bytes: z.number() })).parse(rows);
  return files
    .filter(({ bytes }) => bytes > 0)
    .flatMap(({ path, bytes }) => {
      const from = Number(/\.(\d+)$/.exec(path)?.[1] ?? 0) * fileBlocks;
      return rangesOf({ from, to: from + bytes / blockBytes }, pieceBlocks, false).map((range) => ({
        path,
        first: range.from,
      }));
    });
}

/** The database and relation that a file belongs to, as far as the primary can tell. */
async function placeOf(
  inspection: Inspection,
  sql: Sql,
  path: string,
): Promise<{ database?: string; relation?: string }> {
  const [, tablespace = '0', oid, file] = /^(?:base|pg_tblspc\/(\d+)\/[^/]+)\/(\d+)\/(\d+)/.exec(path) ?? [];
  const ask = async (session: Sql, text: string, values: readonly unknown[]) => {
    const options = { values, deadline: deadlineFor() };
    const [row] = await session.query(inspection.primary.endpoint, text, options).catch(() => []);
    return typeof row?.['name'] === 'string' ? row['name'] : undefined;
  };
  const database = await ask(sql, 'select datname as name from pg_database where oid = $1', [oid]);
  if (database === undefined) return {};
  const relation = await inspection.withSessions({ database }, async (session) =>
    ask(session, 'select pg_filenode_relation($1, $2)::text as name', [tablespace, file]),
  );
  return { database, ...(relation !== undefined && { relation }) };
}
