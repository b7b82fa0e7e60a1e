import { describe, expect, it } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import type { Following, Promotion, Site } from '../../../../../scripts/access/site.js';
import { electionOf, endOf, newestOf } from '../../../../../scripts/operations/sites/end-of-wal.js';
import { canBeginAgain, chooseDonor } from '../../../../../scripts/operations/sites/form-group.js';
import { forcedText } from '../../../../../scripts/operations/cutover/promote.js';
import { siteRefusal } from '../../../../../scripts/operations/sites/rules.js';
import { forkAfter } from '../../../../../scripts/operations/sites/undo-gap.js';

const backup = { s3: { bucket: 'backups', endpoint: 's3.example.com' } };
const standby = { backup, standbyOf: { cluster: 'east' } };

describe('standbyOf', () => {
  it.each([
    [{ backup, standbyOf: { cluster: 'pgraft' } }, /standbyOf = .*this cluster's own prefix/],
    [{ backup: true, standbyOf: { cluster: 'east' } }, /it reads an S3 store, and names none/],
    [{ backup, standbyOf: { cluster: 'east', delay: '1 month' } }, /"1 month" .*such as 30min or 1h/],
  ])('is refused in %j', (context, mistake) => {
    expect(() => parseSettings({ context })).toThrow(mistake);
  });
});

describe('a deploy', () => {
  const refusal = (context: Record<string, unknown>, site: Site) =>
    siteRefusal(hookCluster(parseSettings({ context }), 'image:1'), site);
  const following = { source: 'east' } as Following;
  const demotion = { id: 'a', target: 'east', voters: [1, 2, 3] };

  it('promotes no standby cluster, and waits for a promotion that is accepted', () => {
    expect(refusal(standby, { following })).toBeUndefined();
    expect(refusal({}, { following })).toContain('a deploy never promotes a cluster');
    const promotion = { id: 'a', source: 'east', stage: 'accepted' } as const;
    expect(refusal(standby, { following, promotion })).toContain('is not finished');
  });

  it('removes no server of a demoted cluster while that may have the only copy of a commit', () => {
    expect(refusal({}, { demotion })).toContain('is demoted in favour of cluster east');
    expect(refusal(standby, { demotion })).toBeUndefined();
    expect(refusal({ ...standby, nodes: 2 }, { demotion })).toContain('is demoted');
    expect(refusal({ ...standby, nodes: 2 }, { demotion: { ...demotion, promotedAt: 1 } })).toBeUndefined();
  });
});

describe("the end of a demoted cluster's WAL", () => {
  const server = (id: number, term: number, lsn: string, data = 'whole') => ({
    id,
    container: `server${id}`,
    value: `data=${data}\nterm=${term}\nlsn=${lsn}\nraft_term=${term}`,
  });
  const three = { voters: [1, 2, 3] };

  it('is that of the newest term, not the longest', () => {
    const servers = [server(1, 4, '1/0'), server(2, 5, '0/F000'), server(3, 5, '0/10000')];
    expect(newestOf(servers, three)).toMatchObject({ id: 3, lsn: '0/10000' });
  });

  it('does not grow when a server returns, because the archive may have a shorter copy of its segment', () => {
    const [primary, first, second] = [server(1, 5, '0/900'), server(2, 5, '0/800'), server(3, 5, '0/700')];
    const demotion = { ...three, end: { id: 2, term: 5, lsn: '0/800' } };
    expect(endOf([primary, first, second], demotion)).toMatchObject({ id: 2, lsn: '0/800' });
    expect(endOf([primary, second], demotion)).toMatchObject({ id: 1, lsn: '0/800' });
    expect(endOf([server(1, 6, '0/900'), first], demotion)).toMatchObject({ id: 2, lsn: '0/800' });
  });

  it('keeps a server with more WAL out of the election after an undo, unless a majority needs it', () => {
    const demotion = { ...three, end: { id: 2, term: 5, lsn: '0/800' } };
    const late = (...others: ReturnType<typeof server>[]) =>
      electionOf([server(1, 5, '0/900'), ...others], demotion).late.map(({ id }) => id);
    expect(late(server(2, 5, '0/800'), server(3, 5, '0/700'))).toEqual([1]);
    expect(late(server(2, 6, '0/A00'), server(3, 6, '0/A00'))).toEqual([]);
    expect(electionOf([server(1, 6, '0/900'), server(2, 5, '0/800'), server(3, 5, '0/700')], demotion)).toMatchObject({
      electors: [{ id: 2 }, { id: 3 }],
      late: [{ id: 1 }],
    });
    expect(late(server(2, 5, '0/800'), server(3, 5, '0/700', 'doubtful'))).toEqual([]);
  });

  it('begins that election with a bare majority of voters, which cannot do without the newest', () => {
    const servers = [server(1, 5, '0/700'), server(2, 5, '0/800'), server(3, 5, '0/900'), server(4, 5, '0/900')];
    expect(electionOf(servers, { ...three, end: { id: 3, term: 5, lsn: '0/900' } })).toMatchObject({
      electors: [{ id: 3 }, { id: 2 }],
      others: [{ id: 1 }, { id: 4 }],
      late: [],
    });
  });

  it.each([
    ['before it', '0/2FFFFF0', false],
    ['at it', '0/3000800', false],
    ['later in its segment', '0/3FFFFF8', false],
    ['in the next segment', '0/4000000', true],
    ['at an unknown place', '0/0', undefined],
  ])('tells whether a gap follows, when the next timeline forks %s', (_, fork, leavesGap) => {
    const promotions = `# a comment\n2 5 0/1000000 1 1\n3 10 ${fork} 2 2\n4 11 0/9000000 3 1\n`;
    expect(forkAfter({ term: 5, lsn: '0/3000800' }, { promotions, segmentBytes: 2 ** 24 })).toEqual(
      leavesGap === undefined ? undefined : { timeline: 3, leavesGap },
    );
  });

  it('is that of the others when its server has failed since', () => {
    const demotion = { ...three, end: { id: 1, term: 5, lsn: '0/900' } };
    expect(endOf([server(2, 5, '0/800'), server(3, 5, '0/700')], demotion)).toMatchObject({ id: 2, lsn: '0/800' });
  });

  it('is not known without a majority of voters with whole data', () => {
    expect(newestOf([server(1, 5, '0/9'), server(2, 5, '0/9', 'doubtful')], three)).toBeUndefined();
    expect(newestOf([server(1, 5, '0/9'), server(4, 5, '0/9')], three)).toBeUndefined();
  });
});

describe('the donor', () => {
  const ends = [
    { id: 3, timeline: 2, lsn: '0/10000' },
    { id: 2, timeline: 2, lsn: '0/10000' },
    { id: 1, timeline: 2, lsn: '0/F000' },
  ];

  it('is the first of those that have come furthest', () => {
    expect(chooseDonor(ends, { kind: 'planned', limit: '0/10000' })?.id).toBe(2);
  });

  it('may lack WAL only if the promotion is forced', () => {
    expect(chooseDonor(ends, { kind: 'planned', limit: '0/10008' })).toBeUndefined();
    expect(chooseDonor(ends, { kind: 'forced', limit: '0/10008' })?.id).toBe(2);
  });
});

describe('the group of a lost donor', () => {
  it.each([
    [3, [1, 2, 3], [2, 3], true],
    [3, [1, 2, 3], [3], false],
    [3, [2, 3], [1, 3], true],
    [5, [1, 2, 3], [3, 4, 5], false],
    [5, [1, 2, 3], [2, 3, 4], true],
  ])('of %i servers, with the founders %j, is replaced by %j: %s', (count, founders, waiting, isReplaced) => {
    const donor = { id: founders[0] ?? 0, timeline: 1, lsn: '0/1', founders };
    const servers = waiting.map((id) => ({ id }));
    expect(canBeginAgain(servers, { cluster: { nodes: Array.from({ length: count }) }, donor })).toBe(isReplaced);
  });
});

describe('a forced promotion', () => {
  const plan = { kind: 'forced', limit: '0/20', lastCommit: { at: 2_000, isExact: true } };
  const text = (donor: object) => forcedText('west', { source: 'east', plan, donor } as Promotion);

  it('names its last commit, and claims no more than it knows', () => {
    expect(text({ lsn: '0/20' })).toMatch(/is of 1970-01-01T00:00:02.000Z[^]*east may still accept writes/);
    expect(text({ lsn: '0/10', lastCommit: 1_000 })).toContain('is of 1970-01-01T00:00:01.000Z');
    expect(text({ lsn: '0/10' })).toContain('is from before 1970-01-01T00:00:02.000Z');
  });
});
