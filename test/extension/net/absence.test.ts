/** R41: a leader keeps its term, without a lease, while an announced vote is away. The members run without PostgreSQL. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { leading, MemberGroup, type Member } from './member-group.js';

const electionTimeout = 1_000;
const longestAbsence = 30 * electionTimeout;

describe('a leader with one of its two followers dead, over TLS', () => {
  let group: MemberGroup;
  let leader: Member;
  let dead: Member;
  let other: Member;
  let term: number;

  beforeAll(async () => {
    group = await MemberGroup.create(3, electionTimeout, ['MEMBER_LINKS=require']);
    await group.promote(group.member(1), { leaseWithin: 15_000 });
    group.member(1).tell('retire');
  });
  afterAll(() => {
    group.remove();
  });
  beforeEach(async () => {
    const look = async () => Promise.all(group.members.map(async (member) => member.status()));
    const all = await eventually(
      'all to follow one leader',
      look,
      (seen) =>
        seen.some(({ lease, now }) => lease > now) &&
        seen.every(({ connected, heartbeat }) => connected === 2 && heartbeat.term > 0),
      15_000,
    );
    leader = group.member(all.findIndex(({ lease, now }) => lease > now) + 1);
    [dead, other] = group.members.filter((member) => member !== leader) as [Member, Member];
    group.signal('KILL', [dead]);
    ({ term } = await leader.shows('a dead follower', ({ peers }) => peers.some(({ reachable }) => !reachable)));
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') for (const { id, said } of group.members) console.error(`node ${id}:`, said);
    for (const { id, ended } of group.members) if (ended) await group.start(id);
  });

  async function moveSlowly(): Promise<void> {
    group.member(other.id).tell('move');
    const seen = await leader.shows(
      'that it has no lease for three timeouts',
      ({ role, lease, now }) => role !== leading || now > lease + 3 * electionTimeout,
      10_000,
    );
    expect(seen).toMatchObject({ role: leading, term, quorum: false });
    expect(seen.awaited).toBeGreaterThan(seen.now);
    await group.start(other.id);
    const back = await leader.shows('that it waits no more', ({ awaited, now }) => awaited < now, 10_000);
    expect(back).toMatchObject({ role: leading, term });
    expect(back.lease).toBeGreaterThan(back.now);
  }

  it('keeps its term each time that the other moves its vote', async () => {
    await moveSlowly();
    await moveSlowly();
  });

  it('steps down as ever when the other dies after its return', async () => {
    await moveSlowly();
    group.signal('KILL', [group.member(other.id)]);
    await leader.shows('that it leads no more', ({ role }) => role !== leading, longestAbsence / 3);
  });

  it('steps down when the vote does not come back', async () => {
    const { now: since } = await leader.status();
    other.tell('move');
    const { now } = await leader.shows('that it leads no more', ({ role }) => role !== leading, 2 * longestAbsence);
    expect(now - since).toBeGreaterThanOrEqual(longestAbsence);
  }, 90_000);
});
