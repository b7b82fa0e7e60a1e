/** `dump` as a user types it. dump.test.ts has the contents of its file. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect } from 'vitest';
import type { Site } from './site.js';

const tenants = `
  set role shop;
  create table orders (tenant text, total int) partition by list (tenant);
  alter table orders enable row level security;
  create policy of_a on orders using (tenant = 'a');
  create table all_orders partition of orders default;
  insert into orders values ('a', 1), ('b', 2)`;

export function dumps(site: Site): void {
  describe('dump', () => {
    site.it("writes a file that PostgreSQL 15 loads, with a reader's rights", 15, 'varied_out', async (move) => {
      const { project } = site;
      const { old } = move;
      await move.inNew(tenants);
      await old.sql('postgres', 'drop database varied_out');

      const { status, output } = await project.npm('dump', '--database', 'varied_out', '--file', 'out.sql');

      expect(status, output).toBe(0);
      const file = join(project.directory, 'out.sql');
      expect(statSync(file).mode & 0o777).toBe(0o600);
      const [, options = ''] = /^ {2}psql \S+ (.*)$/m.exec(output) ?? [];
      await old.mustRun(['psql', ...options.replaceAll('"', '').split(' ')], 'postgres', 'postgres', {
        cwd: project.directory,
      });
      const asReader = `set role analyst; table orders; select has_table_privilege('all_orders', 'select')`;
      expect(await move.inOld(asReader)).toBe('a|1\nf');
      expect(await move.inOld('select count(*) from orders; select count(*) from pg_event_trigger')).toBe('2\n0');

      const again = await project.npm('dump', '--database', 'varied_out', '--file', 'out.sql');
      expect([again.status, again.output]).toEqual([1, expect.stringContaining('already exists')]);
      const absent = await project.npm('dump', '--database', 'absent', '--file', 'absent.sql');
      expect([absent.status, absent.output]).toEqual([1, expect.stringMatching(/no such database.*varied_out/)]);
      expect(readdirSync(project.directory).filter((name) => name.includes('.sql'))).toEqual(['out.sql']);
    });

    site.it('leaves the extension pgraft out of the database app', 17, 'beside_app', async ({ old }) => {
      const { project } = site;
      const file = join(project.directory, 'app.dump');
      expect(await site.sql('app', `select count(*) from pg_extension where extname = 'pgraft'`)).toBe('1');
      const { status, output } = await project.npm('dump', '--database', 'app', '--file', file);
      expect(status, output).toBe(0);
      expect(await old.mustRun(['psql', '--file', file], 'postgres')).toContain('The database app is loaded.');
    });
  });
}
