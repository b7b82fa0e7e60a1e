/** Whole databases, by dump and by subscription, from each version of PostgreSQL. */
import { describe, expect } from 'vitest';
import { applications, type Application } from './applications.js';
import { varied } from './databases.js';
import type { Move } from './move.js';
import type { Site } from './site.js';

const versions = [15, 17] as const;

export function bothWays(site: Site): void {
  for (const version of versions) {
    describe(`from PostgreSQL ${version}`, () => {
      variedDatabase(site, version);
      for (const application of applications) realApplication(site, version, application);
    });
  }
}

function variedDatabase(site: Site, version: 15 | 17): void {
  const fill = async (move: Move) => {
    expect(await move.inOld('show server_version')).toMatch(new RegExp(`^${version}\\.`));
    await move.asOldOwner(`${varied} alter database ${move.database} set datestyle = 'German'`);
    return move.serve();
  };

  site.it('a varied database moves by dump', version, `varied_dumped${version}`, async (move) => {
    const application = await fill(move);
    await move.import('--jobs', '2');
    expect((await application.ended).output).toContain('terminating connection');
    await expectServing(move);
  });

  const killed = version === 15 ? 'during the first copy' : 'while it follows';
  const title = `a varied database moves by subscription, under writes, with the primary killed ${killed}`;
  site.it(title, version, `varied_followed${version}`, async (move) => {
    const application = await fill(move);
    if (version === 15) {
      const { status, output } = await move.held(['--subscribe'], async () => site.killPrimary());
      expect(status, output).toBe(0);
    } else {
      await move.import('--subscribe');
      await site.killPrimary();
    }
    await move.moreWrites();
    expect(await move.inNew("select to_regclass('orders')")).toBe('');
    await move.import('--cut-over');
    // pgbench ends at its first error, so no update of the table without a key was refused
    expect((await application.ended).output).toContain('terminating connection');
    await expectServing(move);
  });
}

async function expectServing(move: Move): Promise<void> {
  const moved = await move.expectMoved();
  for (const part of ['large object', 'public.carts|shop|1|', 'public.totals|shop|1|', 'public.invoices|shop|1000|f'])
    expect(moved).toContain(part);
  expect(await move.inNew("select count(*) from pg_stats where tablename = 'orders'")).toBe('2');
  expect(
    await move.inNewAs('shop', "insert into orders default values returning id || current_setting('datestyle')"),
  ).toBe('101German, DMY');
  const report = "with visit as (insert into visits values ('report', 1)) select count(*)::text from orders";
  expect(await move.inNewAs('analyst', report)).toBe('101');
}

function realApplication(site: Site, version: 15 | 17, { name, migrate, add }: Application): void {
  let migrated: Promise<string> | undefined;
  /** The migrations take long, so both cases get a copy of their result. */
  const fill = async (move: Move) => {
    const template = `${name}_migrated`;
    migrated ??= (async () => {
      await move.old.sql('postgres', `create database ${template} owner shop`);
      const url = move.oldLogin.replace(move.database, template);
      await migrate(url);
      return add(url, 'alice');
    })();
    await migrated;
    const { database } = move;
    await move.old.sql(
      'postgres',
      `drop database ${database}; create database ${database} owner shop template ${template}`,
    );
  };

  site.it(`${name} moves by dump`, version, `${name}_dumped${version}`, async (move) => {
    await fill(move);
    await move.import();
    await move.expectMoved();
    expect(await add(await move.newLogin(), 'carol')).toMatch(/alice[^]*carol/);
  });

  site.it(`${name} moves by subscription`, version, `${name}_followed${version}`, async (move) => {
    await fill(move);
    await Promise.all([move.import('--subscribe'), add(move.oldLogin, 'bob')]);
    await add(move.oldLogin, 'brian');
    await move.import('--cut-over');
    await move.expectMoved();
    expect(await add(await move.newLogin(), 'carol')).toMatch(/alice[^]*bob[^]*brian[^]*carol/);
  });
}
