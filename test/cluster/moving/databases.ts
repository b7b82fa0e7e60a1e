/** The databases that the tests move, as scripts for their owner. */

/**
 * Lets a test hold or fail the copy at a row. Its two switches are roles, because a role is seen from every database of
 * the cluster, and does not exist on the old server.
 */
const gate = `
  create function gate() returns bool language plpgsql set search_path = pg_catalog as $$
  begin
    while exists (select from pg_roles where rolname = 'gate_held') loop perform pg_sleep(0.1); end loop;
    if exists (select from pg_roles where rolname = 'gate_broken') then raise 'the gate is broken'; end if;
    return true;
  end $$;
  create table gated (id int primary key check (gate()));
  insert into gated values (1);`;

/** `visits` has no key. */
export const small = `${gate}
  create table orders (id serial primary key, note text);
  insert into orders (note) select 'order ' || n from generate_series(1, 100) n;
  create table visits (page text, hits int);
  insert into visits values ('home', 0), ('cart', 0);`;

/** Everything that a subscription does not carry by itself, or that a careless copy gets wrong. */
export const varied = `${small}
  create extension pg_trgm;
  create schema "Säles dept";
  create extension hstore schema "Säles dept";
  create table "Säles dept"."Order's" (
    id bigint generated always as identity primary key, gone int, note text, tags "Säles dept".hstore default 'a=>1',
    size int generated always as (length(note)) stored, weight float8 default random(), at timestamptz default now());
  alter table "Säles dept"."Order's" drop gone;
  create index on "Säles dept"."Order's" using gin (note gin_trgm_ops);
  insert into "Säles dept"."Order's" (note) select repeat(md5(n::text), n % 100) || e'\\n\\t\\\\' from generate_series(1, 2000) n;
  create table events (id serial, kind int, "order" int references orders, primary key (id, kind)) partition by list (kind);
  create table first_events partition of events for values in (1);
  create table other_events partition of events default;
  insert into events (kind, "order") select n % 3, 1 + n % 100 from generate_series(1, 3000) n;
  create table documents (content oid primary key);
  insert into documents values (lo_from_bytea(0, repeat('large', 10000)::bytea));
  create unlogged table carts as select 1 as id;
  create materialized view totals as select count(*) from orders;
  create sequence invoices;
  alter sequence invoices restart 1000;
  grant insert on visits to analyst;`;

/** A script for pgbench that writes to `varied`. */
export const workload = `
  insert into "Säles dept"."Order's" (note) values (random()::text);
  update visits set hits = hits + 1 where page = 'home';
  insert into events (kind) values (1);
  update events set kind = 2 where id = currval('events_id_seq') and id % 2 = 0;
  delete from events where id = currval('events_id_seq') - 3000;
  insert into documents values (lo_from_bytea(0, random()::text::bytea));
  update carts set id = id + 1;`;

/**
 * An owner's function in every place where a copy or a comparison could call it. It logs the rights that it has, or could
 * have by leaving the role that the session has set.
 */
export const watched = (marker: string) => `
  create function watch(value int) returns int immutable language plpgsql set search_path = pg_catalog as $$
  declare strongest name := current_user;
  begin
    begin
      perform set_config('role', 'none', true);
      if (select rolsuper from pg_roles where rolname = current_user) then strongest := current_user; end if;
      raise sqlstate 'UNDO0';
    exception when sqlstate 'UNDO0' or insufficient_privilege then null;
    end;
    raise log '${marker} ran as %', case when (select rolsuper from pg_roles where rolname = strongest) then 'a superuser' else 'another role' end;
    return value;
  end $$;
  create domain positive as int check (watch(value) > 0);
  create table guarded (
    id positive primary key check (watch(id) > 0), twice int generated always as (watch(id) * watch(2)) stored);
  create index on guarded ((id + watch(1)));
  create index on guarded (id) where id > watch(0);
  insert into guarded values (1), (2);
  create materialized view summary as select sum(watch(id)) from guarded;
  create function on_change() returns trigger language plpgsql as 'begin perform public.watch(1); return null; end';
  create trigger always after insert or truncate on guarded execute function on_change();
  alter table guarded enable always trigger always;`;
