/** pgraft-voter votes for a member whose PostgreSQL is down, and does nothing more. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.js';
import { leading, MemberGroup, type Member, type MemberStatus } from './member-group.js';

const electionTimeout = 500;
const key = (letter: string): string => `${letter.charCodeAt(0).toString(16).repeat(32)}\n`;
const id = 3;

const compile = `gcc $CFLAGS -Wno-unused-parameter -D_GNU_SOURCE -DFRONTEND -I$(pg_config --includedir-server) \
  /images/server/pgraft/voter/*.c /images/server/pgraft/server/crypto.c /objects/*.o $(pkg-config --cflags --libs raft libuv openssl) \
  -L$(pg_config --pkglibdir) -lpgcommon -lpgport -lcrypto -o /tmp/pgraft-voter`;

const environment = `PGRAFT_NODE_ID=${id} PGRAFT_NAME=node${id} PGRAFT_LISTEN_ADDRESS=127.0.0.1:700${id} \
  PGRAFT_ADVERTISE_ADDRESS=127.0.0.1:700${id} PGRAFT_POSTGRES_SETTINGS="pgraft.election_timeout = '0.5s'"`;

/** What the entry point leaves where data is being rewound. */
const rejoin = `how rewind\nstate working\ndata whole\nnode 1\nhost host1\nport 5432\nterm 1\nuntil 0/100\nend 0/4000\n`;

let group: MemberGroup;
beforeAll(async () => {
  group = await MemberGroup.create(3, electionTimeout);
  group.run(compile);
  const first = await leader(() => group.members);
  first.tell('promote'); // from then on every voter may stand
  await first.shows('the promotion', ({ heartbeat }) => heartbeat.promotion > 0);
}, 180_000);
afterAll(() => {
  group.remove();
});
afterEach(async () => {
  group.run('pkill -x pgraft-voter || true');
  for (const member of group.members) if (member.ended) await group.start(member.id);
  await leader();
});

const log = (): string => group.file(id, 'voter.log');
/** Runs under a shell, because the voter exits with its parent. */
const begin = (): void => {
  group.begin(`cd /tmp/data${id}; env ${environment} /tmp/pgraft-voter . key 7 rejoin 2>>voter.log & wait`);
};

/** The voter takes the place of its member. */
async function takePlace(): Promise<void> {
  const member = group.member(id);
  group.signal('KILL', [member]);
  await eventually('the member to end', () => member.ended, Boolean, 5_000);
  for (const [name, text] of [
    ['key', key('k')],
    ['rejoin', rejoin],
    ['incarnation', `${String(id).padStart(32, '0')}\n`],
    ['voter.log', ''],
  ] as const) {
    group.write(id, name, text);
  }
  begin();
  await eventually('the voter to begin', log, (text) => text.includes('votes while PostgreSQL is away'), 5_000);
}

const living = (): Member[] => group.members.filter(({ ended }) => !ended);

async function leader(among = living): Promise<Member> {
  const statuses = async (): Promise<(readonly [Member, MemberStatus])[]> =>
    Promise.all(among().map(async (member) => [member, await member.status()] as const));
  const leads = ([, { role, quorum }]: readonly [Member, MemberStatus]): boolean => role === leading && quorum;
  const found = (await eventually('a leader', statuses, (all) => all.some(leads), 10_000)).find(leads);
  if (found === undefined) throw new Error('no leader');
  return found[0];
}

/** A node other than 3 leads. */
async function otherLeader(): Promise<Member> {
  await leader();
  group.signal('STOP', [group.member(id)]);
  const found = await leader(() => group.members.filter((member) => member.id !== id));
  group.signal('CONT', [group.member(id)]);
  return found;
}

/** The status code with which the process on port 8008 of the container answers. */
function statusOf(path: string): string {
  const ask = `exec 3<>/dev/tcp/127.0.0.1/8008; printf 'OPTIONS ${path} HTTP/1.0\\r\\n\\r\\n' >&3; head -n 1 <&3`;
  return group.run(`bash -c "${ask.replaceAll('$', '\\$')}"`).split(' ')[1] ?? '';
}

describe('pgraft-voter', () => {
  it('answers over HTTP that it is alive, and is nothing else', async () => {
    await otherLeader();
    await takePlace();
    const paths = ['/liveness', '/primary', '/replica', '/health', '/cluster', '/events', '/nothing'];
    expect(paths.map(statusOf)).toEqual(['200', '503', '503', '503', '503', '503', '404']);
  });

  it('keeps the majority of a leader whose only other server dies, and reports where its data ended', async () => {
    const first = await otherLeader();
    await takePlace();
    const other = living().filter((member) => member !== first);
    group.signal('KILL', other);
    await new Promise((resolve) => setTimeout(resolve, 3 * electionTimeout));
    const { role, quorum, lease, now, peers } = await first.status();
    expect({ role, quorum }).toEqual({ role: leading, quorum: true });
    expect(lease).toBeGreaterThan(now);
    expect(peers.find((peer) => peer.id === id)).toMatchObject({
      reachable: true,
      report: { end: 0x4000, entries: 0 },
    });
  });

  it('elects the only server that is left', async () => {
    const first = await otherLeader();
    await takePlace();
    group.signal('KILL', [first]);
    const [last] = living().filter((member) => member !== first);
    if (last === undefined) throw new Error('no member is left');
    const { term } = await last.shows(
      'another leader',
      (status) => status.quorum && [id, last.id].includes(status.leader),
      10_000,
    );
    // as a server does in each term: the voter may win the election, and passes leadership only to one that has reported
    last.tell(`report ${term} 20480 0`);
    expect(await leader()).toBe(last);
  });

  it('is elected where nobody else can be, and transfers leadership to a server that can be promoted', async () => {
    const first = await otherLeader();
    await takePlace();
    const other = living().filter((member) => member !== first);
    group.signal('KILL', other);
    await eventually('the other one to end', () => other.every(({ ended }) => ended), Boolean, 5_000);
    first.tell('promote'); // the other one does not have it in its log
    await first.shows('the promotion', ({ heartbeat }) => heartbeat.promotion > 0);
    group.signal('KILL', [first]);
    await eventually('the leader to end', () => first.ended, Boolean, 5_000);
    for (const { id: node } of other) await group.start(node);
    const [last] = living();
    if (last === undefined) throw new Error('nobody is left');
    const { term } = await last.shows('the voter leading', (status) => status.leader === id && status.quorum, 10_000);
    last.tell(`report ${term} 20480 0`);
    await last.shows('leadership', ({ role }) => role === leading);
  });

  it('ends at once when it is told to, and its member goes on with the same files', async () => {
    await otherLeader();
    await takePlace();
    const ms = group.run(`begun=$(date +%s%N); pkill -x pgraft-voter
      while pgrep -x pgraft-voter >/dev/null; do :; done; echo $((($(date +%s%N) - begun) / 1000000))`);
    expect(Number(ms)).toBeLessThan(1_000);
    await group.start(id);
    await group.member(id).shows('a leader', ({ quorum }) => quorum);
  });

  it('R41: tells the leader that its vote will be back', async () => {
    const first = await otherLeader();
    await takePlace();
    await first.shows('its report', ({ peers }) => peers.some((peer) => peer.id === id && peer.report.end === 0x4000));
    const { now } = await first.status();
    group.run('pkill -x pgraft-voter');
    await first.shows('that it waits', ({ awaited }) => awaited > now + 2 * electionTimeout);
  });

  it('is one at a time: a second one waits for the end of the first', async () => {
    await otherLeader();
    await takePlace();
    begin();
    await eventually(
      'two',
      () => group.run('pgrep -xc pgraft-voter').trim(),
      (count) => count === '2',
      5_000,
    );
    expect(log().match(/votes while/g)).toHaveLength(1);
    group.run('pkill -o -x pgraft-voter');
    await eventually(
      'the second to begin',
      () => log().match(/votes while/g)?.length,
      (count) => count === 2,
      5_000,
    );
  });

  it('takes keys that were changed', async () => {
    await otherLeader();
    await takePlace();
    group.write(id, 'key', key('n') + key('k'));
    group.run('pkill -HUP -x pgraft-voter');
    await eventually('the keys', log, (text) => /the key \w+ is in use, and \w+ is accepted as well/.test(text), 5_000);
  });

  it.each(['lost', 'removed', 'recover', 'superseded'])('does not vote with state that is %s', async (mark) => {
    await otherLeader();
    const member = group.member(id);
    group.signal('KILL', [member]);
    await eventually('the member to end', () => member.ended, Boolean, 5_000);
    group.write(id, 'voter.log', '');
    group.write(id, mark, 'yes\n');
    begin();
    await eventually('its end', log, (text) => text.includes('there is no Raft state to vote with'), 5_000);
    group.run(`rm /tmp/data${id}/${mark}`);
  });
});
