/** TLS is turned on in a running group, step by step (core/links.h). The members run without PostgreSQL. */
import { describe, expect, it } from 'vitest';
import { eventually, wide } from '../../support/eventually.js';
import { shareServers } from '../../support/shared-servers.js';
import { leading, MemberGroup, type Member } from './member-group.js';

/** Long enough that an earlier election can only have the cause under test. */
const electionTimeout = 3_000;
/** For each of two peers: libraft's stream and the peer connection, in both directions. */
const allStreams = 8;

let group: MemberGroup;

describe('three members that turn on TLS', () => {
  shareServers(async ({ own }) => {
    group = own(await MemberGroup.create(3, electionTimeout, ['MEMBER_LINKS=accept'], wide));
    await group.promote(group.member(1));
  });

  const step = async (member: Member, links: string) => {
    member.tell(`links ${links}`);
    await member.shows(`links ${links}`, (status) => status.links === links);
    expect(group.file(member.id, 'links.used')).toBe(`${member.pid} ${links}\n`);
  };

  it('begin in plain text', async () => {
    for (const member of group.members)
      await member.shows('plain streams only', ({ plain, tunnels }) => plain === allStreams && tunnels === 0);
  });

  const stepAll = async (links: string) => {
    for (const member of group.members) await step(member, links);
    for (const member of group.members) {
      const status = await member.shows(
        `TLS only after the step ${links}`,
        ({ plain, tunnels, connected }) => plain === 0 && tunnels === allStreams && connected === 2,
      );
      expect(status).toMatchObject({ term: 1, leader: 1, refused: 0 });
    }
  };
  /** Members that replace those of a failed case begin in plain text again. */
  const requireTls = async () => {
    if ((await group.member(1).status()).links === 'require') return;
    await stepAll('dial');
    await stepAll('require');
  };

  it('have only streams with TLS after the steps dial and require, and no election', requireTls);

  it('keep their step if the file cannot be used', async () => {
    await requireTls();
    group.member(2).tell('links none');
    expect((await group.member(2).status()).links).toBe('require');
    await eventually(
      'the reason',
      () => group.member(2).said.join('\n'),
      (said) => said.includes('stay as they are'),
      wide,
    );
    await step(group.member(2), 'require');
  });

  it('replace a killed leader because its link was closed, and refuse its return in plain text', async () => {
    await requireTls();
    const followers = [group.member(2), group.member(3)];
    group.signal('KILL', [group.member(1)]);
    const look = async () => (await Promise.all(followers.map((one) => one.status()))).find((s) => s.role === leading);
    expect((await eventually('another leader', look, Boolean, wide))?.term).toBe(2);
    const said = () => followers.flatMap((one) => one.said).join('\n');
    const verdict = /node 1, the leader, is taken for dead: .* after its link was closed/;
    await eventually('the verdict on the leader', said, (text) => verdict.test(text), wide);

    await group.start(1);
    await group.member(2).shows('a refusal', ({ refused }) => refused > 0);
    expect((await group.member(1).status()).connected).toBe(0);
    await step(group.member(1), 'dial');
    await group.member(1).shows('both peers', ({ connected, term }) => connected === 2 && term === 2);
  });
});

describe('members with TLS whose ids begin at 2', () => {
  shareServers(async ({ own }) => {
    group = own(await MemberGroup.create(3, electionTimeout, ['MEMBER_LINKS=require', 'WITHOUT_NODE_1=yes'], wide));
  });

  it('form a group of themselves, which the lowest id leads', async () => {
    await group.promote(group.member(2), { members: [group.member(2), group.member(3)] });
    const { peers, leader, term } = await group.member(3).status();
    expect({ ids: peers.map(({ id }) => id), leader, term }).toEqual({ ids: [2, 3], leader: 2, term: 1 });
  });
});
