import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { volume } from './node-shell.js';
import { data, incarnation, ownCheckpointFile, ownSystem, rejoinFile, RejoiningNode } from './rejoining-node.js';
import { succeeds } from './succeeds.js';

vi.setConfig({ testTimeout: 60_000 });

const megabyte = 1024 * 1024;
const clones = `${volume}/pgraft/clones`;

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
  node.primary('host2');
});
afterEach(() => {
  node.dispose();
});

/** Puts statements before those of a fake program. */
function before(program: string, statements: string): void {
  node.program(program, `${statements}\n${node.read(`bin/${program}`).replace(/^#!.*\n/, '')}`);
}

describe('a clone of 1000 MB on a disk of 100 GB', () => {
  beforeEach(() => {
    before(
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
      'host2:5432 (it needs 1100 MB, 512 MB must stay free, and 1611 MB are free): make room on its disk',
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
      before('pg_basebackup', 'echo "error: cut off" >&2; exit 1');
      node.run({ until: 'failed' });
      expect(hasOldData()).toBe(true);
      expect(node.rejoin()).toMatchObject({ state: 'requested' });
    });

    it('removes the old data once the copy fits in its place, and no sooner', () => {
      node.write('free', '711');
      expect(node.run({ until: 'no room' }).stdout).toContain('and 1611 MB are free');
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
      ['too little room all the same', ['in-place'], '711', /old data counts as free, and nothing was changed/],
    ])('is not given up by a reinit with %s', (_, words, free, why) => {
      node.write('free', free);
      node.write('other.copy', 'f\n');
      expect(reinit(...words)).toMatchObject({ status: 1, stderr: expect.stringMatching(why) as unknown });
      for (const path of ['var/run/postgresql/pgraft-node.in-place', `${volume}/cluster/copy_anew`])
        expect(node.has(path)).toBe(false);
    });

    it('is replaced by a whole reinit, if --in-place meets a rejoin that has not asked for it', () => {
      node.write('free', '712');
      before('psql', `[[ "$*" != *'WHERE voter'* ]] || exec echo 2 3`);
      succeeds(reinit('in-place'));
      expect(node.has(`${volume}/cluster/copy_anew`)).toBe(true);
    });

    it('R3: keeps the position of the removed data, and waits for a primary', () => {
      node.write('free', '712');
      before('pg_basebackup', '/usr/bin/rm "$PGRAFT_ROOT/primaries/host2"; exit 1');
      node.run({ searchMs: 0, until: 'must not be started' });
      expect(node.has(`${data}/rows`)).toBe(false);
      expect(node.rejoin()).toMatchObject({ how: 'clone', state: 'working', end: '0/4000100' });
    });

    it.each([
      ['has died', '/usr/bin/rm "$PGRAFT_ROOT/primaries/host2"'],
      ['has a successor', `echo '8 3 ${ownSystem} 0/7000000' >"$PGRAFT_ROOT/primaries/host2"`],
    ])('R7: removes nothing if the primary %s while the room was measured', (_, change) => {
      node.write('free', '712');
      before('du', change);
      succeeds(node.run({ searchMs: 0 }));
      expect(node.started()).toBe('old');
    });
  });

  it('is stopped and removed when others fill the disk meanwhile, and the old data stays', () => {
    node.request('clone');
    node.write('free', '2000');
    before(
      'pg_basebackup',
      'mkdir "$2"; echo 511 >"$PGRAFT_ROOT/less"; /usr/bin/mv "$PGRAFT_ROOT"/{less,free}; sleep 60',
    );
    expect(node.run({ until: 'failed' }).stdout).toContain('stopped with 511 MB free, before it fills the disk');
    expect(node.has(`${volume}/17/main.new`)).toBe(false);
    expect(node.read(`${data}/rows`)).toBe('old\n');
  });
});

it('a second clone in a row is reported', () => {
  node.request('clone');
  expect(node.run().stderr).not.toContain('in a row');
  node.request('clone', { data: 'incomplete' });
  expect(node.run().stderr).toMatch(/clone 2 in a row .*max_slot_wal_keep_size/);
});

it('R30: a clone in place of a rewind does not count as one in a row', () => {
  node.request('rewind');
  node.remove(ownCheckpointFile);
  succeeds(node.run());
  expect(node.ran).toEqual(['pg_basebackup']);
  expect(node.has(clones)).toBe(false);
});

describe('a start of incomplete data that fails after a long time', () => {
  const exited = 'exited with exit code 1';

  /** @returns the delays between four starts, or `clone` once one is requested */
  function startFourTimes(fatal: string, end = exited, checkpoint = '0/1'): string {
    node.request('rewind', { state: 'done' });
    before('pg_controldata', `echo "Latest checkpoint location: ${checkpoint}"`);
    node.program(
      'postgres',
      `printf '%s\\n' 'FATAL: ${fatal}' 'LOG: startup process (PID 3) ${end}' >>"$PGRAFT_EXIT_CAUSE_FILE"; exit 1`,
    );
    const statements = `short_life_ms=0; exec {volume_lock}<"$volume_dir"; : >>"$log_file"
      pause_before_start() { printf '%s ' "$1"; }
      for _ in 1 2 3 4; do run_postgresql; if rejoin_pending; then printf clone; break; fi; done`;
    const address = '0.0.0.0:7001';
    const environment = { PGRAFT_NODE_ID: '1', PGRAFT_NAME: 'primary' };
    const addresses = { PGRAFT_LISTEN_ADDRESS: address, PGRAFT_ADVERTISE_ADDRESS: address };
    return node.call(statements, [], { ...environment, ...addresses }).stdout.trim();
  }

  it.each([exited, 'was terminated by signal 6: Aborted'])('asks for a clone if replay %s three times', (end) => {
    expect(startFourTimes('invalid page', end)).toBe('100 200 clone');
    expect(node.rejoin()).toMatchObject({ how: 'clone', state: 'requested', data: 'incomplete', end: '0/4000100' });
  });

  it.each<[string, Parameters<typeof startFourTimes>]>([
    ['the disk is full', ['could not extend file: No space left on device']],
    ['replay is killed', ['none', 'was terminated by signal 9: Killed']],
    ['replay gets further each time', ['invalid page', exited, '0/$$']],
  ])('asks for none if %s', (_, failure) => {
    expect(startFourTimes(...failure)).toMatch(/^(\d+ ?){4}$/);
  });

  it('asks for none after three clones in a row, and names the command', () => {
    node.write(clones, '3\n');
    expect(startFourTimes('invalid page')).toBe('100 200 400 800');
    expect(node.read(rejoinFile)).toContain('state done');
    expect(node.state()['message']).toMatch(/3 clones in a row have not helped: .*invalid page.*npm run reinit -- /);
  });
});

it('R31: copies from a source with a wrong checksum pause ever longer, and those from another do not', () => {
  node.program(
    'pg_basebackup',
    `echo >>"$PGRAFT_ROOT/copies"; echo 'pg_basebackup: error: checksum error occurred' >&2; exit 1`,
  );
  const attempt = (minute: number, host = 'host2') => {
    const statements = `clock() { now=${minute * 60_000}; }; clone_data ${host} 5432`;
    const { stderr } = node.call(statements, [], { PGRAFT_NODE_ID: '1', PGRAFT_NAME: 'primary' });
    return `copy ${node.read('copies').length}, ${/pause of (\d+ min)/.exec(stderr)?.[1] ?? stderr}`;
  };
  expect([...[0, 0.5, 1, 4, 5, 21].map((minute) => attempt(minute)), attempt(22, 'host3')]).toEqual([
    'copy 1, 1 min',
    'copy 1, 1 min',
    'copy 2, 4 min',
    'copy 2, 4 min',
    'copy 3, 16 min',
    'copy 4, 60 min',
    'copy 5, 1 min',
  ]);
});
