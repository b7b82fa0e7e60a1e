import { expect, it } from 'vitest';
import type { Sql } from '../../../../scripts/access/sql.js';
import { readVerification } from '../../../../scripts/access/verification-record.js';
import { healthyView } from '../fakes.js';

it.each([
  ['is absent when every server says so', [], null],
  ['is unknown while a server does not tell', [5433], undefined],
])('the last verification %s', async (_, failing: number[], expected) => {
  const sql: Sql = {
    query: async ({ port }) => (failing.includes(port) ? Promise.reject(new Error('timed out')) : [{ text: null }]),
    close: () => undefined,
  };
  expect(await readVerification({ sql }, healthyView(2))).toBe(expected);
});
