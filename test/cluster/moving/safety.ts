/** What an import promises about the old database, the old server's password and the owners' code. */
import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { docker, dockerLines, run } from '../../support/shell.js';
import { small, watched } from './databases.js';
import type { Move } from './move.js';
import type { Site } from './site.js';

export function safety(site: Site): void {
  describe('the old database', () => {
    site.it('is reopened after a failure, and never after a success', 17, 'reopened', async (move) => {
      await move.asOldOwner(`${small} alter database reopened connection limit 7`);
      await site.sql('postgres', 'create role gate_broken');
      const expectUnchanged = await move.remember();
      expect(await move.failingImport()).toContain('the gate is broken');
      await expectUnchanged();

      await site.sql('postgres', 'drop role gate_broken');
      await move.import();
      expect(await move.import('--abandon')).toContain('The old database stays closed');
      await move.expectMoved();
    });

    site.it('has no record of an import that an ordinary role could have written', 17, 'recorded', async (move) => {
      const role = await move.inOld("select 'pgraft_import_of_' || oid from pg_database where datname = 'recorded'");
      const lists = { undo: ['create table public.undone ()'], reopen: [] };
      const record = { id: '0'.repeat(16), cluster: 'other', into: 'x', way: 'dump', asSuperuser: false, ...lists };
      await move.inOld(`create role ${role}; comment on role ${role} is '${JSON.stringify(record)}'`);
      const { output } = await move.command([move.url, '--yes', '--abandon']);
      await move.inOld(`drop role if exists ${role}`);
      expect(output).toContain('No import was unfinished');
      expect(await move.inOld("select to_regclass('public.undone')")).toBe('');
    });

    site.it('is not copied while a superuser still writes', 15, 'written', async (move) => {
      await move.asOldOwner(small);
      const expectUnchanged = await move.remember();
      await move.session('postgres', "set application_name = night_job; begin; insert into visits values ('late', 1)");
      expect(await move.failingImport()).toContain('night_job');
      await expectUnchanged();
    });

    site.it('is reopened if a superuser has written during the copy', 17, 'overtaken', async (move) => {
      await move.asOldOwner(small);
      const expectUnchanged = await move.remember();
      const { status, output } = await move.held([], async () => {
        await move.expectLockedOut();
        await move.inOld("begin read write; update visits set hits = 1 where page = 'cart'; commit");
      });
      expect(status, output).toBe(1);
      expect(output).toContain('visits');
      await expectUnchanged();
    });
  });

  describe('a subscription', () => {
    site.it('is not cut over while its copy differs, and can be cut over afterwards', 17, 'spoilt', async (move) => {
      await move.asOldOwner(
        `${small} create table lines (id int primary key references orders); insert into lines values (7)`,
      );
      await move.import('--subscribe');
      const staging = await move.staging();
      await site.sql(staging, "update orders set note = 'spoilt' where id = 7");
      expect(await move.failingImport('--cut-over')).toMatch(/orders[^]*copies those tables again/);
      expect(await move.inNew("select to_regclass('orders')")).toBe('');

      await move.asOldOwner('insert into orders default values');
      await move.import('--cut-over');
      await move.expectMoved();
    });

    site.it('copies a table again that a failover has stranded', 15, 'stranded', async (move) => {
      await move.asOldOwner(small);
      await move.import('--subscribe');
      // what a failover leaves between the drop of the table's slot and the commit, which no test can time
      const unfinished = `begin; select pg_replication_origin_create('visits');
        update pg_subscription_rel set srsubstate = 'f', srsublsn = null where srrelid = 'visits'::regclass;
        update pg_replication_origin set roname = format('pg_%s_%s', srsubid, srrelid) from pg_subscription_rel
         where roname = 'visits' and srsubstate = 'f'; commit`;
      const staging = await move.staging();
      await site.sql(staging, unfinished);
      // the log also has the errors of the earlier cases
      const slot = await site.sql(
        staging,
        "select format('pg_%s_sync_%s', srsubid, srrelid) from pg_subscription_rel where srrelid = 'visits'::regclass",
      );
      const isStranded = (log: string) => new RegExp(`replication slot "${slot}_\\d+" does not exist`).test(log);
      await eventually('the error of a stranded table', async () => site.logs(), isStranded, wide);
      await move.asOldOwner("insert into visits values ('while stranded', 1)");
      expect(await move.import('--subscribe')).toContain('Copying public.visits again');
      await move.import('--cut-over');
      await move.expectMoved();
    });
  });

  const ways = [
    { way: 'dump', version: 15, first: [], last: undefined },
    { way: 'subscription', version: 17, first: ['--subscribe'], last: '--cut-over' },
  ] as const;
  for (const { way, version, first, last } of ways) {
    // one import shows both, because each takes a minute
    const title = `an import by ${way} runs no owner's function as a superuser, and shows the password in no process list, state or log`;
    site.it(title, version, `watched_${way}`, async (move) => {
      await move.asOldOwner(small + watched(way));
      const seen = new Set<string>();
      const sampling = setInterval(() => {
        for (const line of commandLines()) seen.add(line);
      }, 25);
      try {
        const { status, output } = await move.held(first, async () => expectNotStored(move));
        expect(status, output).toBe(0);
        if (last !== undefined) {
          await move.asOldOwner('insert into guarded values (3); refresh materialized view summary');
          await move.import(last);
        }
      } finally {
        clearInterval(sampling);
      }
      expect.soft([...seen].filter((line) => /^\S*pg_dump\0/.test(line))).not.toEqual([]);
      expect.soft([...seen].filter((line) => line.includes(move.old.secret))).toEqual([]);
      await expectNotStored(move);
      for (const log of [await site.logs(), await move.old.log()]) {
        const runs = log.match(new RegExp(`LOG: +${way} ran as .*`, 'g'))?.map((line) => line.split(' as ')[1]);
        expect.soft([...new Set(runs)]).toEqual(['another role']);
      }
      // last, because this check reads the table as the superuser
      await move.expectMoved();
    });
  }
}

/** Those of all processes of this machine, which include the processes of its containers. */
function commandLines(): string[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      } catch {
        return []; // the process has ended
      }
    });
}

async function expectNotStored({ site, old }: Move): Promise<void> {
  const { project } = site;
  const image = await docker('inspect', '--format', '{{.Image}}', project.container('primary'));
  const containers = await dockerLines('ps', '--all', '--quiet', '--filter', `ancestor=${image}`);
  const inCatalogs = 'select subconninfo from pg_subscription; select query from pg_stat_activity';
  const texts = {
    containers: (await run('docker', ['inspect', ...containers])).stdout,
    catalogs: await site.sql('postgres', inCatalogs),
    logs: await site.logs(),
    oldLog: await old.log(),
  };
  expect.soft(Object.entries(texts).flatMap(([place, text]) => (text.includes(old.secret) ? place : []))).toEqual([]);
  // grep reads the secret from its input, or the test would put it into the process list itself
  const grep = ['--recursive', '--files-with-matches', '--devices=skip', '--fixed-strings', '--file=-', '.'];
  expect.soft(await project.run('grep', grep, { input: old.secret })).toMatchObject({ status: 1, output: '' });
}
