/** Extensions with tables and jobs of their own. */
import { describe, expect } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { extendedContents, extendedDatabase } from '../../support/extended-database.js';
import { small } from './databases.js';
import type { Site } from './site.js';

const job = `
  create extension pg_cron;
  grant usage on schema cron to shop;
  set role shop;
  create table ticks (id serial primary key, at timestamptz not null default now());
  select cron.schedule('tick', '1 seconds', 'insert into public.ticks default values')`;

export function extensions(site: Site): void {
  describe('with extensions', () => {
    site.it('PostGIS and its topology move by subscription', 'extended', 'maps', async (move) => {
      await move.inOld(`create extension postgis_topology cascade; insert into spatial_ref_sys (srid) values (990001);
        grant usage on schema topology to shop; grant all on all tables in schema topology to shop;
        grant all on all sequences in schema topology to shop; set role shop; select topology.CreateTopology('roads', 4326)`);
      await move.asOldOwner(small);
      await move.inOld("create function absolute(int) returns int language internal strict as 'int4abs'");
      expect(await move.failingImport('--subscribe')).toContain('--as-superuser');
      await move.import('--subscribe', '--as-superuser');
      await move.inOld(`insert into spatial_ref_sys (srid) values (990002);
        select topology.TopoGeo_AddLineString('roads', 'srid=4326;linestring(0 0, 1 1)')`);
      await move.import('--cut-over', '--as-superuser');
      expect(await move.expectMoved()).toContain('roads.edge_data|shop|1|');
    });

    const title = 'TimescaleDB, PostGIS and pg_partman move by dump, and no job of pg_cron runs during the move';
    site.it(title, 'extended', 'shop', async (move) => {
      await move.inOld(`${extendedDatabase}; ${job}`);
      await move.asOldOwner(small);
      const ticks = 'select count(*) from ticks';
      await eventually('the job', async () => Number(await move.inOld(ticks)), Boolean, wide);
      const expectUnchanged = await move.remember();
      expect(await move.failingImport()).toContain('cron.launch_active_jobs');
      await expectUnchanged();

      await move.inOld('alter system set cron.launch_active_jobs = off; select pg_reload_conf()');
      let released = '';
      const { status, output } = await move.held([], async () => {
        released = await move.inNew('select now()');
      });
      expect(status, output).toBe(0);
      const moved = await move.inOld(ticks);
      await site.until(`(${ticks}) > ${moved}`, 'shop');
      const early = `${ticks} where at < '${released}'; select count(*) from cron.job_run_details where status = 'failed' and start_time > '${released}'`;
      expect(await move.inNew(early)).toBe(`${moved}\n0`);
      await move.inNew('update cron.job set active = false');
      const contents = await move.inOld(extendedContents);
      expect(contents).toMatch(/^0\|80\|.*\n1\|16001\|/);
      expect(await move.inNew(extendedContents)).toBe(contents);
      await move.expectLockedOut();
      expect(await move.inNewAs('web', 'insert into events (at) values (now()) returning id::text')).toBe('81');

      const declared = ['postgis', 'postgis_topology', 'pg_cron', { name: 'pg_partman', schema: 'partman' }];
      await site.deploy({}, { shop: { extensions: declared } });
      expect(await move.inNewAs('shop', 'insert into metrics (at) values (now()) returning id::text')).toBe('16002');
    });
  });
}
