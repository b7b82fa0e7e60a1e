import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../../scripts/operations/backups/database/dump-plan.js';
import { errorsIn, failureText } from '../../../../../scripts/operations/import/load/archive.js';
import { pathOf } from '../../../../../scripts/operations/import/load/functions.js';
import { grantNotes } from '../../../../../scripts/operations/import/load/parts.js';
import { planLoad, withoutRowsFilter, type Sorting } from '../../../../../scripts/operations/import/load/plan.js';
import { copySettings, grantsSql } from '../../../../../scripts/operations/import/load/settings.js';

const plain: Sorting = {
  contents: { present: [] },
  unwanted: [],
  late: [],
  computing: [],
  functions: [],
  tables: [],
  hasRowsViaRoot: false,
};
const ids = (entries: readonly Entry[]) => entries.map(({ id }) => Number(id));
const planOf = (lines: readonly string[], sorting: Partial<Sorting> = {}) =>
  planLoad(lines.map((line, index) => `${index + 1}; ${line}\n`).join(''), { ...plain, ...sorting });
const stagesOf = (...call: Parameters<typeof planOf>) => planOf(...call).stages.map(({ entries }) => ids(entries));

describe('the plan of a load', () => {
  it('gives the superuser only the entries that run no code', () => {
    const plan = planOf(
      [
        '0 0 ENCODING - ENCODING ',
        '0 0 ACL - DATABASE shop shop',
        '3079 20 EXTENSION - postgres_fdw ',
        '1417 21 SERVER - far admin',
        '1418 22 USER MAPPING - USER MAPPING shop SERVER far admin',
        '1259 23 TABLE public t shop',
        '0 23 TABLE DATA public t shop',
        '2613 24 BLOB METADATA - 24..30 shop',
        '0 0 BLOBS - 24..30 shop',
        '0 0 SEQUENCE SET public s shop',
        '0 0 ACL public TABLE t shop',
        '826 31 DEFAULT ACL - DEFAULT PRIVILEGES FOR TABLES shop',
        '3466 32 EVENT TRIGGER - watch admin',
        '0 33 MATERIALIZED VIEW DATA public v shop',
      ],
      { contents: { present: ['3079 20'] }, late: ['3466 32'] },
    );
    const { stages, ...others } = plan;
    expect(stages.map(({ entries }) => ids(entries))).toEqual([[6, 7]]);
    expect(Object.fromEntries(Object.entries(others).map(([part, entries]) => [part, ids(entries)]))).toEqual({
      servers: [4],
      largeObjects: [8],
      largeObjectData: [9],
      last: [10, 13],
      grants: [5, 11, 12],
    });
  });

  it('is not misled by schemas that are named like kinds of entries', () => {
    const lines = [
      '2604 20 DEFAULT ACL t c shop',
      '1259 21 SEQUENCE SET s shop',
      '1259 22 MATERIALIZED VIEW DATA v shop',
    ];
    expect(stagesOf(lines)).toEqual([[1, 2, 3]]);
  });

  it("leaves out the import's own publication with all that depends on it", () => {
    const lines = [
      '6104 20 PUBLICATION - pgraft_import_1 admin',
      '6106 21 PUBLICATION TABLE public pgraft_import_1 t admin\n;\tdepends on: 1 3',
      '1259 22 TABLE public t shop',
    ];
    expect(stagesOf(lines, { unwanted: ['6104 20'] })).toEqual([[3]]);
  });

  it('lets functions get their paths before a definition or a row calls them', () => {
    const lines = [
      '1255 20 FUNCTION public f() shop',
      '1259 21 TABLE public plain shop',
      '1259 22 TABLE public generated shop',
      '1255 23 FUNCTION public g(public.generated) shop',
      '0 21 TABLE DATA public plain shop',
      '1259 24 INDEX public i shop',
    ];
    const sorting = { functions: [{ object: '1255 20' }, { object: '1255 23' }], computing: ['1259 22'] };
    expect(stagesOf(lines, sorting)).toEqual([
      [1, 2],
      [3, 4],
      [5, 6],
    ]);
    expect(stagesOf(lines, { ...sorting, functions: [] })).toEqual([[1, 2, 3, 4, 5, 6]]);
    expect(stagesOf(['1255 20 FUNCTION public f() shop', '1259 24 INDEX public i shop'], sorting)).toEqual([[1], [2]]);
  });

  it("loads the rows of extensions' tables first, and one after the other", () => {
    const lines = [
      '1259 20 TABLE public a shop',
      '0 20 TABLE DATA public a shop',
      '0 21 TABLE DATA topology topology admin',
      '0 22 TABLE DATA topology layer admin',
    ];
    const tables = [
      { object: '0 20', condition: null },
      { object: '0 21', condition: '' },
      { object: '0 22', condition: '' },
    ];
    const stages = planOf(lines, { tables }).stages.map(({ entries, isParallel }) => [ids(entries), isParallel]);
    expect(stages).toEqual([
      [[1], true],
      [[3, 4], false],
      [[2], true],
    ]);
  });

  it('creates triggers after all rows, and indexes too if rows go through a partitioned table', () => {
    const lines = [
      '0 20 TABLE DATA public p1 shop',
      '2620 21 TRIGGER public p audit shop',
      '1259 22 INDEX public i shop',
    ];
    expect(stagesOf(lines)).toEqual([[1, 3], [2]]);
    expect(stagesOf(lines, { hasRowsViaRoot: true })).toEqual([[1], [3], [2]]);
  });

  it("keeps a table's name from being read as a pattern or as another line of the filter", () => {
    expect(withoutRowsFilter([{ schema: 'a.b*', table: 'c"\\\nd' }])).toBe('exclude table_data "a.b*"."c""\\\\\\nd"\n');
  });
});

describe("a function's path", () => {
  it("names the old owner's schema, and ends with the function's own", () => {
    expect(pathOf({ path: '"$user", public', user: 'Shop', schema: 'app' })).toEqual(['Shop', 'public', 'app']);
    expect(pathOf({ path: '""', user: 'shop', schema: 'app' })).toEqual(['app']);
  });
});

describe('a failed load', () => {
  it('names the cause, and --as-superuser only if the loader has lacked a right', () => {
    const denied = 'pg_restore: warning: slow; pg_restore: error: ERROR:  must be owner of table t';
    expect(failureText('the load', denied)).toBe('the load has failed: ERROR:  must be owner of table t');
    expect(failureText('the load', denied, true)).toContain('add --as-superuser');
    expect(failureText('the load', 'pg_restore: error: disk full', true)).toBe('the load has failed: disk full');
  });
});

describe('the errors of grants', () => {
  it('are read from the output of psql, each once', () => {
    const line = (number: number) => `psql:<stdin>:${number}: ERROR:  role "gone" does not exist\n`;
    expect(errorsIn(line(7) + line(9))).toEqual(['role "gone" does not exist']);
  });

  it("are notes if the copy lacks what they are about, and nothing for a superuser or an old cluster's group", () => {
    const errors = ['admin', 'pgraft_read_shop', 'gone'].map((role) => `role "${role}" does not exist`);
    expect(grantNotes([...errors, 'function f() does not exist'], ['admin'])).toEqual([
      'the grants to gone were not copied, because the cluster has no such role',
      'a grant or a comment was not copied, because function f() does not exist',
    ]);
  });

  it('fail the copy otherwise', () => {
    expect(() => grantNotes(['out of shared memory'], [])).toThrow(/cannot get its grants.*out of shared memory/);
  });
});

describe("the database's settings and grants", () => {
  it('are copied for the database and for ordinary roles, without the lock-out', () => {
    const settings = [
      { role: null, line: 'search_path="$user", public' },
      { role: null, line: 'default_transaction_read_only=on' },
      { role: 'an"alyst', line: 'default_transaction_read_only=on' },
      { role: null, line: "app.key=a='b" },
    ];
    expect(copySettings(settings, 'copy', ['an"alyst'])).toEqual({
      sql: [
        `alter database copy set "search_path" = '$user', 'public';`,
        `alter role "an""alyst" in database copy set "default_transaction_read_only" = 'on';`,
        `alter database copy set "app.key" = 'a=''b';`,
      ].join('\n'),
      notes: [],
    });
  });

  it('are named without their values where they cannot be copied', () => {
    const settings = [
      { role: 'postgres', line: 'app.key=secret' },
      { role: null, line: 'synchronous_commit=off' },
    ];
    expect(copySettings(settings, 'copy', ['shop'])).toEqual({
      sql: '',
      notes: [
        'the setting app.key of role postgres was not copied, because the cluster has no ordinary role of that name',
        'the setting synchronous_commit of the database was not copied, because the cluster manages it',
      ],
    });
  });

  it('go only to roles that the cluster has', () => {
    const grants = ['web', 'gone'].map((role) => ({ role, privilege: 'CONNECT', isGrantable: true }));
    expect(grantsSql(grants, 'copy', ['web'])).toBe('grant CONNECT on database copy to "web" with grant option;');
  });
});
