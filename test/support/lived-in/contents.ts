/** The SQL that makes the lived-in database. check.ts knows what must be in it. */
import { pinned, type Part, type RunSql } from './declaration.js';

/** Each account has a multixact of its own. */
export const accounts: Readonly<Record<Part, number>> = { basic: 200, whole: 20_000 };

/** What belongs to the database and not into it, so that no dump has it. */
const propertiesSql = `
  alter database shop set search_path = public, util;
  grant connect on database shop to clerk`;

/** None of the functions names a schema. slug() is inlined when its column is defined, the others run only for rows. */
const ofOwner = `
  create schema util;
  grant usage on schema util to public;
  create extension unaccent schema util;
  create function util.slug(text) returns text immutable language sql as $$ select lower(unaccent($1)) $$;
  create function util.fold(text) returns text immutable language plpgsql as $$ begin return upper(unaccent($1)); end $$;
  create function util.is_code(text) returns bool immutable language plpgsql as $$ begin return fold($1) = $1; end $$;
  create domain code as text check (is_code(value));

  create table products (
    id int generated always as identity primary key, code code not null, name citext not null unique,
    slug text generated always as (slug(name)) stored);
  insert into products (code, name) values ('A', 'Crème'), ('B', 'Café'), ('C', 'Tea');
  create view labels as select id, fold(name) as label from products;

  create table sales (id serial, product int not null references products, day date not null) partition by range (day);
  create table sales_2025 partition of sales for values from ('2025-01-01') to ('2026-01-01');
  create table sales_later partition of sales default;
  insert into sales (product, day) select 1 + n % 3, date '2025-01-01' + n from generate_series(0, 499) n;

  create table notes (author name not null default current_user, note text not null);
  insert into notes values ('shop', 'of shop'), ('web', 'of web'), ('clerk', 'of clerk');
  alter table notes enable row level security, force row level security;
  create policy own on notes using (author = current_user);

  create table ledger (amount int not null);
  insert into ledger values (5), (7);
  create table salaries (name text primary key, amount int not null);
  insert into salaries values ('Ada', 100);
  grant select, insert on ledger, notes to clerk;
  grant select (name) on salaries to clerk;

  create table pictures (content oid primary key);
  insert into pictures values (lo_from_bytea(7001, 'of shop')), (7002);
  grant select on large object 7001 to clerk;

  create table accounts (id int primary key, balance int not null default 0);

  -- PostgreSQL 17 computes a materialized view without a search_path, so this one is older than its function's body
  alter function fold set search_path = public, util;
  create materialized view bestsellers as select fold(name) as label, count(*) from sales join products p on p.id = product group by 1;
  alter function fold reset search_path`;

/** A deploy would give readWrite its rights on the superuser's table. */
const ofOthers = `
  set role web;
  select lo_from_bytea(7002, 'of web');
  reset role;
  create table legacy (id int primary key, name text, slug text generated always as (slug(name)) stored);
  insert into legacy values (1, 'Über');
  grant select on legacy to clerk;
  do $$ begin
    if to_regrole('pgraft_write_shop') is not null then grant insert, update, delete on legacy to pgraft_write_shop; end if;
  end $$`;

const ofPackages = `
  create extension if not exists pg_cron;
  create extension if not exists vector;
  grant usage on schema cron to shop;
  set role shop;
  create table tastes (id int primary key, taste vector(2) not null);
  insert into tastes select n, array[n, n % 7] from generate_series(1, 50) n;
  create index tastes_near on tastes using hnsw (taste vector_l2_ops);
  -- as an index from PostgreSQL 15: it serves, but ANALYZE and REINDEX fail
  alter function fold set search_path = public, util;
  create unique index products_folded on products (fold(name));
  alter function fold reset search_path;
  create table ticks (at timestamptz not null default now(), role name not null default current_user, word text);
  select cron.schedule('tick', '1 seconds', $$ insert into ticks (word) values (slug('Tíck')) $$);
  reset role`;

/** A row that one transaction has locked and another has updated is visible only with its multixact. */
const historySql = (count: number) => `
  insert into accounts (id) select generate_series(1, ${count});
  do $$ begin
    perform from accounts for key share;
    for account in 1..${count} loop
      begin
        update accounts set balance = account where id = account;
      exception when division_by_zero then null; -- the handler makes it a subtransaction
      end;
    end loop;
  end $$`;

/** Fills `shop`, which has its declared owner and roles. It also works on a plain PostgreSQL. */
export async function fillLivedIn(run: RunSql, part: Part): Promise<void> {
  const statements = [
    propertiesSql,
    'set search_path = public, util',
    `create extension if not exists ${pinned.name} version '${pinned.version}'`,
    ...['set role shop', ofOwner, historySql(accounts[part]), ofOthers],
    ...(part === 'whole' ? [ofPackages] : []),
  ];
  await run(`begin; ${statements.join(';\n')}; commit`);
}
