import { expect, it } from 'vitest';
import { shownStatement } from '../../../../scripts/diagnose/statement-text.js';

it.each([
  ["alter role a password 'secret'", "alter role a password '…'"],
  ["select 'it''s secret', 1", "select '…', 1"],
  [String.raw`select E'it\'s secret', 'secret'`, "select E'…'"],
  ["select 'the secret is cut of", "select '…'"],
  ['select $$secret$$, $a$ $$ secret $a$, $1, a$b$c', "select '…', '…', $1, a$b$c"],
  ['do $$ secret', "do '…'"],
  [`select "it's", 'secret'`, `select "it's", '…'`],
  ["select 1 -- it's secret\n, 'secret'", "select 1 , '…'"],
  ["/* it's secret */ select 'secret'", "select '…'"],
  ['select /* a /* b */ secret */ 1', 'select'],
  ['alter role a password "secret"', 'alter role a password (hidden)'],
  ['select\n\t"a\x1b[2J\u202e"', String.raw`select "a\u001b[2J\u202e"`],
])('shows %j as %j', (text, shown) => {
  expect(shownStatement(text)).toBe(shown);
});

it('shortens a long statement', () => {
  expect(shownStatement(`select ${"'a', b, ".repeat(10_000)}`)).toHaveLength(300);
});
