/** A candidate that reaches no majority. The members run without PostgreSQL. */
import { expect, it, onTestFinished } from 'vitest';
import { wide } from '../../support/eventually.js';
import { MemberGroup, type MemberStatus } from './member-group.js';

/** Long enough for the leader to begin a transfer after it has lost its majority. */
const electionTimeout = 3_000;
const others = 4;

it('stops raising the term, which would keep the voters that it reaches from electing another', async () => {
  const group = await MemberGroup.create(others + 1, electionTimeout, [], wide);
  onTestFinished(() => {
    group.remove();
  });
  const [leader, candidate, away] = [group.member(1), group.member(2), group.members.slice(2)];
  await group.promote(leader);

  const { term: before } = await leader.status();
  group.signal('STOP', away);
  // a transfer has no pre-vote
  leader.tell(`transfer ${candidate.id}`);
  let first = await candidate.shows('a new term', ({ term }) => term > before);
  const asksInOneTerm = (status: MemberStatus) => {
    if (status.term !== first.term) first = status;
    return status.asked - first.asked >= 2 * others;
  };
  await candidate.shows('two campaigns that raise no term', asksInOneTerm, 15 * electionTimeout);

  group.signal('CONT', away);
  const { leader: next } = await candidate.shows('a leader', (status) => status.leader !== 0);
  expect((await group.member(next).shows('a lease', ({ lease, now }) => lease > now)).term).toBeGreaterThan(before);
});
