/** Groups that a recovery has replaced, and volumes that were put back. The members run without PostgreSQL. */
import { afterEach, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { leading, MemberGroup, unavailable, type Member } from './member-group.js';

const deadline = 20_000;

let group: MemberGroup;

afterEach(({ task }) => {
  if (task.result?.state === 'fail') for (const { id, said } of group.members) console.error(`node ${id}:`, said);
  group.remove();
});

/** Three members that know the id of their group, and may all be elected. */
async function form(environment: readonly string[] = []): Promise<void> {
  group = await MemberGroup.create(3, undefined, environment);
  await group.member(1).shows('that it leads', (s) => s.role === leading && s.barrier === s.term, deadline);
  group.member(1).tell('promote');
  for (const member of group.members) await member.shows('the record', (s) => s.history.length > 0 && s.group !== '');
  group.member(1).tell('retire');
}

async function kill(...ids: number[]): Promise<void> {
  const members = ids.map((id) => group.member(id));
  group.signal('KILL', members);
  await eventually('their end', () => members.every(({ ended }) => ended), Boolean, deadline);
}

async function recover(id: number): Promise<Member> {
  group.write(id, 'recover', 'term=40\n');
  const member = await group.startWaiting(id);
  await member.shows('its new group', (s) => s.role === leading && s.barrier === s.term, deadline);
  await eventually(
    'the end of its recovery',
    () => group.files(id),
    (files) => !files.includes('recover'),
    deadline,
  );
  return member;
}

/** Starts a member that is going to end. @returns what it has said */
async function lastWordsOf(id: number): Promise<string> {
  const early = await group.start(id).then(() => undefined, String);
  if (early !== undefined) return early;
  await eventually(`node ${id} to end`, () => group.member(id).ended, Boolean, deadline);
  return group.member(id).said.join('\n');
}

describe('R38: a server of a group that was replaced', () => {
  it('stops for good, also after two recoveries, and passes the proof on', async () => {
    await form();
    await kill(1, 2, 3);
    await recover(2);
    await kill(2);
    const survivor = await recover(2);
    expect(await lastWordsOf(1)).toContain('node 2 has proof that a recovery replaced');
    expect(await survivor.status()).toMatchObject({ role: leading });

    await kill(2);
    await group.start(1);
    expect(await lastWordsOf(3)).toContain('node 1 has proof that a recovery replaced');
    expect(await group.member(1).status()).toMatchObject({ role: unavailable, group: '' });
  });

  it('is not stopped by a group that was recovered from the same one', async () => {
    await form();
    await kill(1, 2, 3);
    const sides = [await recover(1), await recover(2)] as const;
    sides[0].tell('meet 2');
    for (const side of sides) await side.shows('the other side', ({ present }) => present.length === 1);
    // a third server's proof comes after theirs would have
    expect(await lastWordsOf(3)).toContain('has proof that a recovery replaced');
    for (const side of sides) expect(await side.status()).toMatchObject({ role: leading });
  });

  it('gets the proof although its id is dialled at another address, also over TLS', async () => {
    await form(['MEMBER_LINKS=require']);
    await kill(1, 2, 3);
    const survivor = await recover(2);
    survivor.tell('displace 1');
    await survivor.status();
    expect(await lastWordsOf(1)).toContain('node 2 has proof that a recovery replaced');
  });

  it('gets the proof from a server that was added after the recovery', async () => {
    await form();
    await kill(1, 2, 3);
    const survivor = await recover(2);
    group.run('rm -r /tmp/data3');
    const added = await group.startWaiting(3);
    survivor.tell('meet 3');
    survivor.tell('add 3');
    const { configuration } = await survivor.shows('the learner', (s) => s.committed && s.peers.length === 2);
    await added.shows('that it has joined', ({ role }) => {
      survivor.tell(`invite 3 ${configuration} ${'3'.padStart(32, '0')}`);
      return role !== unavailable;
    });
    const lineage = group.file(2, 'lineage');
    await eventually('its lineage', () => group.file(3, 'lineage') === lineage, Boolean, deadline);
    await kill(2);
    expect(await lastWordsOf(1)).toContain('node 3 has proof that a recovery replaced');
  });
});

describe('R39: a member', () => {
  /** Waits until each of them has stored three more marks, so that the others have heard and stored one. */
  async function marksPass(...ids: number[]): Promise<void> {
    const sums = () => ids.map((id) => group.run(`cat /tmp/data${id}/marks 2>/dev/null | cksum`));
    for (let round = 0; round < 4; round += 1) {
      const before = sums();
      await eventually('new marks', sums, (now) => now.every((sum, at) => sum !== before[at]), deadline);
    }
  }

  it('whose directory was copied while it ran, and put back, is told so by a peer that has restarted too', async () => {
    await form();
    await marksPass(1, 2, 3);
    group.signal('STOP', [group.member(2)]);
    group.run('cp -a /tmp/data2 /tmp/snapshot');
    group.signal('CONT', [group.member(2)]);
    await marksPass(2, 3);
    await kill(1, 2, 3);
    group.run('rm -r /tmp/data2; mv /tmp/snapshot /tmp/data2');
    // alone, it counts on past the mark that the others recall
    await group.start(2);
    await marksPass(2);
    await marksPass(2);
    await kill(2);
    await group.start(3);
    const { term } = await group.member(3).status();
    expect(await lastWordsOf(2)).toContain('lost: its volume was put back from a snapshot or a copy: node 3');
    expect(await group.member(3).status()).toMatchObject({ term, leader: 0 });
  });

  it('keeps its vote after kills at any moment, and without its file of marks', async () => {
    await form();
    await marksPass(1, 2, 3);
    await kill(1);
    const scripts = ['true', 'true', 'rm marks', 'true', 'truncate -s 100 marks', 'true'];
    for (const script of scripts) {
      await kill(2);
      group.run(`cd /tmp/data2; ${script}`);
      await group.start(2);
      await group.member(2).shows('a majority with it', ({ quorum }) => quorum, deadline);
    }
  });
});
