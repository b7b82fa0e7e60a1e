import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { refuseUnlessAgreed } from '../../../../scripts/operations/members/expect-agreement.js';
import { repairLines } from '../../../../scripts/verify/repair.js';
import { outcomeOf, withOpenFindings, type Finding, type Gap } from '../../../../scripts/access/verification.js';
import { finding, first, primary, result, second } from '../verify/results.js';

describe('an earlier finding', () => {
  const old = finding('index', first, 'public.by_id');
  const after = (gap: Omit<Gap, 'problem'>) =>
    outcomeOf(withOpenFindings(result({ gaps: [{ ...gap, problem: 'no answer' }] }), result({ findings: [old] })));

  it('is cleared by a run that checks everything', () => {
    expect(outcomeOf(withOpenFindings(result(), result({ findings: [old] })))).toBe('passed');
  });

  it('stays when its database no longer allows connections', () => {
    expect(withOpenFindings(result(), result({ findings: [old] }), ['app']).findings).toEqual([old]);
  });

  it.each<[string, Omit<Gap, 'problem'>]>([
    ['its server', { server: first }],
    ['its database', { server: first, check: 'table', database: 'app' }],
    ['its table', { server: first, check: 'table', database: 'app', relation: 'public.account' }],
    ['itself', old],
  ])('stays when %s could not be checked', (_, gap) => {
    expect(after(gap)).toBe('failed');
  });

  it.each<[string, Omit<Gap, 'problem'>]>([
    ['another server', { server: second }],
    ['another database', { server: first, check: 'table', database: 'other' }],
    ['the WAL', { server: first, check: 'wal' }],
  ])('is cleared when only %s could not be checked', (_, gap) => {
    expect(after(gap)).toBe('incomplete');
  });
});

describe('the repair', () => {
  const commands = (findings: readonly Finding[], gaps: Gap[] = []) =>
    repairLines(result({ findings: [...findings], gaps })).flatMap((line) => /^ {2}(.*)/.exec(line)?.[1] ?? []);
  const reinit = (server: string) => `npm run reinit -- ${server}`;

  it('of a damaged standby is a new copy', () => {
    expect(commands([finding('pages', first)])).toEqual([reinit(first)]);
  });

  it('of a damaged primary begins with a switchover to a server that was checked and is sound', () => {
    const gap = { server: first, problem: 'it does not answer' };
    expect(commands([finding('table', primary)], [gap])).toEqual([`npm run switchover -- ${second}`, reinit(primary)]);
  });

  it('never replaces a standby with a copy of a damaged primary, though they differ', () => {
    const findings = [
      finding('contents', first),
      finding('contents', second),
      finding('pages', primary, 'public.other'),
    ];
    expect(commands(findings).slice(1)).toEqual([`npm run switchover -- ${first}`, reinit(primary)]);
  });

  it('replaces no server when all are damaged', () => {
    expect(commands([primary, first, second].map((server) => finding('table', server)))).toEqual([]);
  });

  it('of an index is to rebuild it, also if one of its pages is damaged', () => {
    const findings = [finding('pages', primary, 'public.by_id'), finding('index', primary, 'public.by_id')];
    expect(commands(findings)).toEqual(['npm run psql -- -- -d app -c "reindex index public.by_id"']);
  });

  it('of a difference offers both sides, even against a majority', () => {
    expect(commands([{ ...finding('contents', first), row: '(4,1)' }])).toEqual([
      `npm run psql -- ${first} -- -d app -c "select * from only public.account where ctid = '(4,1)'"`,
      `npm run psql -- ${second} -- -d app -c "select * from only public.account where ctid = '(4,1)'"`,
      reinit(first),
      `npm run switchover -- ${first}`,
    ]);
  });

  it('reads nothing on a primary that is alone in differing', () => {
    const reads = commands([finding('contents', first), finding('contents', second)]).filter((one) =>
      one.includes('psql'),
    );
    expect(reads).toEqual([`npm run psql -- ${first} -- -d app -c "select * from only public.account"`]);
  });

  it('of a damaged primary prefers a standby that does not differ, and rebuilds indexes only afterwards', () => {
    const findings = [finding('index', first, 'public.by_id'), finding('contents', first), finding('pages', primary)];
    expect(commands(findings).slice(2)).toEqual([
      `npm run switchover -- ${second}`,
      reinit(primary),
      'npm run psql -- -- -d app -c "reindex index public.by_id"',
    ]);
  });

  it("of a primary's catalog is a switchover, although that database was read on no server", () => {
    const gaps = [primary, first, second].map((server) => ({
      server,
      database: 'app',
      problem: 'it is read no further',
    }));
    expect(commands([finding('pages', primary, 'pg_catalog.pg_class')], gaps)).toEqual([
      `npm run switchover -- ${first}`,
      reinit(primary),
    ]);
  });

  it('passes any name through a shell unchanged', () => {
    const name = `public."it's $(echo x) \`echo y\` \\ ""z"""`;
    const [command = ''] = commands([finding('index', first, name)]);
    const { stdout } = spawnSync('sh', ['-c', `npm() { shift 7; printf %s "$1"; }; ${command}`], { encoding: 'utf8' });
    expect(stdout).toBe(`reindex index ${name}`);
  });
});

describe('a deploy', () => {
  const judging = (changes: Parameters<typeof result>[0]) => () => {
    refuseUnlessAgreed(result(changes), [primary, first]);
  };

  it.each(['contents', 'table', 'index', 'pages'] as const)('stops when the %s of one server is wrong', (check) => {
    expect(judging({ findings: [finding(check, first)] })).toThrow(
      /^the servers do not hold the same data.*\n {4}Found:\n {4}- pgraft-replica1: /,
    );
  });

  it('stops when something could not be compared, and names the way around', () => {
    expect(judging({ gaps: [{ server: first, problem: 'no answer' }] })).toThrow(
      /could not be compared[^]*PGRAFT_SKIP_VERIFY=true/,
    );
  });

  it('removes a server that is down, unless it was seen to differ', () => {
    const gaps = [{ server: second, problem: 'it does not answer' }];
    expect(judging({ gaps })).not.toThrow();
    expect(judging({ gaps, findings: [finding('contents', second)] })).toThrow('do not hold the same data');
  });

  it('goes on despite damage that all servers share, or damaged WAL', () => {
    expect(judging({ findings: [primary, first, second].map((server) => finding('index', server)) })).not.toThrow();
    expect(judging({ findings: [finding('wal', first), finding('links', primary)] })).not.toThrow();
  });
});
