/**
 * Reads the headers of pages and rows from a server's files (PostgreSQL's bufpage.h, itemid.h and htup_details.h, little
 * endian). It does without pageinspect, because installing that would read and write the primary's catalogs.
 */
import * as z from 'zod';
import type { Sql } from '../access/sql.js';
import { blockBytes } from './blocks.js';
import { pagesSql, readPieces, type Piece } from './files.js';
import { emptyMark, unusedMark, type PieceState } from './page-states.js';
import type { Server } from './replay.js';

const header = { lsnLow: 4, lower: 12, upper: 14, special: 16, bytes: 24 };
const row = { xmin: 0, xmax: 4, infomask: 20, bytes: 23 };
/** Each pair of hint bits in t_infomask. Both of xmin together mean frozen. */
const hints = { xmin: { committed: 0x100, aborted: 0x200 }, xmax: { committed: 0x400, aborted: 0x800 } };
/** The xmax is a lock or a multixact, so its hint bits say nothing about a commit. */
const notADeleter = 0x40 | 0x80 | 0x1000;

const uint16 = (at: string | number) => `(get_byte(page, ${at}) | (get_byte(page, ${at} + 1) << 8))`;
const uint32 = (at: string) => `(${uint16(at)} | (${uint16(`${at} + 2`)}::bigint << 16))`;

/** Null for an id that is special, too old, or newer than the statement. */
function isCommitted(xid: string): string {
  const age = `((next - ${xid}) & 4294967295)`;
  return `case when ${xid} >= 3 and ${age} between 1 and least(next, 2147483647)
               then pg_xact_status((next - ${age})::text::xid8) = 'committed' end`;
}

/** A standby takes a transaction for running long after a crash has aborted it, so "aborted" is wrong only after a commit. */
function isWrong(xid: keyof typeof hints): string {
  const { committed, aborted } = hints[xid];
  return `case mask & ${committed | aborted} when ${committed} then not ${isCommitted(xid)} when ${aborted} then ${isCommitted(xid)} end`;
}

/** A line pointer has 15 bits of offset and then 2 of state, of which 1 means a row. Only a heap page has no special space. */
const hasWrongHint = `
  case when ${uint16(header.special)} = ${blockBytes} and ${uint16(header.lower)} <= ${blockBytes} then exists (
    select from (
      select distinct ${uint16(`at + ${row.infomask}`)} as mask, ${uint32(`at + ${row.xmin}`)} as xmin, ${uint32(`at + ${row.xmax}`)} as xmax
        from (select ${uint16('pointer')} - 32768 as at
                from (select generate_series(${header.bytes}, ${uint16(header.lower)} - 4, 4) as pointer) as pointers
               where get_byte(page, pointer + 2) & 1 = 0 offset 0) as lines
       where at between ${header.bytes} and ${blockBytes - row.bytes} offset 0) as versions
     where ${isWrong('xmin')} or (mask & ${notADeleter} = 0 and ${isWrong('xmax')})) end`;

export const statesSql = `
  select number::int, string_agg(mark, '' order by block) as marks,
         coalesce(array_agg(block order by block) filter (where hinted), '{}') as hinted
    from (select number, block, ${hasWrongHint} as hinted,
                 case when ${uint16(header.upper)} = 0 then '${unusedMark}'
                      when ${uint16(header.lower)} <= ${header.bytes} then '${emptyMark}'
                      else encode(substring(page from ${header.lsnLow + 1} for 4), 'hex') end as mark
            from (select pg_snapshot_xmax(pg_current_snapshot())::text::bigint as next offset 0) as horizon, ${pagesSql}
          offset 0) as pages
   group by number`;

/** For a standby: the first block of each piece whose header no replay can have written. */
export const impossibleSql = `
  select number::int, min(first + block)::float8 as block
    from ${pagesSql}
   where case when ${uint16(header.upper)} = 0 then page <> decode(repeat('00', ${blockBytes}), 'hex')
              else ${uint32('0')} * 4294967296.0 + ${uint32(String(header.lsnLow))} > pg_last_wal_replay_lsn() - '0/0' end
   group by number order by number`;

const statesSchema = z.array(z.object({ number: z.number(), marks: z.string(), hinted: z.array(z.number()) }));

/** @returns a state for each of `pieces` */
export async function readStates(sql: Sql, server: Server, pieces: readonly Piece[]): Promise<PieceState[]> {
  const rows = statesSchema.parse(await readPieces(sql, server, statesSql, pieces));
  return pieces.map((_, index) => rows.find(({ number }) => number === index + 1) ?? { marks: '', hinted: [] });
}
