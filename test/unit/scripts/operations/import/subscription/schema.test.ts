import { expect, it } from 'vitest';
import { changesBetween, fingerprintOf } from '../../../../../../scripts/operations/import/subscription/schema.js';

const entry = (name: string, kind: string, sql: string, schema = 'public') =>
  `--\n-- Name: ${name}; Type: ${kind}; Schema: ${schema}; Owner: shop\n--\n\n${sql}\n\n\n`;
const dump = (key: string, ...entries: string[]) =>
  fingerprintOf(
    `--\n-- PostgreSQL database dump\n--\n\n\\restrict ${key}\n\nSET row_security = off;\n\n${entries.join('')}` +
      `--\n-- PostgreSQL database dump complete\n--\n\n\\unrestrict ${key}\n\n`,
  );
const orders = (rest = '') => entry('orders', 'TABLE', `CREATE TABLE public.orders (\n    id integer\n);\n${rest}`);
const view = entry('open', 'VIEW', 'CREATE VIEW public.open AS\n SELECT 1;');

it('two dumps of one schema are equal, whatever their keys and the order of their objects', () => {
  expect(Object.keys(dump('a', orders(), view))).toEqual(['table orders in public', 'view open in public']);
  expect(changesBetween(dump('a', orders(), view), dump('b', view, orders()))).toEqual([]);
});

it('the replica identity that the import has set is no migration', () => {
  const full = orders('\nALTER TABLE ONLY public."or ""d\ners" REPLICA IDENTITY FULL;');
  expect(changesBetween(dump('a', orders()), dump('a', full))).toEqual([]);
});

it('a migration is named by its objects', () => {
  const forced = orders('\nALTER TABLE ONLY public.orders FORCE ROW LEVEL SECURITY;');
  const schema = entry('sales', 'SCHEMA', 'CREATE SCHEMA sales;', '-');
  expect(changesBetween(dump('a', orders(), view), dump('a', schema, forced))).toEqual([
    'table orders in public has changed',
    'view open in public is gone',
    'schema sales is new',
  ]);
});

it('a change of one of two objects with the same heading is found', () => {
  const [first, second, changed] = ['1', '2', '3'].map((body) => entry('a b', 'TRIGGER', body));
  expect(changesBetween(dump('a', `${first}${second}`), dump('a', `${changed}${second}`))).toHaveLength(1);
});
