/** A database with all that could make a comparison fail for an equal copy, and the ways in which a copy can differ. */
import { compareCopy, type Compared } from '../../../scripts/operations/import/compare/compare-copy.js';
import type { Session } from '../../../scripts/access/programs.js';
import { lineReport } from '../../../scripts/lib/report.js';

export async function compare(old: Session, copy: Session, options: { snapshot?: string } = {}): Promise<Compared> {
  const run = { staging: String(copy.database), jobs: 2, workspace: { old }, report: lineReport(() => undefined) };
  return compareCopy({ ...run, primary: async () => Promise.resolve(copy) }, options);
}

const manyColumns = Array.from({ length: 250 }, (_, index) => `c${index} int default ${index}`).join(', ');

export const comparedDatabase = String.raw`
  create extension hstore;
  create schema closed;
  create table closed.of_superuser as select 1 as id;
  set role shop;
  create table kinds (
    id int generated always as identity, gone text, note text, at timestamptz, span interval, amount float8, price money,
    bytes bytea, document jsonb, page xml, pairs hstore, list text[], relation regclass, routine regprocedure,
    size int generated always as (length(note)) stored, "__proto__" int, "Ünï ""quoted"" %s" text);
  insert into kinds (note, at, span, amount, price, bytes, document, page, pairs, list, relation, routine) values
    (E'à\n''\\', '2020-03-04 05:06:07.8+03', '-1 year 2 days', 0.1::float8 + 0.2, 1234.5, '\x00ff', '{"b": 1.0, "a": null}',
     'text <a/>', 'a=>b', '{NULL,"NULL"}', 'kinds', 'hstore(text,text)'),
    (null, null, null, null, null, null, null, null, null, null, null, null);
  alter table kinds drop gone;
  create table parent (a int);
  create table child (b int) inherits (parent);
  alter table parent add c int default 3;
  insert into parent values (1);
  insert into child values (1, 2, 4);
  create table twins as select 1 as value from generate_series(1, 2);
  create table "no ""columns"" $$ %s" ();
  insert into "no ""columns"" $$ %s" default values;
  create table wide (${manyColumns});
  insert into wide default values;
  create unlogged table carts as select 'a' as one, 'bc' as other;
  create type mood as enum ('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h');
  create table moods (mood mood) partition by hash (mood);
  create table moods_0 partition of moods for values with (modulus 2, remainder 0);
  create table moods_1 partition of moods for values with (modulus 2, remainder 1);
  insert into moods select unnest(enum_range(null::mood));
  create table secrets as select 'hidden' as text;
  alter table secrets enable row level security, force row level security;
  revoke all on secrets from shop;
  create table large as select i as id, repeat('x', 1000) as filler from generate_series(1, 40000) i;
  create materialized view stale as select count(*) from twins;
  create materialized view unfilled as select 1 with no data;
  insert into twins values (2);
  create sequence invoices;
  select setval('invoices', 1000);
  create sequence countdown increment -1;
  select lo_from_bytea(7001, 'first'), lo_from_bytea(7002, 'second'), lo_create(7003), lo_create(7004);
  select lo_put(7004, 3000000, 'after a hole');
  reset role`;

/** No session of the comparison may take them over. */
export const oddSettings = [
  ...["timezone = 'Asia/Kathmandu'", "datestyle = 'German'", 'intervalstyle = sql_standard', 'extra_float_digits = -5'],
  ...['bytea_output = escape', "statement_timeout = '1ms'", "idle_in_transaction_session_timeout = '1ms'"],
  ...['default_transaction_read_only = on', 'default_transaction_isolation = serializable', 'row_security = off'],
  ...['quote_all_identifiers = on', 'client_encoding = latin2', 'xmloption = document', 'enable_seqscan = off'],
];

/** What is changed in the copy, the statements for that, and the one difference that the comparison then names. */
export const plantedDifferences: readonly (readonly [string, string, string])[] = [
  [
    'a missing row',
    'delete from large where id = 20000',
    'public.large: the copy has 39999, and the old database has 40000',
  ],
  ['the first row', `update large set filler = 'y' where id = 1`, 'public.large: both sides have 40000, but'],
  ['the last row', `update large set id = 0 where id = 40000`, 'public.large: both sides have 40000, but'],
  ['two equal rows', 'update twins set value = 3 where value = 1', 'public.twins: both sides have 3, but'],
  ['an empty text for null', `update kinds set "Ünï ""quoted"" %s" = ''`, 'public.kinds: both sides have 2, but'],
  ['the last digit of a float', 'update kinds set amount = 0.3 where id = 1', 'public.kinds: both'],
  ['a microsecond', `update kinds set at = at + '1 us'`, 'public.kinds: both'],
  [
    'a generated value',
    'alter table kinds alter size drop expression; update kinds set size = 0',
    'public.kinds: both',
  ],
  ['a letter in the next column', `update carts set one = 'ab', other = 'c'`, 'public.carts: both'],
  ['swapped columns', 'update child set b = c, c = b', 'public.child: both'],
  ['one of 250 columns', 'update wide set c99 = 0', 'public.wide: both'],
  ['a row of a partition', `delete from moods where mood = 'c'`, 'public.moods: the copy has 7'],
  ['a row behind row security', `update secrets set text = ''`, 'public.secrets: both'],
  ["a superuser's row", 'update closed.of_superuser set id = 2', 'closed.of_superuser: both'],
  ['a row without columns', 'delete from "no ""columns"" $$ %s"', '$$ %s": the copy has 0'],
  ['a missing table', 'drop table carts', 'table public.carts is missing in the copy'],
  ['an added table', 'create table "new\nline" ()', String.raw`table public."new\nline" is only in the copy`],
  ['a missing column', 'alter table kinds drop "__proto__"', 'column __proto__ of public.kinds is missing in the copy'],
  ['an added column', 'alter table carts add more int', 'column more of public.carts is only in the copy'],
  ['another type', 'alter table large alter id type bigint', 'is of type bigint in the copy, and of type integer in'],
  [
    'a detached partition',
    'alter table moods detach partition moods_0',
    'public.moods_0 is not a partition of the same',
  ],
  ['an empty materialized view', 'refresh materialized view stale with no data', 'public.stale has not been refreshed'],
  ['a sequence that is behind', `select setval('invoices', 999)`, 'invoices is at 999 in the copy, and at 1000 in'],
  ['is_called', `select setval('invoices', 1000, false)`, 'invoices is before 1000 in the copy, and at 1000 in'],
  ['an identity', 'alter table kinds alter id restart', 'sequence public.kinds_id_seq is before 1 in the copy'],
  [
    'a missing empty large object',
    'select lo_unlink(7003)',
    'the large objects: the copy has 3, and the old database has 4',
  ],
  ["a large object's OID", 'select lo_unlink(7003), lo_create(7005)', 'the large objects: both sides have 4, but'],
  ['a byte of a large object', `select lo_put(7004, 2000000, 'x')`, 'the large objects: both sides have 4, but'],
];
