/** Elections on disks whose syncs take half of the election timeout. The members run without PostgreSQL. */
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { MemberGroup, type Member } from './member-group.js';

describe('three members on slow disks', () => {
  let group: MemberGroup;

  beforeAll(async () => {
    group = await MemberGroup.create(3);
    await group.promote(group.member(1), { leaseWithin: 15_000 });
    group.run('touch /tmp/slow-syncs');
    for (const member of group.members) await member.shows('a slow disk', ({ sync }) => sync >= 500, 15_000);
  });
  afterAll(() => {
    group.remove();
  });
  afterEach(({ task }) => {
    if (task.result?.state === 'fail') for (const { id, said } of group.members) console.error(`node ${id}:`, said);
  });

  async function leaderAmong(members: readonly Member[]): Promise<{ leader: Member; term: number }> {
    const look = async () => Promise.all(members.map(async (member) => member.status()));
    const all = await eventually('a lease', look, (seen) => seen.some(({ lease, now }) => lease > now), 30_000);
    const index = all.findIndex(({ lease, now }) => lease > now);
    return { leader: members[index] as Member, term: all[index]?.term ?? 0 };
  }
  const others = (than: Member) => group.members.filter((member) => member !== than);

  it('need one term for a transfer of leadership', async () => {
    const { leader, term } = await leaderAmong(group.members);
    const [candidate] = others(leader) as [Member];
    leader.tell(`transfer ${candidate.id}`);
    const next = await leaderAmong(others(leader));
    expect({ id: next.leader.id, term: next.term }).toEqual({ id: candidate.id, term: term + 1 });
  });

  it('elect another leader when theirs is killed', async () => {
    const { leader, term } = await leaderAmong(group.members);
    group.signal('KILL', [leader]);
    expect((await leaderAmong(others(leader))).term).toBe(term + 1);
  });
});

it('a candidate on a fast disk gets the vote of a member on a slow one', async () => {
  const group = await MemberGroup.create(3, 1_000, [], 30_000);
  onTestFinished(() => {
    group.remove();
  });
  const [leader, fast, slow] = group.members as [Member, Member, Member];
  await group.promote(leader);
  group.run(`touch /tmp/slow-syncs-${slow.pid}`);
  await slow.shows('a slow disk', ({ sync }) => sync >= 500);
  group.signal('KILL', [leader]);
  const elected = await fast.shows('another leader', (status) => ![0, leader.id].includes(status.leader));
  expect(elected.term).toBeGreaterThan(1);
});
