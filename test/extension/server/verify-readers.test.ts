/** The comparison of rows, between servers with this checkout's image and with that of 0.4.0, as during an upgrade. */
import { beforeAll, describe, expect, it } from 'vitest';
import { queryFunction } from '../../../scripts/migrations/query-reader.js';
import { useCatalogServer } from '../../support/catalog-server.js';
import { ensureImage } from '../../support/image.js';
import { releasedImage } from '../../support/released-image.js';
import { inShop, installedSql, useVerification } from '../../support/verified-servers.js';

const images = { current: '', released: '' };

beforeAll(async () => {
  images.current = ensureImage();
  images.released = await releasedImage('242d6835');
}, 20 * 60_000);

/** Each table has the bytes DCBA in one value, and the standby gets other bytes there. */
const values = {
  number: '0x41424344',
  fixed: "'44434241-0000-0000-0000-000000000000'::uuid",
  short: "'DCBA'::text",
  nested: "array['DCBA']",
};

const tables = `
  ${Object.entries(values)
    .map(
      ([name, value]) => `
        create table ${name} as select g as gone, case when g = 4321 then ${value} end as value from generate_series(1, 5000) as g;
        alter table ${name} drop gone, add later text default 'missing';`,
    )
    .join('')}
  create table long (body text); alter table long alter body set storage external;
  insert into long values (repeat('x', 50000) || 'DCBA');
  create table sound as select repeat('compressed', 50000) as body; create table empty ();
  create sequence tickets; select setval('tickets', 0x41424344);
  create extension amcheck schema pg_catalog`;

const filesSql = `
  select pg_relation_filepath(case when relname = 'long' then reltoastrelid else oid end) as path
    from pg_class where relnamespace = 'public'::regnamespace`;

describe.each([
  { primary: 'current', standbys: ['current', 'released'] },
  { primary: 'released', standbys: ['current'] },
] as const)('with the $primary image on the primary', ({ primary, standbys }) => {
  const server = useCatalogServer(`verify-readers-${primary}`, { image: () => images[primary] });
  const { addStandby, verify } = useVerification(server);
  const query = async (text: string, values: readonly unknown[] = []) =>
    server.query<Record<string, unknown>>(text, { ...inShop, values, searchPath: 'public' });
  const rows = new Map<string, unknown>();

  beforeAll(async () => {
    await server.query('create database shop');
    await query(tables);
    for (const name of Object.keys(values))
      rows.set(name, (await query(`select ctid from ${name} where value is not null`))[0]?.['ctid']);
  });

  it.each(standbys)(
    'names the rows that differ on a standby with the %s image, and removes what a killed run has left',
    async (image) => {
      const [database] = await query('select oid from pg_database where datname = current_database()');
      await queryFunction(Number(database?.['oid'])).install(query);
      const files = (await query(filesSql)).map(({ path }) => String(path));
      const { container } = await addStandby(images[image], `LC_ALL=C sed -i s/DCBA/DCB0/ ${files.join(' ')}`);

      const { findings, gaps, limits } = await verify();

      expect(gaps).toEqual([]);
      const isMixed = image !== primary;
      expect(limits).toEqual(isMixed ? [expect.stringContaining('a server has the image of 0.4.0 or earlier')] : []);
      expect(findings.map(({ server, check, relation, row }) => [server, check, relation, row])).toEqual(
        [...rows, ['long', '(0,1)'], ['tickets', undefined]].map(([name, row]) => [
          container,
          'contents',
          `public.${name}`,
          row,
        ]),
      );
      expect(await query(installedSql)).toEqual([]);
    },
  );
});
