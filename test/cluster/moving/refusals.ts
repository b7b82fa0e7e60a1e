/** What an import refuses before it changes anything, and the forms that ask or only try. */
import { describe, expect, onTestFinished } from 'vitest';
import { wide } from '../../support/eventually.js';
import { openTerminal } from '../../support/terminal.js';
import { small } from './databases.js';
import type { Site } from './site.js';

export function refusals(site: Site): void {
  describe('before it changes anything', () => {
    site.it('it prints the edit that the declaration needs, and moves after that edit', 15, 'edited', async (move) => {
      await move.asOldOwner(small);
      await move.inOld('create role forgotten; grant select on orders to forgotten');
      const expectUnchanged = await move.remember();
      const refusal = await move.failingImport();
      expect(refusal).toMatch(/roles"?: {[^]*forgotten"?: {/);
      await expectUnchanged();

      await site.deploy({ forgotten: { login: false } });
      await move.import();
      await move.expectMoved();
      expect(await move.inNew("select has_table_privilege('forgotten', 'orders', 'select')")).toBe('t');
    });

    site.it('it refuses bad input', 17, 'refused', async (move) => {
      const { old, url } = move;
      await move.asOldOwner(`${small} create table shapes (shape json);
        create function twice(int) returns int immutable language plpgsql as 'begin return 2 * $1; end';
        create index by_owners_code on visits (twice(hits))`);
      await old.sql('postgres', "create database sorted template template0 locale 'C'");
      const expectUnchanged = await move.remember();
      const refuses = async (args: string[], reason: RegExp, env = {}) => {
        const { status, output } = await move.command(args, { env });
        expect.soft(status, output).not.toBe(0);
        expect.soft(output).toMatch(reason);
      };
      await refuses([url.replace('@', `:${old.secret}@`), '--yes'], /PGPASSWORD/);
      await refuses([url, '--yes'], /password/, { PGPASSWORD: 'wrong' });
      await refuses([old.url('refused', 'shop'), '--yes'], /superuser/, { PGPASSWORD: 'former' });
      await refuses([url, '--yes', '--database', 'unknown'], /unknown/);
      await refuses([old.url('sorted'), '--yes', '--database', 'refused'], /"locale": ?"C"/);
      await refuses([url], /--yes/);
      await refuses([url, '--yes', '--cut-over'], /--subscribe/);
      await refuses([url, '--yes', '--subscribe'], /shapes[^]*as the superuser.*by_owners_code/);
      await expectUnchanged();

      await move.inNew('create table precious as select 1');
      await refuses([url, '--yes'], /empty/);
      expect([await move.inNew('table precious'), await move.asOldOwner('select 1')]).toEqual(['1', '1']);
    });

    site.it('it asks for the password and for the outage at a terminal', 17, 'asked', async (move) => {
      await move.asOldOwner(small);
      const place = { cwd: site.project.directory, columns: 200, rows: 50, env: { PGPASSWORD: undefined } };
      const answer = async (text: string) => {
        const terminal = openTerminal(`node scripts/run.mjs import ${move.url}`, place);
        onTestFinished(() => {
          terminal.close();
        });
        await terminal.until('the prompt', (shown) => /password/i.test(shown), wide);
        terminal.type(`${move.old.password}\r`);
        await terminal.until('the question', (shown) => shown.includes('[y/N]'), 3 * wide);
        expect(await move.asOldOwner('select 1')).toBe('1');
        terminal.type(`${text}\r`);
        const status = await terminal.end(5 * wide);
        expect(terminal.output()).not.toContain(move.old.secret);
        return { status, output: terminal.output() };
      };
      const expectUnchanged = await move.remember();
      expect((await answer('no')).status).not.toBe(0);
      await expectUnchanged();
      expect(await answer('yes')).toMatchObject({ status: 0 });
      await move.expectMoved();
    });

    site.it('a trial locks no client out, and says that it is no move', 15, 'tried', async (move) => {
      await move.asOldOwner(small);
      const before = await move.old.definitions('tried');
      const { status, output } = await move.held(['--trial'], async () => {
        expect(await move.old.definitions('tried')).toBe(before);
        await move.asOldOwner("insert into visits values ('during the trial', 1)");
      });
      expect(status, output).toBe(0);
      expect(output).toMatch(/no move|not a move/);
      expect(output).toContain('outage');
      expect(await move.old.definitions('tried')).toBe(before);
      expect(await move.inNewAs('shop', 'select count(*)::text from visits', 'tried_trial')).toBe('2');
      expect(await move.inNewAs('analyst', 'select 1', 'tried_trial')).toContain('permission denied for database');

      await move.import('--trial');
      await move.expectEqual('tried_trial');
      expect(await move.inNew("select to_regclass('orders')")).toBe('');
    });
  });
}
