/** Lists a server's relation files, and cuts them into pieces that one statement can read. */
import { versionInSql } from '../../cluster/postgres-version.js';
import * as z from 'zod';
import type { Sql } from '../access/sql.js';
import { blockBytes, rangesOf } from './blocks.js';
import { deadlineFor } from './inspection.js';
import type { Server } from './replay.js';

const pieceBlocks = 128;
export const pieceBytes = pieceBlocks * blockBytes;
/** A relation continues in a file `.1` after a gigabyte. */
const fileBlocks = 1024 ** 3 / blockBytes;

const fileSchema = z.object({ path: z.string(), bytes: z.number() });

export type RelationFile = z.infer<typeof fileSchema>;

/** Some blocks of a file, from block `first` of its relation on. */
export interface Piece {
  readonly path: string;
  readonly first: number;
}

export interface SizedPiece extends Piece {
  readonly bytes: number;
}

/** Every fork of every relation that is not temporary, in all databases and tablespaces. */
const filesSql = `
  with parents (path) as (
    select 'base' union all
    select format('pg_tblspc/%s/PG_%s_%s', space, ${versionInSql}, catalog_version_no)
      from pg_ls_dir('pg_tblspc') as space, pg_control_system()
  ), directories (path) as (
    select 'global' union all
    select path || '/' || name from parents, pg_ls_dir(path, true, false) as name where name ~ '^[0-9]+$'
  )
  select path || '/' || name as path, coalesce((pg_stat_file(path || '/' || name, true)).size, 0)::float8 as bytes
    from directories, pg_ls_dir(path, true, false) as name where name ~ '^[0-9]+(_(fsm|vm|init))?([.][0-9]+)?$'`;

/** A FROM list with the `number` of the piece from 1 on, its `first`, and each `block` in it with its `page`. */
export const pagesSql = `
  unnest($1::text[], $2::bigint[]) with ordinality as piece (path, first, number),
  lateral (select pg_read_binary_file(path, first % ${fileBlocks} * ${blockBytes}, ${pieceBytes}, true) as bytes offset 0) as file,
  generate_series(0, length(bytes) / ${blockBytes} - 1) as block,
  lateral (select substring(bytes from block * ${blockBytes} + 1 for ${blockBytes}) as page offset 0) as one`;

/** @param text selects from `pagesSql` */
export async function readPieces(sql: Sql, { endpoint }: Server, text: string, pieces: readonly Piece[]) {
  const values = [pieces.map(({ path }) => path), pieces.map(({ first }) => first)];
  return sql.query(endpoint, text, { values, deadline: deadlineFor() });
}

export async function filesOn(
  sql: Sql,
  { endpoint }: Pick<Server, 'endpoint'>,
  deadline = deadlineFor(),
): Promise<RelationFile[]> {
  return z.array(fileSchema).parse(await sql.query(endpoint, filesSql, { deadline }));
}

export function piecesOf({ path, bytes }: RelationFile): SizedPiece[] {
  if (bytes === 0) return [];
  const from = Number(/\.(\d+)$/.exec(path)?.[1] ?? 0) * fileBlocks;
  const ranges = rangesOf({ from, to: from + bytes / blockBytes }, pieceBlocks, false);
  return ranges.map((range) => ({ path, first: range.from, bytes: (range.to - range.from) * blockBytes }));
}

/** The numbers in a file's path. 0 is the default tablespace, and the database of the shared catalogs. */
export function locatorOf(path: string): { tablespace: number; database: number; file: number } {
  const [, tablespace = 0, database = 0, file] =
    /^(?:global|(?:base|pg_tblspc\/(\d+)\/[^/]+)\/(\d+))\/(\d+)/.exec(path) ?? [];
  return { tablespace: Number(tablespace), database: Number(database), file: Number(file) };
}
