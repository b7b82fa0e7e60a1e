/** Roles and databases for tests to declare, and the check that each role can do what is declared and no more. */
import pg from 'pg';
import { expect } from 'vitest';
import { messageOf } from '../../scripts/lib/errors.js';

export const example = {
  roles: { shop: {}, analyst: { readOnly: ['shop'] }, cdc: { replication: true } },
  databases: { shop: { owner: 'shop', extensions: ['pg_trgm'] } },
};

/** Each could be mistaken for syntax by SQL, JavaScript, Terraform, a shell or a URL. The last two differ only for NFC. */
export const oddNames = [
  'Shop',
  `it's "a" b\\c.d; --$$`,
  '__proto__',
  '${x} $${y} %{z} a:b@c/d',
  'é'.repeat(31) + 'x',
  '店🛒',
  'caf\u00e9',
  'cafe\u0301',
];

/** Runs `text` as `role`. @returns the first value of the result, or the error's message */
export type Ask = (role: string, database: string, text: string) => Promise<string>;

/** @param schema a new name at each call: the owner makes it now, so that it is a future one */
export async function expectRightsOfExample(ask: Ask, schema: string): Promise<void> {
  const made = await ask(
    'shop',
    'shop',
    `create schema ${schema}; create table ${schema}.t (id serial, name text); insert into ${schema}.t (name) values ('tea');
     create table public.${schema} as select 7 as n; select similarity('tea', 'tea')`,
  );
  expect(made).toBe('1');
  const denied = expect.stringMatching(/permission denied|must be owner/) as string;
  const cases = [
    ['analyst', `select name from ${schema}.t`, 'tea'],
    ['analyst', `select n from public.${schema}`, '7'],
    ['analyst', `select last_value from ${schema}.t_id_seq`, '1'],
    ['analyst', `select nextval('${schema}.t_id_seq')`, denied],
    ['analyst', `insert into ${schema}.t values (2)`, denied],
    ['analyst', `drop table ${schema}.t`, denied],
    ['analyst', 'create table public.own ()', denied],
    ['analyst', 'create temporary table own ()', denied],
    ['analyst', 'create schema own', denied],
    ['analyst', 'select rolpassword from pg_authid', denied],
    ['analyst', 'set role shop', denied],
    ['analyst', 'set role pgraft_read_shop', denied],
    ['analyst', "select pg_create_physical_replication_slot('own', false, true)", denied],
    [
      'cdc',
      "select slot_name from pg_create_physical_replication_slot('own_' || pg_backend_pid(), false, true)",
      expect.stringMatching(/^own_/),
    ],
    ['cdc', `select from public.${schema}`, denied],
    ['shop', 'create database own', denied],
    ['shop', 'create role own', denied],
    ['app', 'select 1', expect.stringContaining('permission denied for database "shop"')],
  ] as const;
  for (const [role, text, outcome] of cases) expect(await ask(role, 'shop', text), `${role}: ${text}`).toEqual(outcome);
  expect(await ask('app', 'app', `create table ${schema} (); select 1`)).toBe('1');
  for (const role of ['shop', 'analyst', 'cdc']) expect(await ask(role, 'app', `table ${schema}`)).toEqual(denied);
}

/** An answer for Ask. */
export async function outcomeOf(login: pg.ClientConfig | string, text: string): Promise<string> {
  const client = new pg.Client(login);
  client.on('error', () => undefined);
  let isConnected = false;
  try {
    await client.connect();
    isConnected = true;
    const results = [await client.query<unknown[]>({ text, rowMode: 'array' })].flat();
    return String(results.at(-1)?.rows[0]?.[0]);
  } catch (error) {
    return messageOf(error);
  } finally {
    // after a TLS alert, end() waits for a close that never comes
    if (isConnected) await client.end();
    else client.connection.stream.destroy();
  }
}
