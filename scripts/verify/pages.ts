/**
 * Checks the page checksums on each server's disk, by reading its files. A query would get cached pages instead,
 * pg_checksums needs a stopped server, and a base backup skips a page whose header is garbage.
 */
import type { Sql } from '../access/sql.js';
import { blockBytes } from './blocks.js';
import { filesOn, locatorOf, pagesSql, piecesAtOnce, piecesOf, readPieces, type Piece } from './files.js';
import { deadlineFor, type Inspection } from './inspection.js';
import { extension, withInstalled } from './installation.js';
import type { Server } from './replay.js';

const subject = { check: 'pages' } as const;

/** page_checksum() is null for a page that claims to be unused, which must then be all zeros. */
const wrongSql = (schema: string) => `
  select number::int, min(first + block)::float8 as block
    from ${pagesSql}
   where coalesce(${schema}.page_checksum(page, first + block) <> (${schema}.page_header(page)).checksum,
                  page <> decode(repeat('00', ${blockBytes}), 'hex'))
   group by number order by number`;

export async function checkPages(inspection: Inspection, progress: (line: string) => void): Promise<void> {
  await withInstalled(inspection, extension('pageinspect'), subject, async (schema) =>
    inspection.withSessions({}, async (sql) => {
      const wrongOf = async (server: Server, pieces: readonly Piece[]) => {
        const wrong: (Piece & { readonly block: number })[] = [];
        for (let done = 0; done < pieces.length; done += piecesAtOnce) {
          progress(`${server.container}: ${Math.floor((100 * done) / pieces.length)}%`);
          const some = pieces.slice(done, done + piecesAtOnce);
          const rows = await readPieces(sql, server, wrongSql(schema), some);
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

async function piecesOn(sql: Sql, server: Server): Promise<Piece[]> {
  const [row] = await sql.query(server.endpoint, 'show data_checksums', { deadline: deadlineFor() });
  if (row?.['data_checksums'] !== 'on') throw new Error('its data has no page checksums');
  return (await filesOn(sql, server)).flatMap(piecesOf);
}

/** The database and relation that a file belongs to, as far as the primary can tell. */
async function placeOf(
  inspection: Inspection,
  sql: Sql,
  path: string,
): Promise<{ database?: string; relation?: string }> {
  const { tablespace, database: oid, file } = locatorOf(path);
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
