/** The schema and the version of a declared extension, against the image's PostgreSQL without a cluster around it. */
import { expect, it } from 'vitest';
import { useCatalogServer } from '../../support/catalog-server.js';

const { query, deploy, ask } = useCatalogServer('catalog-extensions');

const withExtensions = (database: string, ...extensions: unknown[]) => ({
  roles: { shop: {} },
  databases: { [database]: { owner: 'shop', extensions } },
});

async function installedIn(database: string): Promise<string[]> {
  const text = `select concat_ws(' ', extname, extversion, nspname) as line
    from pg_extension join pg_namespace n on n.oid = extnamespace where extname <> 'plpgsql' order by 1`;
  return (await query<{ line: string }>(text, { database })).map(({ line }) => line);
}

it('creates an extension in its schema at its version, then moves and updates it', async () => {
  const first = withExtensions('shop', { name: 'pg_trgm', schema: 'extensions', version: '1.4' });
  expect(await deploy(first)).toContain('creates extension pg_trgm 1.4 in shop, in schema extensions');
  expect(await installedIn('shop')).toEqual(['pg_trgm 1.4 extensions']);
  const index = 'create table t (s text); create index on t using gin (s extensions.gin_trgm_ops); select 1';
  expect(await ask('shop', 'shop', index)).toBe('1');
  expect(await ask('shop', 'shop', 'create table extensions.t ()')).toContain('permission denied for schema');
  expect(await deploy(first)).toEqual([]);

  const second = withExtensions('shop', { name: 'pg_trgm', schema: 'text', version: '1.5' });
  expect(await deploy(second)).toEqual([
    'moves extension pg_trgm in shop from schema extensions to text',
    'updates extension pg_trgm in shop from 1.4 to 1.5',
  ]);
  expect(await ask('shop', 'shop', "select text.similarity('a', 'a')")).toBe('1');
  expect(await deploy(withExtensions('shop', 'pg_trgm'))).toEqual([]);
  expect(await installedIn('shop')).toEqual(['pg_trgm 1.5 text']);
});

it('gives the rights to the next owner, and back if they were revoked', async () => {
  const databases = { handed: { owner: 'shop', extensions: [{ name: 'citext', schema: 'types' }] } };
  const next = { roles: { heir: {} }, databases: { handed: { ...databases.handed, owner: 'heir' } } };
  await deploy({ roles: { shop: {} }, databases });
  await deploy(next);
  expect(await ask('heir', 'handed', "select 'a'::types.citext")).toBe('a');
  await query('revoke all on schema types from pg_database_owner', { database: 'handed' });
  expect(await deploy(next)).toEqual(['lets the owner of handed use extension citext']);
});

it('creates a required extension where it is declared, and keeps an odd schema a name', async () => {
  const schema = 'My ext.s; --%s';
  const extensions = [
    { name: 'earthdistance', schema: 'geo' },
    { name: 'cube', version: '1.4', schema: 'pg_catalog' },
    { name: 'hstore', schema },
  ];
  await deploy(withExtensions('required', ...extensions));
  expect(await installedIn('required')).toEqual([
    'cube 1.4 pg_catalog',
    expect.stringMatching(/^earthdistance .* geo$/),
    `hstore 1.8 ${schema}`,
  ]);
});

it.each([
  [{ name: 'ltree', version: '9.9' }, 'at version 9.9, which the servers cannot create; choose one of 1.1, 1.2, 1.3'],
  [{ name: 'pg_trgm', version: '1.3' }, 'to which no update leads from 1.5; choose one of 1.5, 1.6'],
  [{ name: 'xml2', schema: 'other' }, 'does not support SET SCHEMA; declare its schema public'],
  [{ name: 'pg_trgm', schema: 'taken' }, 'already exists in schema "taken"; declare its schema public'],
])('changes nothing for %j', async (extension, message) => {
  await deploy(withExtensions('fixed', { name: 'pg_trgm', version: '1.5' }, 'xml2'));
  await ask('shop', 'fixed', 'create schema taken; create function taken.show_limit() returns real return 1');
  const before = await installedIn('fixed');
  await expect(deploy({ ...withExtensions('fixed', extension), roles: { shop: {}, never: {} } })).rejects.toThrow(
    message,
  );
  expect(await installedIn('fixed')).toEqual(before);
  const made =
    "select from pg_roles where rolname = 'never' union all select from pg_namespace where nspname = 'other'";
  expect(await query(made, { database: 'fixed' })).toEqual([]);
});
