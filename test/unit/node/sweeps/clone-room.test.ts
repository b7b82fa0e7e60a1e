/** Each kind of clone, on each side of the limits of the disk. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { volume } from '../node-shell.js';
import { data, incarnation, ownCheckpointFile, ownSystem, rejoinFile, RejoiningNode } from '../rejoining-node.js';
import { succeeds } from '../succeeds.js';
import { megabyte } from '../wal.js';

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
  node.primary('host2');
});
afterEach(() => {
  node.dispose();
});

describe('a clone of 1000 MB on a disk of 100 GB', () => {
  beforeEach(() => {
    node.before(
      'psql',
      `[[ "$*" != *pg_tablespace_size* ]] || exec echo ${1000 * megabyte}
       [[ "$*" != *restart_lsn* ]] || { echo "$*" >"$PGRAFT_ROOT/asked"; exec cat "$PGRAFT_ROOT/other.copy"; }`,
    );
    node.write('other.copy', 'f\n');
    node.program(
      'stat',
      `[[ "$1" == --file-system ]] || exec /usr/bin/stat "$@"
       echo "$(cat "$PGRAFT_ROOT/free") 102400 ${megabyte}"`,
    );
  });

  it.each<[string, () => void]>([
    [
      'of a rejoin',
      () => {
        node.request('clone');
      },
    ],
    [
      'of a reinit',
      () => {
        node.write(`${volume}/cluster/copy_anew`, 'asked for\n');
      },
    ],
    [
      'of a new server',
      () => {
        for (const path of [data, `${volume}/pgraft/incarnation`]) node.remove(path);
        node.write(`${volume}/cluster/request`, 'clone host2 5432\n');
      },
    ],
  ])('%s waits for room, and says how much', (_, given) => {
    given();
    const hadData = node.has(`${data}/pgraft.incarnation`);
    node.program('du', 'echo 0');
    node.write('free', '1611');
    expect(node.run({ until: 'no room' }).stdout).toContain(
      "host2:5432 (it needs 1100 MB, 512 MB must stay free, and 1611 MB are free): make room on this server's disk",
    );
    expect(node.ran).toEqual([]);
    expect(node.has(`${data}/pgraft.incarnation`)).toBe(hadData);
    node.write('free', '1612');
    succeeds(node.run());
    expect(node.started()).toBe('new');
  });

  describe('R31: of data that takes 900 MB', () => {
    const hasOldData = () => node.has(`${data}/pgraft.incarnation`) && node.read(`${data}/rows`) === 'old\n';

    beforeEach(() => {
      node.request('rewind');
      node.remove(ownCheckpointFile);
      node.program('du', `echo ${900 * megabyte}`);
      node.write('other.copy', 't\n');
      node.program(
        'rm',
        `[[ "$*" != "-rf $PGRAFT_ROOT/${data}.gone" ]] || echo 1612 >"$PGRAFT_ROOT/free"; exec /usr/bin/rm "$@"`,
      );
    });

    it('leaves the old data intact during the copy if there is room for both', () => {
      node.write('free', '1612');
      node.before('pg_basebackup', 'echo "error: cut off" >&2; exit 1');
      node.run({ until: 'failed' });
      expect(hasOldData()).toBe(true);
      expect(node.rejoin()).toMatchObject({ state: 'requested' });
    });

    it('removes the old data once the copy fits in its place, and no sooner', () => {
      node.write('free', '711');
      expect(node.run({ until: 'no room' }).stdout).toContain('and 1611 MB would be free without the old data');
      expect(hasOldData()).toBe(true);
      node.write('free', '712');
      succeeds(node.run());
      expect(node.started()).toBe('new');
      expect(node.rejoin()).toMatchObject({ how: 'clone', state: 'done', end: '0/4000100' });
    });

    const reinit = (...words: string[]) =>
      node.call('main reinit "$@"', words, { PGRAFT_NODE_ID: '1', PGRAFT_NAME: 'primary' });

    it.each<[string, () => void, string, boolean]>([
      [
        'is behind',
        () => {
          node.request('clone');
        },
        '0/4000100',
        true,
      ],
      [
        'reaches further than the primary',
        () => {
          node.request('rewind', { end: '0/9000000' });
        },
        '0/6000000',
        true,
      ],
      [
        'is incomplete',
        () => {
          node.request('clone', { data: 'incomplete' });
        },
        '0/4000100',
        true,
      ],
      [
        'has no known position',
        () => {
          node.write(rejoinFile, 'damaged\n');
        },
        '0/6000000',
        false,
      ],
    ])('that %s waits for the command if no other standby has it all', (_, given, confirmed, staysMember) => {
      given();
      node.write('free', '712');
      node.write('other.copy', 'f\n');
      expect(node.run({ until: 'no room' }).stdout).toContain('npm run reinit -- primary --in-place');
      expect(node.read('asked')).toContain(`restart_lsn >= '${confirmed}'`);
      expect(hasOldData()).toBe(true);
      succeeds(reinit('in-place'));
      succeeds(node.run());
      expect(node.started()).toBe('new');
      expect(node.read(`${data}/pgraft.incarnation`) === `${incarnation}\n`).toBe(staysMember);
      expect(node.has('var/run/postgresql/pgraft-node.in-place')).toBe(false);
    });

    it.each([
      ['another word', ['now'], '712', /'now' is not the word in-place/],
      ['no word', [], '712', /no other standby .* --in-place .* nothing was changed/],
      ['too little room all the same', ['in-place'], '711', /free without the old data.*; nothing was changed/],
    ])('is not given up by a reinit with %s', (_, words, free, why) => {
      node.write('free', free);
      node.write('other.copy', 'f\n');
      expect(reinit(...words)).toMatchObject({ status: 1, stderr: expect.stringMatching(why) as unknown });
      for (const path of ['var/run/postgresql/pgraft-node.in-place', `${volume}/cluster/copy_anew`])
        expect(node.has(path)).toBe(false);
    });

    it('is replaced by a whole reinit, if --in-place meets a rejoin that has not asked for it', () => {
      node.write('free', '712');
      node.before('psql', `[[ "$*" != *'WHERE voter'* ]] || exec echo 2 3`);
      succeeds(reinit('in-place'));
      expect(node.has(`${volume}/cluster/copy_anew`)).toBe(true);
    });

    it('R3: keeps the position of the removed data, and waits for a primary', () => {
      node.write('free', '712');
      node.before('pg_basebackup', '/usr/bin/rm "$PGRAFT_ROOT/primaries/host2"; exit 1');
      node.run({ searchMs: 0, until: 'must not be started' });
      expect(node.has(`${data}/rows`)).toBe(false);
      expect(node.rejoin()).toMatchObject({ how: 'clone', state: 'working', end: '0/4000100' });
    });

    it.each([
      ['has died', '/usr/bin/rm "$PGRAFT_ROOT/primaries/host2"'],
      ['has a successor', `echo '8 3 ${ownSystem} 0/7000000' >"$PGRAFT_ROOT/primaries/host2"`],
    ])('R7: removes nothing if the primary %s while the room was measured', (_, change) => {
      node.write('free', '712');
      node.before('du', change);
      succeeds(node.run({ searchMs: 0 }));
      expect(node.started()).toBe('old');
    });
  });

  it('is stopped and removed when others fill the disk meanwhile, and the old data stays', () => {
    node.request('clone');
    node.write('free', '2000');
    node.before(
      'pg_basebackup',
      'mkdir "$2"; echo 511 >"$PGRAFT_ROOT/less"; /usr/bin/mv "$PGRAFT_ROOT"/{less,free}; sleep 60',
    );
    expect(node.run({ until: 'failed' }).stdout).toContain('stopped with 511 MB free, before it fills the disk');
    expect(node.has(`${volume}/17/main.new`)).toBe(false);
    expect(node.read(`${data}/rows`)).toBe('old\n');
  });
});
