import { describe, expect, it } from 'vitest';
import {
  identityChange,
  isKeyless,
  tableProblems,
  type OldTable,
} from '../../../../../../scripts/operations/import/subscription/tables.js';

const table = (own: Partial<OldTable> = {}): OldTable => ({
  oid: 16400,
  name: 'public.orders',
  identity: 'default',
  key: 'primary',
  generatedInKey: null,
  generatedBlocksFull: false,
  incomparable: null,
  indexWithCode: null,
  isHashedByEnum: false,
  isPublished: false,
  ...own,
});

describe('a replica identity', () => {
  it.each([
    ['default', 'primary'],
    ['index', 'index'],
    ['full', 'primary'],
    ['full', null],
  ] as const)('%s with the key %s is left alone', (identity, key) => {
    expect(isKeyless(table({ identity, key }))).toBe(false);
  });

  it.each([
    ['default', null, 'full', 'default'],
    ['nothing', null, 'full', 'nothing'],
    ['nothing', 'primary', 'default', 'nothing'],
    ['index', null, 'full', 'nothing'],
    ['index', 'primary', 'default', 'nothing'],
  ] as const)('%s with the key %s becomes %s, and afterwards %s', (identity, key, during, afterwards) => {
    const keyless = table({ identity, key });
    expect(isKeyless(keyless)).toBe(true);
    const { sql, undo } = identityChange(keyless);
    expect(sql).toBe(`alter table only public.orders replica identity ${during}`);
    expect(undo).toContain(`replica identity ${afterwards}'`);
  });

  it('is taken back by the OID, so that a rename does not stop the undo', () => {
    const { undo } = identityChange(table({ key: null }));
    expect(undo).toContain('oid = 16400');
    expect(undo).not.toContain('orders');
  });
});

describe('the problems of tables', () => {
  it('name each column without equality in one sentence, with control characters escaped', () => {
    const problems = tableProblems([
      table(),
      table({ name: 'public."a\nb"', key: null, incomparable: 'body (json)' }),
      table({ name: 'public.places', key: null, identity: 'full', incomparable: 'spot (point)' }),
    ]);
    expect(problems).toHaveLength(1);
    expect(problems[0]).toContain(String.raw`body (json) of public."a\nb", spot (point) of public.places; give each`);
  });

  it('count a generated column only where the old server would refuse UPDATE', () => {
    expect(tableProblems([table({ generatedBlocksFull: true })])).toEqual([]);
    expect(tableProblems([table({ generatedBlocksFull: true, identity: 'nothing' })])).toEqual([]);
    expect(tableProblems([table({ generatedBlocksFull: true, key: null })])).toHaveLength(1);
    expect(tableProblems([table({ generatedBlocksFull: true, identity: 'full' })])).toHaveLength(1);
  });

  it("count an owner's function in an index of a table without a key, unless it may run as the superuser", () => {
    const tables = [table({ key: null, indexWithCode: 'public.by_code' })];
    expect(tableProblems(tables)).toEqual([
      expect.stringContaining('index public.by_code of public.orders; give each'),
    ]);
    expect(tableProblems(tables, true)).toEqual([]);
  });

  it('send a generated key and partitions by the hash of an enum to the dump', () => {
    expect(
      tableProblems([table({ generatedInKey: 'id' }), table({ name: 'public.part', isHashedByEnum: true })]),
    ).toEqual([
      expect.stringMatching(/key column id of public\.orders; move by dump/),
      expect.stringMatching(/public\.part; move by dump/),
    ]);
  });
});
