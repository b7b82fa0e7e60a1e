/** Runs cases in which a few raw clients take turns at a pool. */
import type pg from 'pg';
import { expect } from 'vitest';
import { query, Wire } from './wire.js';

/** @param open connects one more client */
export type Case = (client: Wire, other: Wire, open: (more?: pg.ClientConfig) => Promise<Wire>) => Promise<void>;

/** The rows and the errors, as `row …` and `error …`. */
export async function results(client: Wire, ...messages: Buffer[]): Promise<string[]> {
  return (await client.ask(...messages)).filter((answer) => /^(row|error|disconnected)/.test(answer));
}

export async function valueOf(client: Wire, expression: string): Promise<string> {
  return (await results(client, query(`select ${expression}`))).join().replace(/^row /, '');
}

export async function must(client: Wire, sql: string): Promise<void> {
  expect((await results(client, query(sql))).filter((answer) => !answer.startsWith('row '))).toEqual([]);
}

export const setting = (name: string) => `coalesce(current_setting('${name}', true), '')`;
export const processOf = async (client: Wire) => valueOf(client, 'pg_backend_pid()');
export const sharesWith = async (client: Wire, other: Wire) => (await processOf(client)) === (await processOf(other));

export async function withClients(pool: pg.ClientConfig, work: Case): Promise<void> {
  const clients: Wire[] = [];
  const open = async (more: pg.ClientConfig = {}) => {
    const client = await Wire.open({ ...pool, ...more });
    clients.push(client);
    return client;
  };
  try {
    await work(await open(), await open(), open);
  } finally {
    for (const client of clients) client.end();
  }
}

/** What the cases may use. The trigger fails a COPY after the server has asked for the data, but before it reads any. */
const objects = `
  create table pool_numbers (i int);
  create table pool_refusing (i int);
  create function pool_refuse() returns trigger language plpgsql as $$ begin raise 'refused'; end $$;
  create trigger refuse before insert on pool_refusing execute function pool_refuse();
  create sequence pool_sequence`;
const noObjects = `
  drop table pool_numbers, pool_refusing; drop function pool_refuse; drop sequence pool_sequence`;

/**
 * @param pool a login that may create tables, and whose role and database nobody else uses at that pool meanwhile
 * @returns the error of each case that has failed, by the case's title
 */
export async function failedCases(
  pool: pg.ClientConfig,
  cases: Readonly<Record<string, Case>>,
): Promise<Record<string, unknown>> {
  const failed: Record<string, unknown> = {};
  await withClients(pool, async (client) => must(client, objects));
  for (const [title, work] of Object.entries(cases))
    await withClients(pool, work).catch((error: unknown) => (failed[title] = error));
  await withClients(pool, async (client) => must(client, noObjects));
  return failed;
}
