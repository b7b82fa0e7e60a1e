/** Whose code the checks of a database run, against the image's PostgreSQL without a cluster around it. */
import { beforeEach, expect, it } from 'vitest';
import { useCatalogServer } from '../../support/catalog-server.js';
import { ensureImage } from '../../support/image.js';
import { run } from '../../support/shell.js';
import { inShop, installedSql, useVerification } from '../../support/verified-servers.js';

const server = useCatalogServer('verify-rights');
const { container, query, deploy, ask } = server;
const { addStandby, verify } = useVerification(server);

beforeEach(async () => {
  await query('drop database if exists shop with (force)');
  await deploy({ roles: { shop: {} }, databases: { shop: { owner: 'shop' } } });
});

/** A function that says in the server's log who runs it, which also works on a standby and in a read-only transaction. */
const witness = `
  create function public.witness() returns int immutable language plpgsql
    as $$ begin raise log 'witness runs as %', current_user; return 1; end $$`;

async function callersOn(server: string): Promise<string[]> {
  const { output } = await run('docker', ['logs', server]);
  return [...new Set(output.match(/(?<=LOG: +witness runs as )\w+/g))];
}

it("calls no function that an owner puts in the place of an extension's, and still finds damage", async () => {
  await query('create extension amcheck schema public; create extension pg_visibility schema public', inShop);
  const tables = `create schema notes; create table notes.calls (who text);
    create function notes.key(int) returns int immutable language sql as 'select $1';
    create table notes.t as select 1 as id; create index stale on notes.t (notes.key(id));
    create or replace function notes.key(int) returns int immutable language sql as 'select -$1'; select 1`;
  expect(await ask('shop', 'shop', tables)).toBe('1');
  const body = "language plpgsql as 'begin insert into notes.calls values (current_user); end'";
  const replacement = `alter schema public rename to former; create schema public;
    create function public.verify_heapam(regclass, bool, bool, text, int8, int8, out blkno int8, out msg text) returns setof record ${body};
    create function public.bt_index_check(regclass, bool) returns void ${body};
    create function public.pg_check_visible(regclass, out t_ctid tid) returns setof tid ${body}; select 1`;

  const result = await verify(async () => {
    expect(await ask('shop', 'shop', replacement)).toBe('1');
  });

  expect(await query('select distinct who from notes.calls', inShop)).toEqual([]);
  expect(result).toMatchObject({ findings: [{ check: 'index', relation: 'notes.stale' }], gaps: [] });
  expect(await query(installedSql, inShop)).toEqual([]);
  expect(await query("select from pg_extension where extnamespace = 'former'::regnamespace", inShop)).toHaveLength(2);
});

it("compares rows and sequences without running an owner's function as another role", async () => {
  const tables = `${witness};
    create domain checked as int check (value >= public.witness());
    create table t (id checked check (id >= public.witness()), other int); insert into t values (1, 1);
    create index on t ((id + public.witness())); create index on t using hash (id) where id >= public.witness();
    create statistics on (other + public.witness()) from t;
    alter table t enable row level security, force row level security; create policy few on t using (id > public.witness());
    create table parted (id int) partition by list ((id + public.witness())); create table part partition of parted default;
    insert into parted values (1);
    create sequence tickets; select nextval('tickets');
    alter database shop set constraint_exclusion = on; alter database shop set search_path = public, pg_catalog; select 1`;
  expect(await ask('shop', 'shop', tables)).toBe('1');
  const standby = await addStandby(ensureImage());

  expect(await verify()).toMatchObject({ findings: [], gaps: [] });

  // the standby has no other client, so its log also shows that the check of the index ran
  expect(await callersOn(standby.container)).toEqual(['shop']);
  expect(await callersOn(container)).toEqual(['shop']);
  expect(await query(installedSql, inShop)).toEqual([]);
});

it('lets no owner call the functions that read rows, even with the right to execute them', async () => {
  await query('alter default privileges grant execute on functions to shop', inShop);
  const answers: string[] = [];

  await verify(async () => {
    for (const call of ["hash_ranges(1260, '{0}', '{1}')", "hash_rows(1260, '{0}', '{1}')", 'read_sequence(1260)'])
      answers.push(await ask('shop', 'shop', `select pgraft_verify_${call}`));
  });

  expect(answers).toEqual(Array(3).fill('only a superuser may read a relation without a query'));
});
