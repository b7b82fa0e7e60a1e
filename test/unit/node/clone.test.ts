import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { volume } from './node-shell.js';
import { ownCheckpointFile, rejoinFile, RejoiningNode } from './rejoining-node.js';
import { succeeds } from './succeeds.js';

vi.setConfig({ testTimeout: 60_000 });

const clones = `${volume}/pgraft/clones`;

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
  node.primary('host2');
});
afterEach(() => {
  node.dispose();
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
    node.before('pg_controldata', `echo "Latest checkpoint location: ${checkpoint}"`);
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
