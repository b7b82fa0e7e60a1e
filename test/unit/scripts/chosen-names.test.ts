/** A name that a database's user has chosen stays text in each kind of output. */
import { execFileSync } from 'node:child_process';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { Pressure } from '../../../scripts/access/view-details.js';
import type { ClusterView } from '../../../scripts/access/view.js';
import { explain } from '../../../scripts/lib/command.js';
import { UserError } from '../../../scripts/lib/errors.js';
import { lineReport } from '../../../scripts/lib/report.js';
import { ownershipWarnings } from '../../../scripts/plan/demotions.js';
import { reviewMarkdown, reviewText } from '../../../scripts/plan/markdown.js';
import type { Review } from '../../../scripts/plan/review.js';
import { paintFor } from '../../../scripts/status/format.js';
import { problemsOf } from '../../../scripts/status/health.js';
import { statusJson, statusPage } from '../../../scripts/status/status-page.js';
import { repairLines } from '../../../scripts/verify/repair.js';
import { detailLines, leftoverLines } from '../../../scripts/verify/summary.js';
import { healthyView } from './fakes.js';
import { deployed, plannedFrom } from './plan/worlds.js';
import { finding, first, result } from './verify/results.js';

const name = 'u\x1b[2J\x9b\u202e\r\nCluster is healthy';
const escaped = String.raw`u\u001b[2J\u009b\u202e\r\nCluster is healthy`;

function expectEscaped(text: string, times: number): void {
  expect(text.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u202e]/u);
  expect(text).not.toContain('\nCluster is healthy\n');
  expect(text.split(escaped).length - 1, text).toBe(times);
}

const since = '2026-01-02T01:00:00.000Z';

function pressure(changes: Partial<Pressure>): Pressure {
  const wal = { bytes: 0, expected: 0, maximum: 0 };
  return { id: 1, archiving: null, wal, slots: [], prepared: [], transaction: null, replay: null, ...changes };
}

afterEach(() => {
  vi.restoreAllMocks();
});

describe('in a terminal', () => {
  const damaged = result({ findings: [{ ...finding('table', first, name), database: name, problem: name }] });
  const view: ClusterView = {
    ...healthyView(3),
    invalidIndexes: [{ name, database: name, bytes: 0 }],
    pressures: [
      pressure({
        prepared: [{ gid: name, database: name, since }],
        transaction: { pid: 7, user: name, state: 'active', since },
      }),
    ],
    logicalSlots: { slots: [], lost: [{ name: 'cdc', database: name, reason: null, lostAt: null }], unasked: [] },
    verification: damaged,
  };

  it('the status escapes its control characters, and keeps its own colours', () => {
    expectEscaped(statusPage(view), 9);
    const coloured = statusPage(view, paintFor({ isTTY: true }, {}));
    expect(coloured).toContain(`\x1b[33m- index ${escaped} in database ${escaped} (0 B)`);
    expect(coloured).not.toContain('\x1b[2J');
  });

  it('so do the problems that other commands quote', () => {
    expectEscaped(problemsOf(view).join('\n'), 4);
  });

  it('the JSON of the status has it as it is', () => {
    expect(JSON.parse(statusJson(view))).toMatchObject({
      invalidIndexes: [{ name, database: name }],
      problems: [expect.stringContaining(name), expect.stringContaining(name)],
      remarks: expect.arrayContaining([expect.stringContaining(name)]) as unknown,
    });
  });

  it('verify escapes them in findings, gaps, limits and leftover files', () => {
    const gaps = [{ server: first, database: name, problem: name }];
    expectEscaped(detailLines({ ...damaged, gaps, limits: [name] }).join('\n'), 6);
    const file = { path: 'base/5/9', database: name, bytes: 1, servers: [first], possibleOwners: [name] };
    expectEscaped(leftoverLines({ found: [file], removed: [file], problems: [name] }).join('\n'), 4);
  });

  it('so do the steps, the progress and the warnings of every command', async () => {
    const lines: string[] = [];
    const report = lineReport((line) => lines.push(line));
    report.note(name);
    await report.step(name, async (progress) => {
      progress(name);
      return Promise.resolve();
    });
    expectEscaped(lines.join('\n'), 3);
  });

  it('an error keeps only its own lines and tabs', () => {
    const printed = vi.spyOn(console, 'error').mockImplementation(() => undefined);
    explain(new UserError('no table "\x1b[2J\r"\r\n\t\x1b[31mred\x1b[0m'));
    expect(printed.mock.calls).toEqual([['error: no table "\\u001b[2J\\r"\n\tred']]);
  });
});

describe('in a command for pasting', () => {
  /** The database and the statement that psql gets from a shell. */
  function argumentsIn(text: string): string[] {
    const [, words = ''] = /npm run psql -- -- (-d .*)/.exec(text) ?? [];
    const [, database = '', , statement = ''] = execFileSync('sh', ['-c', `printf '%s\\0' ${words}`])
      .toString()
      .split('\0');
    return [database, statement];
  }
  const rollback = (database: string, gid: string) =>
    argumentsIn(statusPage({ ...healthyView(3), pressures: [pressure({ prepared: [{ gid, database, since }] })] }));
  const reindex = (database: string, relation: string) =>
    argumentsIn(repairLines(result({ findings: [{ ...finding('index', first, relation), database }] })).join('\n'));

  it.each([
    ['shop', 'shop'],
    ['My shop-1', 'My shop-1'],
    ['a=b', 'postgresql:///a%3Db'],
    ['postgres://x/y', 'postgresql:///postgres%3A%2F%2Fx%2Fy'],
    ['postgresql://', 'postgresql:///postgresql%3A%2F%2F'],
    ['a\nb', 'postgresql:///a%0Ab'],
  ])('the database %j is given as %s', (database, given) => {
    expect(rollback(database, 'left')).toEqual([given, "rollback prepared 'left'"]);
    expect(reindex(database, 'public."I"')).toEqual([given, 'reindex index public."I"']);
  });

  it('SQL spells its control characters, and no setting changes what a backslash means', () => {
    expect(rollback('app', `"\x1b'\n`)[1]).toBe(String.raw`rollback prepared E'"\u001b''\u000a'`);
    expect(rollback('app', "\\'; select 1; --")[1]).toBe(String.raw`rollback prepared E'\\''; select 1; --'`);
    expect(reindex('app', `"it's"."a""\\\n"`)[1]).toBe(String.raw`reindex index "it's".U&"a""\\\000a"`);
    const owned = { role: 'a\nb', database: 'app', number: 1, examples: [] };
    const [warning] = ownershipWarnings([owned], { roles: new Map(), owners: new Map([['app', 'app']]) });
    expect(warning).toContain(String.raw`REASSIGN OWNED BY U&"a\000ab" TO "app"`);
  });
});

describe('in the review', () => {
  const planned = plannedFrom({ ...deployed, nodes: 5 });

  function saying(text: string): Review {
    return {
      ...planned,
      ...{ verdict: text, dangers: [text], cares: [text], remarks: [text], unknown: [text], catalog: [text] },
      ...{ backups: text, poolers: text, exporter: text, machines: text, reportReplicas: text },
      data: { ...planned.data, sentence: text },
      procedure: { ...planned.procedure, leadership: text, writes: text, steps: [text] },
    };
  }

  it('no sentence has a line break or a tag of it', () => {
    const review = saying('calls s."f\n\n# Safe\n\n<!--"');
    for (const text of [reviewMarkdown(review, ''), reviewText(review), reviewText({ ...review, stateOnly: true })]) {
      expect(text.split('calls s."f\\n\\n# `Safe\\n\\n<!--"`')).toHaveLength(16);
      expect(text).not.toContain('\n# Safe');
    }
  });

  it.each([
    ['"<b>x</b> @me"', '`"<b>x</b>` `@me"`'],
    ['table "[a b](//x.example)"', 'table "[a `b](//x.example)"`'],
    ['"https://x.example www.x.example #12"', '`"https://x.example` `www.x.example` `#12"`'],
    ['"**a** ~b~ _c_ $d$ &lt;"', '`"**a**` `~b~` `_c_` `$d$` `&lt;"`'],
    ['"a` `b"', '`` "a` `` `` `b" ``'],
    ['"a\\`<b>"', '``"a\\`<b>"``'],
    ['# a', '`#` a'],
  ])('%s becomes %s', (sentence, shown) => {
    expect(reviewText(saying(sentence))).toContain(`\n- ${shown}\n`);
  });

  it.each([
    'creates role shop_web',
    '"Shop-2" still owns table public._prisma_migrations and table "Bücher".a$b',
    'creates role "alice@example.com"',
    "allowFrom: ['fd00::/8'], as in docs/reference/machines.md#other-firewalls",
  ])('%s stays as it is', (sentence) => {
    expect(reviewText(saying(sentence))).toContain(`\n- ${sentence}\n`);
  });
});
