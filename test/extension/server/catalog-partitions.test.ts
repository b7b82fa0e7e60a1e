/** `readOnly` and `readWrite` do not get around row security through partitions, against the image's PostgreSQL. */
import { beforeAll, beforeEach, expect, it } from 'vitest';
import { useCatalogServer } from '../../support/catalog-server.js';
import { eventually, wide } from '../../support/eventually.js';
import { holdSession } from '../../support/held-session.js';
import { docker } from '../../support/shell.js';

const { container, endpoint, query, deploy, generatedPassword, ask } = useCatalogServer('catalog-partitions');

const declared = {
  roles: { shop: {}, web: { readWrite: ['shop'] }, analyst: { readOnly: ['shop'] } },
  databases: { shop: { owner: 'shop' } },
};
const inShop = { database: 'shop' };
const denied = expect.stringContaining('permission denied') as string;

const invoices = `
  create table invoice (tenant text, year int) partition by list (year);
  create table invoice_2026 partition of invoice for values in (2026);
  insert into invoice values ('web', 2026), ('other', 2026)`;
const policy = `alter table invoice enable row level security; create policy own on invoice using (tenant = current_user)`;

async function migrate(text: string): Promise<void> {
  expect(await ask('shop', 'shop', `${text}; select 'done'`)).toBe('done');
}

/** The tables on which the reader or the writer has any right. */
async function usable(): Promise<string[]> {
  const rows = await query<{ relname: string }>(
    `select relname from pg_class where relkind in ('r', 'p') and oid >= 16384
        and (has_table_privilege('analyst', oid, 'select') or has_table_privilege('web', oid, 'select, insert, update, delete'))
      order by 1`,
    inShop,
  );
  return rows.map(({ relname }) => relname);
}

async function inServer(script: string): Promise<string> {
  return docker('exec', container, 'bash', '-o', 'pipefail', '-ec', script);
}

beforeAll(async () => {
  await inServer("echo 'local all all trust' >>/tmp/data/pg_hba.conf");
  await query('select pg_reload_conf()');
  // they must not make the trigger's function appear in a dump
  await query('alter default privileges revoke execute on functions from public', { database: 'template1' });
  await query('alter default privileges grant execute on functions to app', { database: 'template1' });
  await deploy(declared);
});
beforeEach(async () => {
  await query('drop schema if exists public, yearly cascade; create schema public authorization shop', inShop);
  await deploy(declared);
});

it('closes the partitions that exist when row security is enabled, and leaves the parent usable', async () => {
  await migrate(`${invoices}; ${policy}`);
  for (const role of ['analyst', 'web']) expect(await ask(role, 'shop', 'table invoice_2026')).toEqual(denied);
  expect(await ask('web', 'shop', 'delete from invoice_2026')).toEqual(denied);
  expect(await ask('web', 'shop', "insert into invoice values ('web', 2026); select count(*) from invoice")).toBe('2');
  expect(await deploy(declared)).toEqual([]);
  expect(await usable()).toEqual(['invoice']);
});

it.each([
  ['is created', 'create table later partition of invoice for values in (2027)'],
  ['is attached', 'create table later (like invoice); alter table invoice attach partition later for values in (2027)'],
  [
    'has partitions itself',
    `create table later partition of invoice for values in (2027) partition by list (tenant);
     create table "Later ""one""" partition of later default`,
  ],
  ['comes with its schema', 'create schema yearly create table later partition of public.invoice default'],
  ['a function creates', "do 'begin create table later partition of invoice default; end'"],
  ['is granted by hand', 'grant all on all tables in schema public to pgraft_write_shop'],
])('closes a partition that %s, before its transaction ends', async (_, statement) => {
  await migrate(`${invoices}; ${policy}`);
  const open = `select count(*) from pg_partition_tree('invoice') where has_table_privilege('web', relid, 'select, delete')`;
  expect(await ask('shop', 'shop', `${statement}; ${open}`)).toBe('1');
  expect(await usable()).toEqual(['invoice']);
});

it('closes inheritance children, and the partitions of another owner', async () => {
  await migrate(
    `${invoices}; create table base (n int); create table child () inherits (base); create table late (n int)`,
  );
  await query('alter table public.invoice_2026 owner to app', inShop);
  await migrate(`${policy}; alter table base enable row level security; alter table late inherit child`);
  expect(await usable()).toEqual(['base', 'invoice']);
});

it("leaves other tables' partitions, a partition with its own row security and a role's own grants alone", async () => {
  await migrate(`${invoices}; create table own partition of invoice default; alter table own enable row level security;
    create table log (n int) partition by list (n); create table log_1 partition of log default;
    grant select on invoice_2026 to app; ${policy}`);
  expect(await deploy(declared)).toEqual([]);
  expect(await usable()).toEqual(['invoice', 'log', 'log_1', 'own']);
  const text = "select has_table_privilege('app', 'invoice_2026', 'select')";
  expect(await ask('shop', 'shop', text)).toBe('true');
});

it('opens the partitions with the next deploy after row security is disabled, and warns of that', async () => {
  await migrate(`${invoices}; ${policy}; alter table invoice disable row level security`);
  expect(await usable()).toEqual(['invoice']);
  expect(await deploy(declared)).toContain(
    'warning: the declaration lets the readers of shop read public.invoice_2026',
  );
  await migrate('alter table invoice detach partition invoice_2026');
  expect(await deploy(declared)).toEqual([]);
  expect(await usable()).toEqual(['invoice', 'invoice_2026']);
});

it('keeps a detached partition closed, with its own partitions, until its owner opens it', async () => {
  await migrate(`${invoices}; ${policy}; create table old partition of invoice default partition by list (tenant);
    create table old_rest partition of old default; alter table invoice detach partition old;
    create table plain (); grant all on plain to postgres with grant option`);
  expect(await deploy(declared)).toEqual([]);
  expect(await usable()).toEqual(['invoice', 'plain']);
  await migrate('revoke grant option for references on old from postgres');
  await deploy(declared);
  expect(await usable()).toEqual(['invoice', 'old', 'old_rest', 'plain']);
});

it('fails no statement while another session closes the same partition', async () => {
  await migrate(`${invoices}; ${policy}; create table one (); create table other ()`);
  await query('grant select on public.invoice_2026 to pgraft_read_shop', inShop);
  const first = await holdSession({ ...endpoint, user: 'shop', password: await generatedPassword('shop'), ...inShop });
  try {
    await first.ask('begin; grant select on one to app');
    const second = ask('shop', 'shop', "grant select on other to app; select 'done'");
    const waiting = async () => query('select from pg_locks where not granted');
    await eventually('the second session to wait', waiting, (rows) => rows.length > 0, wide);
    await first.ask('commit');
    expect(await second).toBe('done');
  } finally {
    await first.close();
  }
  expect(await usable()).toEqual(['invoice', 'one', 'other']);
});

it.each([
  ['is disabled', 'alter event trigger pgraft_close_partitions disable'],
  [
    'is missing, as after 0.4.0',
    `alter extension plpgsql drop event trigger pgraft_close_partitions; drop event trigger pgraft_close_partitions;
     alter extension plpgsql drop function pgraft_close_partitions; drop function pgraft_close_partitions`,
  ],
])('names the rights that it takes if the trigger %s, and repairs it', async (_, damage) => {
  await query(damage, inShop);
  await migrate(`${invoices}; ${policy}`);
  expect(await usable()).toEqual(['invoice', 'invoice_2026']);
  expect(await deploy(declared)).toEqual([
    'closes the partitions of tables with row security in shop (public.invoice_2026), where it takes SELECT from analyst, web, and INSERT, UPDATE and DELETE from web',
  ]);
  await migrate('create table later partition of invoice default');
  expect(await usable()).toEqual(['invoice']);
});

it("runs no other event trigger with the superuser's rights", async () => {
  await migrate(`${invoices}; create table callers (name text);
    create function note() returns event_trigger language plpgsql as 'begin insert into public.callers values (current_user); end'`);
  await query('create event trigger note on ddl_command_end execute function public.note()', inShop);
  await migrate(policy);
  expect(await ask('shop', 'shop', "select string_agg(distinct name, ',') from callers")).toBe('shop');
});

it('is in no dump, so that the owner can restore one, after which the partitions are closed', async () => {
  await migrate(`${invoices}; ${policy}`);
  for (const option of ['', '--binary-upgrade'])
    expect(await inServer(`pg_dump -U postgres ${option} shop`)).not.toMatch(/^(?!--).*pgraft_close_partitions/m);
  await inServer('pg_dump -U shop --no-acl --format custom --file /tmp/shop.dump shop');
  await migrate('drop table invoice');
  await inServer('pg_restore -U shop --exit-on-error --clean --if-exists --dbname shop /tmp/shop.dump');
  expect(await ask('shop', 'shop', 'select count(*) from invoice_2026')).toBe('2');
  expect(await usable()).toEqual(['invoice']);
});

it('lets a reader with bypassRls and pg_read_all_data dump every row', async () => {
  await migrate(`${invoices}; ${policy}`);
  const dumper = { readOnly: ['shop'], bypassRls: true, memberOf: ['pg_read_all_data'] };
  await deploy({ ...declared, roles: { ...declared.roles, dumper } });
  expect(await inServer('pg_dump -U dumper shop')).toContain('other\t2026');
});
