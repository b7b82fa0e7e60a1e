/** What the owner and the writers of a database can do with declared extensions from Debian's packages. */
import { beforeAll, expect, it } from 'vitest';
import { useCatalogServer } from '../../support/catalog-server.js';
import { eventually } from '../../support/eventually.js';
import { ensureImageWithPackages } from '../../support/extended-database.js';
import { blockIn } from '../../support/page-blocks.js';

const { postgresSettings } = JSON.parse(blockIn('guide/change-streams.md', 'wal2json and other plugins', 'json')) as {
  postgresSettings: Record<string, string>;
};
const { query, deploy, ask } = useCatalogServer('catalog-packages', {
  image: ensureImageWithPackages,
  settings: ['shared_preload_libraries=timescaledb,pg_cron', 'cron.database_name=shop', 'wal_level=logical'],
});

const denied = expect.stringMatching(/permission denied|must be owner/) as string;
const partman = { name: 'pg_partman', schema: 'partman' };
const topology = { name: 'postgis_topology', schema: 'topology' };
const declaring = (extensions: readonly unknown[], database = 'shop') => ({
  roles: { shop: {}, web: { readWrite: ['shop'] } },
  databases: { shop: { owner: 'shop' }, [database]: { owner: 'shop', extensions } },
});
const all = declaring([
  ...[partman, topology, 'timescaledb', 'pg_cron'],
  ...['postgis_tiger_geocoder', 'address_standardizer_data_us'],
]);

beforeAll(async () => {
  await deploy(all);
});

it('lets the owner partition a table with pg_partman, and a writer fill it', async () => {
  const partition = `create table events (at timestamptz not null) partition by range (at);
    select partman.create_parent('public.events', 'at', '1 day')`;
  expect(await ask('shop', 'shop', partition)).toBe('true');
  expect(await ask('web', 'shop', 'insert into events values (now()) returning 1')).toBe('1');
  const maintain = 'update partman.part_config set premake = 6; select partman.run_maintenance()';
  expect(await ask('shop', 'shop', maintain)).toBe('');
});

it('lets the owner use PostGIS, also where it is only required', async () => {
  for (const [text, outcome] of [
    ["select topology.CreateTopology('roads', 4326)", '1'],
    ["select setval('topology.topology_id_seq', 5)", '5'],
    ['insert into public.spatial_ref_sys (srid) values (990001) returning srid', '990001'],
    ['select count(*) > 0 from tiger.state_lookup', 'true'],
    ['delete from public.us_gaz where false; select 1', '1'],
  ] as const)
    expect(await ask('shop', 'shop', text), text).toBe(outcome);
});

it('lets the owner schedule a job and make a hypertable, and a writer fill that', async () => {
  expect(await ask('shop', 'shop', "select cron.schedule('0 3 1 1 *', 'select 1')")).toBe('1');
  const hypertable = "create table m (at timestamptz not null); select created from create_hypertable('m', 'at')";
  expect(await ask('shop', 'shop', hypertable)).toBe('true');
  expect(await ask('web', 'shop', 'insert into m values (now()); delete from m returning 1')).toBe('1');
});

it('keeps a writer off the partitions that pg_partman makes for a table with row security', async () => {
  const partition = `create table secrets (at timestamptz not null) partition by range (at);
    alter table secrets enable row level security; select partman.create_parent('public.secrets', 'at', '1 day');
    update partman.part_config set premake = 8, inherit_privileges = true, infinite_time_partitions = true
     where parent_table = 'public.secrets';
    select partman.run_maintenance('public.secrets')`;
  expect(await ask('shop', 'shop', partition)).toBe('');
  const usable = `select count(*) > 10 and not bool_or(has_table_privilege(inhrelid, 'select, insert, update, delete'))
                    from pg_inherits where inhparent = 'secrets'::regclass`;
  expect(await ask('web', 'shop', usable)).toBe('true');
});

it('keeps a writer off the chunks of a hypertable with row security, which it goes on using', async () => {
  const hypertable = `create table readings (at timestamptz primary key, tenant text);
    select create_hypertable('readings', 'at'); insert into readings values ('2026-01-01', 'other');
    alter table readings enable row level security; create policy own on readings using (tenant = current_user);
    create table bare (at timestamptz not null); select create_hypertable('bare', 'at');
    alter table bare enable row level security; select 1`;
  expect(await ask('shop', 'shop', hypertable)).toBe('1');
  const write =
    "insert into readings values ('2026-01-02', 'web'), ('2027-01-01', 'web'); select count(*) from readings";
  expect(await ask('web', 'shop', write)).toBe('2');
  const usable = (table: string) =>
    `select count(*) from show_chunks('${table}') chunk where has_table_privilege(chunk, 'select, delete')`;
  expect(await ask('web', 'shop', usable('readings'))).toBe('0');
  // TimescaleDB makes a chunk without any DDL unless its hypertable has a key
  await ask('shop', 'shop', 'insert into bare values (now())');
  await query('revoke all on public.readings from pgraft_read_shop', { database: 'shop' });
  await deploy(all);
  expect(await ask('web', 'shop', `select (${usable('bare')}) + (${usable('readings')})`)).toBe('0');
});

it('gives no right by which their code would run as the superuser', async () => {
  const trigger = 'for each row execute function suppress_redundant_updates_trigger()';
  for (const [role, text] of [
    ['shop', 'delete from _timescaledb_config.bgw_job where false'],
    ['shop', "update cron.job set username = 'postgres'"],
    ['shop', `create trigger t before update on public.spatial_ref_sys ${trigger}`],
    ['shop', 'create table topology.t ()'],
    ['web', 'delete from _timescaledb_config.bgw_job where false'],
    ['web', 'delete from partman.part_config'],
  ] as const)
    expect(await ask(role, 'shop', text), `${role}: ${text}`).toEqual(denied);
});

it("decodes by wal2json with the guide's setting", async () => {
  const create = "select 1 from pg_create_logical_replication_slot('as_json', 'wal2json')";
  await expect(query(create)).rejects.toThrow('may not be used as an output plugin');
  for (const [name, value] of Object.entries(postgresSettings)) await query(`alter system set ${name} = ${value}`);
  await query('select pg_reload_conf()');
  await eventually('the slot', async () => query(create), Boolean, 10_000);
  await query('create table public.decoded as select 7 as n');
  const rows = await query<{ data: string }>("select data from pg_logical_slot_get_changes('as_json', null, null)");
  expect(rows.map(({ data }) => data).join()).toMatch(/"table":"decoded".*"columnvalues":\[7\]/);
});

it('has nothing to change after all that', async () => {
  expect(await deploy(all)).toEqual([]);
});

it('gives the rights on an extension that was there before', async () => {
  await query('create database old owner shop');
  await query('create extension pg_partman schema public', { database: 'old' });
  await expect(deploy(declaring([partman], 'old'))).rejects.toThrow('where it cannot move');
  expect(await deploy(declaring(['pg_partman'], 'old'))).toContain('lets the owner of old use extension pg_partman');
  expect(await ask('shop', 'old', 'delete from part_config; select 1')).toBe('1');
});

it('refuses another schema than the prescribed one', async () => {
  await expect(deploy(declaring([{ ...topology, schema: 'gis' }], 'never'))).rejects.toThrow('can only be in topology');
});
