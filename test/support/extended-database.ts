/** A database with the extensions and kinds of tables that a plain dump and load gets wrong. */
import { ensureImageFor } from './image.js';

export const packages = ['cron', 'partman', 'postgis-3', 'timescaledb', 'wal2json'].map(
  (name) => `postgresql-17-${name}`,
);

export function ensureImageWithPackages(): string {
  return ensureImageFor({ packages });
}

/** For the superuser, in an empty database of the role shop. */
export const extendedDatabase = `
  create extension timescaledb;
  create extension postgis;
  create extension postgis_topology;
  create schema partman;
  create extension pg_partman schema partman;
  create schema extensions;
  create extension pg_trgm schema extensions;
  grant usage on schema extensions, topology to shop;
  grant all on schema partman to shop;
  grant all on all tables in schema partman, topology to shop;
  grant all on all sequences in schema topology to shop;
  grant references on spatial_ref_sys to shop;
  insert into spatial_ref_sys (srid) values (990001);
  set role shop;
  create table events (id serial, at timestamptz not null, note text) partition by range (at);
  create index on events using gin (note extensions.gin_trgm_ops);
  select partman.create_parent('public.events', 'at', '1 day');
  insert into events (at, note) select now() - i * interval '1 hour', 'event ' || i from generate_series(1, 80) i;
  create table metrics (id serial, at timestamptz not null, value float, primary key (id, at));
  select create_hypertable('metrics', 'at');
  insert into metrics (at, value) select now() - i * interval '2 minutes', i from generate_series(1, 16001) i;
  create table places (name text primary key, srid int references public.spatial_ref_sys, place geometry);
  insert into places values ('home', 990001, 'point(1 2)');
  select topology.CreateTopology('roads', 4326);
  select topology.TopoGeo_AddLineString('roads', 'srid=4326;linestring(0 0, 1 1)');
  reset role`;

/** Its tables with their rows, as their users see them. */
export const extendedContents = [
  ...['events', 'metrics', 'places', 'roads.edge_data', 'partman.part_config', 'topology.topology'],
  '(select * from spatial_ref_sys where srid = 990001)',
  '(select hypertable_name, num_chunks from timescaledb_information.hypertables)',
]
  .map((table, index) => `select ${index}, count(*), sum(hashtextextended(t::text, 0)) from ${table} t`)
  .join(' union all ')
  .concat(' order by 1');

/** For the superuser. Code of shop's that a load runs. It logs who runs it, and fails in any later session of a superuser. */
export const watchfulCode = `
  set watch.off = yes;
  set role shop;
  create function watch(value int) returns int immutable language plpgsql as $$
  begin
    if current_setting('watch.off', true) = 'yes' then return value; end if;
    if exists (select from pg_catalog.pg_roles where rolsuper and rolname in (session_user, current_user)) then
      raise exception 'ran in a session of the superuser';
    end if;
    raise log 'watch ran as %', session_user;
    return value;
  end $$;
  create domain watched as int check (public.watch(value) > 0);
  create table guarded (id watched check (watch(id) > 0), twice int generated always as (watch(id) * watch(2)) stored);
  create index on guarded ((id + watch(1)));
  insert into guarded values (1), (2);
  create materialized view summary as select sum(watch(id)) from guarded;
  create function on_ddl() returns event_trigger language plpgsql as 'begin perform public.watch(1); end';
  reset role;
  create event trigger on_ddl on ddl_command_end execute function on_ddl()`;
