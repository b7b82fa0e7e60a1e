/** Key rotation in a running group. core/keys.h explains why each step must finish everywhere before the next. */
import { createHmac } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { shareServers } from '../../support/shared-servers.js';
import { MemberGroup, type Member } from './member-group.js';

const ids = [1, 2, 3];
const first = 'k';
const steps = ['kn', 'nk', 'n'];

describe('three members whose key is changed', () => {
  let group: MemberGroup;
  /** The keys of each member. */
  const held = new Map(ids.map((id) => [id, first]));
  /** A restart replaces a member in the group, and with it what it has said. */
  const killed: Member[] = [];
  shareServers(async ({ own }) => {
    group = own(await MemberGroup.create(ids.length, undefined, [], wide));
    await group.member(1).shows('a lease', ({ lease }) => lease > 0);
    group.member(1).tell('promote');
    for (const member of group.members) await member.shows('a promotion', ({ heartbeat }) => heartbeat.promotion !== 0);
  });

  const fingerprints = (letters: string) =>
    Array.from(letters).map((letter) =>
      createHmac('sha256', Buffer.alloc(32, letter)).update('pgraft key fingerprint').digest('hex').slice(0, 8),
    );
  const allConnected = async () => {
    for (const member of group.members)
      await member.shows('its peer connections with both', ({ connected }) => connected === 2);
  };
  /** All members agree on the term and the leader. */
  const allFollow = () =>
    eventually(
      'one leader of all',
      async () => Promise.all(group.members.map(async (member) => member.status())),
      (all) => all.every(({ term, leader }) => leader !== 0 && leader === all[0]?.leader && term === all[0].term),
      wide,
    );
  /** A restart forces new greetings in both directions. The leader may change. */
  const comesBack = async (id: number) => {
    killed.push(group.member(id));
    group.signal('KILL', [group.member(id)]);
    await group.startWithKeys(id, held.get(id) ?? '');
    await allConnected();
    await allFollow();
  };

  it('tell which key they hold, by its fingerprint', async () => {
    for (const member of group.members) expect((await member.status()).keys).toEqual(fingerprints(first));
  });

  it('authenticate each other at each step, also after a restart, and then refuse the former key', async () => {
    for (const letters of steps) {
      for (const id of ids) {
        const member = group.member(id);
        member.tell(`keys ${letters}`);
        const { term } = await member.shows('the keys', ({ keys }) => keys.join() === fingerprints(letters).join());
        held.set(id, letters);
        await allConnected();
        expect((await member.status()).term, `the term after "${letters}" on node ${id}`).toBe(term);
        await comesBack((id % ids.length) + 1);
      }
    }
    for (const { id, said } of [...killed, ...group.members])
      expect(said.join('\n'), `node ${id}`).not.toContain('not authenticated');

    group.signal('KILL', [group.member(3)]);
    const outdated = await group.startWithKeys(3, first);
    const others = [group.member(1), group.member(2)];
    for (const member of [outdated, ...others]) await member.shows('a refusal', ({ refused }) => refused > 0);
    expect((await outdated.status()).connected).toBe(0);
    expect(outdated.said.join('\n')).toContain('refused: not authenticated');
    await outdated.shows('that it has no leader', ({ leader, quorum }) => leader === 0 && !quorum);
  });
});
