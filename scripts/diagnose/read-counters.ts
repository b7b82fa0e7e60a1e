/** Reads how far the sequences and integer keys of one database have come, and which columns get their values. */
import * as z from 'zod';
import { codeOf } from '../lib/errors.js';
import { rowsOf, type Ask } from './read-activity.js';
import { nameOf } from './read-tables.js';

const integer = z.string().transform(BigInt);

const column = z.object({
  /** The counter that it gets its values from, directly or as a foreign key. */
  source: z.string(),
  table: z.string(),
  name: z.string(),
  /** 2, 4 or 8. */
  bytes: z.number(),
  /** What keeps ALTER TABLE from changing its type, or would be lost by that. */
  obstacles: z.array(z.string()),
  /** A change of its type may run an owner's code, with the rights of the role that makes the change. */
  mayRunCode: z.boolean(),
});

export type Column = Omit<z.infer<typeof column>, 'source'>;

export interface Counter {
  /** Undefined for a key whose values the application chooses. */
  readonly sequence?: { readonly name: string; readonly min: bigint; readonly max: bigint; readonly cycles: boolean };
  readonly value: bigint;
  readonly descends: boolean;
  readonly columns: readonly Column[];
}

/** A sequence stays locked until the end of the statement that reads it, and the table of locks is shared with the clients. */
const batch = 200;
const lockNotAvailable = '55P03';

const sequence = z.object({
  source: z.string(),
  name: z.string(),
  min: integer,
  max: integer,
  cycles: z.boolean(),
  descends: z.boolean(),
  isLocked: z.boolean(),
  /** Null before its first use. */
  value: integer.nullable(),
});

/**
 * The modes are those that conflict with the lock of pg_sequence_last_value(). One that is only awaited blocks it too.
 * Without its own bound on c.oid, each batch would read pg_class from its beginning.
 */
const sequencesAfter = `
  with locked as materialized (
    select relation from pg_locks
     where locktype = 'relation' and database = (select oid from pg_database where datname = current_database())
       and mode in ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
  ), next as materialized (
    select s.*, ${nameOf('c')} as name, seqrelid in (table locked) as is_locked
      from pg_sequence s join pg_class c on c.oid = seqrelid
     where seqrelid > $1::oid and c.oid > $1::oid and relpersistence <> 't' order by seqrelid limit ${batch}
  )
  select seqrelid::text as source, name, seqmin::text as min, seqmax::text as max, seqcycle as cycles, seqincrement < 0 as descends,
         is_locked as "isLocked", case when not is_locked then pg_sequence_last_value(seqrelid)::text end as value
    from next order by seqrelid`;

/** Pairs of a sequence and a column that it fills: as its identity, as its serial, or by a default that does no arithmetic. */
const filled = `
  select objid as sequence, refobjid as relation, refobjsubid::int2 as number from pg_depend
   where classid = 'pg_class'::regclass and refclassid = 'pg_class'::regclass and deptype in ('a', 'i') and refobjsubid > 0
     and objid in (select seqrelid from pg_sequence)
  union
  select refobjid, adrelid, adnum from pg_depend join pg_attrdef d on d.oid = objid
   where classid = 'pg_attrdef'::regclass and refclassid = 'pg_class'::regclass and refobjsubid = 0 and adbin::text not like '%OPEXPR%'`;

const key = z.object({ source: z.string(), value: integer });

/**
 * Primary keys without a sequence, from the planner's statistics: max() would lock the table, and planning it can run its
 * owner's functions. A random key does not follow the order of the rows, and the highest value alone may be a placeholder.
 */
const keys = `
  with keys as materialized (
    select conrelid, conkey[1] as number from pg_constraint join pg_attribute on attrelid = conrelid and attnum = conkey[1]
     where contype = 'p' and cardinality(conkey) = 1 and atttypid in ('int2'::regtype, 'int4'::regtype, 'int8'::regtype)
       and not atthasdef and attidentity = '' and attinhcount = 0
  ), bounds as materialized (
    select conrelid, number, (case 2 when stakind1 then stavalues1::text when stakind2 then stavalues2::text end)::bigint[] as bounds
      from keys join pg_statistic on starelid = conrelid and staattnum = number
     where (case 3 when stakind2 then stanumbers2 when stakind3 then stanumbers3 end)[1] > 0.5
  )
  select conrelid || '.' || number as source, bounds[cardinality(bounds) - 1]::text as value from bounds where cardinality(bounds) > 1`;

/** ALTER TABLE plans queries on other tables too, for the foreign keys, and so calls the functions of their indexes. */
const hasOwnersCode = `exists (
  select from pg_depend used
   where classid in ('pg_class'::regclass, 'pg_constraint'::regclass, 'pg_statistic_ext'::regclass)
     and refclassid in ('pg_proc'::regclass, 'pg_operator'::regclass) and refobjid >= 16384
     and not exists (select from pg_depend e where e.classid = used.refclassid and e.objid = used.refobjid and e.deptype = 'e'))`;

/** A domain has the output function of its base type. A partition or a child table changes with its parent. */
const columnsOf = `
  with recursive fed (source, relation, number) as (
    select sequence::text, relation, number from (${filled}) filled where sequence::text = any ($1::text[])
    union
    select source, split_part(source, '.', 1)::oid, split_part(source, '.', 2)::int2 from unnest($1::text[]) source where source like '%.%'
    union
    select source, conrelid, conkey[array_position(confkey, number)] from fed
      join pg_constraint on contype = 'f' and confrelid = relation and number = any (confkey)
  )
  select source, ${nameOf('c')} as table, quote_ident(attname) as name, typlen as bytes, array(
           select pg_describe_object(classid, objid, 0) from pg_depend
            where refclassid = 'pg_class'::regclass and refobjid = relation and refobjsubid = number and deptype = 'n'
              and classid in ('pg_rewrite'::regclass, 'pg_policy'::regclass, 'pg_trigger'::regclass, 'pg_proc'::regclass,
                              'pg_attrdef'::regclass, 'pg_publication_rel'::regclass)
           union select 'the partition key' from pg_partitioned_table where partrelid = relation and number = any (partattrs)
           union select 'the domain ' || atttypid::regtype where typtype = 'd') as obstacles,
         ${hasOwnersCode}
           or exists (select from pg_constraint where contype = 'c' and conrelid = relation and number = any (conkey)) as "mayRunCode"
    from fed join pg_class c on c.oid = relation join pg_attribute on attrelid = relation and attnum = number
    join pg_type t on t.oid = atttypid
   where typoutput in ('int2out'::regproc, 'int4out'::regproc, 'int8out'::regproc) and attinhcount = 0
     and relkind in ('r', 'p') and relpersistence <> 't'
   order by c.oid, number`;

/** No integer type ends before this. */
const smallest = 2n ** 14n;

/** @returns also the names of the sequences that are locked, and so were not read */
export async function readCounters(ask: Ask): Promise<{ counters: Counter[]; locked: string[] }> {
  const [sequences, ofKeys] = await Promise.all([readSequences(ask), rowsOf(ask, key, keys)]);
  const all = [
    ...sequences.flatMap(({ source, value, descends, name, min, max, cycles }) =>
      value === null ? [] : [{ source, value, descends, sequence: { name, min, max, cycles } }],
    ),
    ...ofKeys.map((one) => ({ ...one, descends: false })),
  ];
  const sources = all.filter(({ value }) => value > smallest || value < -smallest).map(({ source }) => source);
  const columns = new Map<string, Column[]>();
  for (const { source, ...one } of sources.length === 0 ? [] : await rowsOf(ask, column, columnsOf, [sources]))
    columns.set(source, [...(columns.get(source) ?? []), one]);
  return {
    counters: all.map(({ source, ...counter }) => ({ ...counter, columns: columns.get(source) ?? [] })),
    locked: sequences.filter(({ isLocked }) => isLocked).map(({ name }) => name),
  };
}

async function readSequences(ask: Ask): Promise<z.infer<typeof sequence>[]> {
  const read: z.infer<typeof sequence>[] = [];
  for (;;) {
    const next = async () => rowsOf(ask, sequence, sequencesAfter, [read.at(-1)?.source ?? 0]);
    const rows = await next().catch(async (error: unknown) => {
      // a second look sees the lock that came just after the first, and no longer a sequence that was dropped
      if (![lockNotAvailable, 'XX000'].includes(codeOf(error))) throw error;
      return next();
    });
    read.push(...rows);
    if (rows.length < batch) return read;
  }
}
