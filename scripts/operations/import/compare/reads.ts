/** Writes the queries of a comparison, and divides them among the jobs. Pure. */
import { escapeLiteral as literal } from '../../../access/sql.js';
import type { Inventory, Relation } from './inventory.js';

export const largeObjects = 'the large objects';

/** A query that selects two numbers as a text array. Those of all reads with the same key are added up. */
export interface Read {
  readonly key: string;
  readonly query: string;
  /** The role that plans the query. Absent if the query names only the system's catalogs. */
  readonly runner?: string;
  /** Of a table. The query then has the superuser's right to read that table. */
  readonly schema?: string;
  /** Its time, as the bytes of a table that takes as long. */
  readonly cost: number;
}

const megabyte = 2 ** 20;
const costOfQuery = megabyte / 8;
/** A smaller batch is not worth a process, and a larger one would let the progress stand still. */
const batchCosts = { least: 16 * megabyte, most: 1024 * megabyte };

/** A sum does not depend on the order of the rows, and two equal rows do not cancel each other as they would with XOR. */
const sumsSql = (hash: string) => `select array[count(*), coalesce(sum(${hash}), 0)]::text[]`;

/** Hash partitions rely on this function, so it is the same in all versions. SQL can hash a bytea only as part of an array. */
const hashSql = (bytes: string, seed = '0') => `hash_array_extended(array[${bytes}], ${seed})`;

/** Not the row's own text, whose quotes depend on the server's C library. A function takes at most 100 arguments. */
function rowTextSql(columns: readonly string[]): string {
  const parts = [`''`];
  for (let first = 0; first < columns.length; first += 99) {
    const some = columns.slice(first, first + 99);
    parts.push(`format('${'%L,'.repeat(some.length)}', ${some.join(', ')})`);
  }
  return parts.slice(columns.length === 0 ? 0 : 1).join(' || ');
}

/** Each value of a jsonb document, after the keys and positions that lead to it. */
const jsonPartsSql = (column: string) => `
  with recursive parts (path, value) as (
    select '', ${column}
    union all
    select path || step, part from parts, lateral (
      select quote_literal(key), part from jsonb_each(case jsonb_typeof(value) when 'object' then value end) members (key, part)
      union all
      select '[' || place || ']', part
        from jsonb_array_elements(case jsonb_typeof(value) when 'array' then value end) with ordinality items (part, place)) steps (step, part))
  select path || '=' || case when jsonb_typeof(value) in ('object', 'array') then jsonb_typeof(value) else value::text end from parts`;

const hstorePair = literal(String.raw`"(?:\\.|[^"\\])*"=>(?:NULL|"(?:\\.|[^"\\])*")`);

/** These types order their keys by bytes, so a conversion to another encoding changes their text. Their parts stay the same. */
function convertedSql(column: string, type: string, encoding: string): string {
  const sumOf = (parts: string) =>
    `(select format('%s %s', ${column} is null, sum(${hashSql(`convert_to(part, ${literal(encoding)})`)})) from (${parts}) found (part))`;
  if (type === 'jsonb') return sumOf(jsonPartsSql(column));
  if (type === 'tsvector') return sumOf(`select format('%L %s %s', lexeme, positions, weights) from unnest(${column})`);
  if (type.endsWith('.hstore')) return sumOf(`select (regexp_matches(concat(${column}), ${hstorePair}, 'g'))[1]`);
  return column;
}

function tableReads(table: Relation, columns: readonly string[], encoding: string, batchCost: number): Read[] {
  const { name, root, runner, schema, bytes, blocks, dumped } = table;
  const sums = sumsSql(hashSql(`convert_to(${rowTextSql(columns)}, ${literal(encoding)})`));
  const count = dumped ? 1 : Math.max(1, Math.min(blocks, Math.ceil(bytes / batchCost)));
  const edge = (index: number) => `'(${Math.floor((blocks * index) / count)},0)'`;
  return Array.from({ length: count }, (_, index) => {
    // the last range is open, because the table may have grown
    const limits = [index > 0 && `ctid >= ${edge(index)}`, index < count - 1 && `ctid < ${edge(index + 1)}`];
    const where = count === 1 ? (dumped ?? '') : `where ${limits.filter(Boolean).join(' and ')}`;
    return {
      key: root,
      query: `${sums} from only ${name} ${where}`,
      runner,
      schema,
      cost: costOfQuery + bytes / count,
    };
  });
}

function sequenceRead({ name }: Relation): Read {
  const query = `select array[last_value, is_called::int]::text[] from ${name}`;
  return { key: name, query, runner: 'pg_read_all_data', cost: costOfQuery / 4 };
}

/** In pieces of 1 MB, and not by pages: a copy has zeros where the original has a hole. An empty object has one empty piece. */
function largeObjectReads(bytes: number, batchCost: number): Read[] {
  const count = Math.max(1, Math.ceil(bytes / batchCost));
  const pieces = `
    select coalesce(sum(${hashSql('piece', '(m.oid::bigint << 31) + number')}) filter (where number = 0 or piece <> ''), 0)
      from (select number, lo_get(m.oid, number * ${megabyte}, ${megabyte}) from generate_series(0,
              (select coalesce(max(pageno), 0)::bigint * (current_setting('block_size')::int / 4) / ${megabyte}
                 from pg_largeobject where loid = m.oid)) number) pieces (number, piece)`;
  return Array.from({ length: count }, (_, index) => ({
    key: largeObjects,
    query: `${sumsSql(`(${pieces})`)} from pg_largeobject_metadata m where m.oid::bigint % ${count} = ${index}`,
    cost: costOfQuery + bytes / count,
  }));
}

/**
 * The reads of one side, in batches of about the same time. Each side divides its tables by its own blocks.
 *
 * @param old says which relations and columns are compared
 * @param encoding in which both sides hash their text
 */
export function planReads(side: Inventory, old: Inventory, encoding: string, jobs: number): Read[][] {
  const compared = new Map(old.relations.filter(({ dumped }) => dumped !== null).map((one) => [one.name, one]));
  const relations = side.relations.filter(({ name }) => compared.has(name));
  const total = relations.reduce((sum, { bytes }) => sum + costOfQuery + bytes, side.largeObjectBytes);
  const batchCost = Math.min(Math.max(total / (4 * jobs), batchCosts.least), batchCosts.most);
  const reads = relations.flatMap((relation) => {
    if (relation.kind === 'sequence') return sequenceRead(relation);
    const types = compared.get(relation.name)?.columns ?? {};
    const valueOf = (column: string) =>
      old.encoding === encoding ? column : convertedSql(`${relation.name}.${column}`, String(types[column]), encoding);
    return tableReads(relation, Object.keys(types).sort().map(valueOf), encoding, batchCost);
  });
  return inBatches([...reads, ...largeObjectReads(side.largeObjectBytes, batchCost)], batchCost);
}

/** The longest reads come first, so that the jobs end at about the same time. */
function inBatches(reads: Read[], batchCost: number): Read[][] {
  const batches: Read[][] = [];
  let room = 0;
  for (const read of reads.sort((one, other) => other.cost - one.cost)) {
    if (read.cost > room) {
      batches.push([]);
      room = batchCost;
    }
    batches.at(-1)?.push(read);
    room -= read.cost;
  }
  return batches;
}
