/** The comparison of an import, for the tables that extensions bring. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureImageWithPackages, extendedDatabase } from '../../support/extended-database.js';
import { compare } from './compared-database.js';
import { PlainServer } from './plain-server.js';

let server: PlainServer;

beforeAll(async () => {
  // a scheduler's session would keep the copy from being a template
  const settings = [
    'shared_preload_libraries=timescaledb,pg_cron',
    'cron.database_name=shop',
    'timescaledb.max_background_workers=0',
  ];
  server = await PlainServer.start({ image: ensureImageWithPackages(), settings });
  await server.sql('postgres', 'create role shop; create database shop owner shop; create database copy owner shop');
  await server.sql('shop', extendedDatabase);
  await server.sql('copy', 'create extension timescaledb; select timescaledb_pre_restore()');
  await server.copy('shop', server, 'copy');
  await server.sql('shop', `create extension pg_cron; select cron.schedule('0 0 1 1 *', 'select 1')`);
});

afterAll(async () => {
  await server.remove();
});

async function compareAfter(change: string) {
  await server.sql('postgres', 'drop database if exists changed with (force); create database changed template copy');
  await server.sql('postgres', 'alter database changed set timescaledb.restoring = on');
  await server.sql('changed', change);
  return compare(server.session('shop'), server.session('changed'));
}

it("accepts a copy that lacks pg_cron, has other built-in rows, and has TimescaleDB's jobs turned off", async () => {
  const changes = `
    delete from spatial_ref_sys where srid = 2000;
    select format('update %s set scheduled = false', oid::regclass) from pg_class where relname = 'bgw_job' and relkind = 'r' \\gexec
    create extension address_standardizer_data_us`;
  expect((await compareAfter(changes)).rows).toBeGreaterThan(16_081);
});

it.each([
  [`update spatial_ref_sys set srtext = 'x' where srid = 990001`, 'public.spatial_ref_sys: both sides have 1, but'],
  ['update partman.part_config set premake = 9', 'partman.part_config: both sides have 1, but'],
  ['update _timescaledb_internal._hyper_1_1_chunk set value = 0', '_timescaledb_internal._hyper_1_1_chunk: both'],
  ['delete from _timescaledb_catalog.chunk_constraint', '_timescaledb_catalog.chunk_constraint: the copy has 0'],
  [`select setval('topology.topology_id_seq', 9)`, 'sequence topology.topology_id_seq is at 9 in the copy'],
])('finds the difference after: %s', async (change, difference) => {
  await expect(compareAfter(change)).rejects.toThrow(difference);
});
