import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { data, ownSystem, rejoinFile, RejoiningNode } from './rejoining-node.js';
import { volume } from './node-shell.js';
import { controlFile, writeWal } from './wal.js';
import { succeeds } from './succeeds.js';

vi.setConfig({ testTimeout: 60_000 });

const raft = `${volume}/pgraft`;

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
  node.write(`${raft}/formed`, 'node_id=1\n');
  node.write(`${raft}/raft/metadata1`, 'x');
  node.program(
    'pgraft-voter',
    `says() { echo "$*" >>"$PGRAFT_ROOT/voter"; }
     trap 'says ends; exit' TERM
     trap 'says reads the keys' HUP
     says votes "$@"
     while :; do sleep 0.01; done`,
  );
});
afterEach(() => {
  node.dispose();
});

const voter = (): string[] => (node.has('voter') ? node.read('voter').trim().split('\n') : []);
const votes = (position: string): string =>
  `votes ${node.root}/${raft} ${node.root}/${volume}/cluster/raft.key ${ownSystem} ${node.root}/${position}`;

/** Statements while it runs. */
const beside = (statements: string) =>
  succeeds(node.call(`start_voter; until [[ -s "$PGRAFT_ROOT/voter" ]]; do tick; done; ${statements}; stop_voter`));

describe('while PostgreSQL is away', () => {
  it.each(['rewind', 'clone'] as const)('a server whose data needs a %s votes, until PostgreSQL starts', (how) => {
    node.request(how);
    node.primary('host2');
    const { status, stderr } = node.run();
    expect(status, stderr).toBe(0);
    expect(node.started()).toBe('new');
    expect(voter()).toEqual([votes(rejoinFile), 'ends']);
  });

  it('a server that is started at once, or is no member, runs no such program', () => {
    succeeds(node.run());
    expect(node.started()).toBe('old');
    node.remove(`${raft}/formed`);
    succeeds(node.call('start_voter; tick 0.2; stop_voter'));
    expect(voter()).toEqual([]);
  });

  it('a server that does not start votes in the longer pauses', () => {
    succeeds(node.call('for ms in 0 100 400; do pause_before_start "$ms"; done; stop_voter'));
    expect(voter()).toEqual([]);
    succeeds(node.call('pause_before_start 1600; stop_voter'));
    expect(voter()).toEqual([votes('var/run/postgresql/pgraft-voter.position'), 'ends']);
  });

  it('it is signalled when the keys change, and only while it runs', () => {
    beside('reload_voter; until [[ "$(cat "$PGRAFT_ROOT/voter")" == *keys* ]]; do tick; done');
    succeeds(node.call('echo "$$" >"$voter_pid_file"; reload_voter'));
    expect(voter().slice(1)).toEqual(['reads the keys', 'ends']);
  });

  it('it has ended before the Raft state is given up', () => {
    beside('forget_raft_state why; echo gone >>"$PGRAFT_ROOT/voter"');
    expect(voter().slice(1)).toEqual(['ends', 'gone']);
  });
});

describe('R3: the last known position of whole data', () => {
  const position = (): string | undefined => {
    node.write(`${data}/global/pg_control`, controlFile());
    const { files } = writeWal('0/2000028', [{ size: 54 }], { timeline: 3 });
    for (const [name, content] of Object.entries(files)) node.write(`${data}/pg_wal/${name}`, content);
    const { stdout } = node.call(
      'write_voter_position || rm -f "$voter_position_file"; flock -n "$version_dir" echo free',
    );
    expect(stdout).toBe('free\n'); // or the voter would keep the data's lock, and no PostgreSQL could start
    const file = 'var/run/postgresql/pgraft-voter.position';
    return node.has(file) ? node.read(file) : undefined;
  };

  it('is read from the disk, with its promotions', () => {
    node.write(`${data}/pgraft.chain`, '2 1 0/1000148 1 1\n3 6 0/2000000 2 1\n');
    expect(position()).toMatch(
      /^how clone\nstate done\ndata whole\n(.*\n)+end 0\/2000060\nlink 2 1 0\/1000148 1 1\nlink 3 6 0\/2000000 2 1\n$/,
    );
  });

  it('is not reported where a promotion was broken off, or the data is refused', () => {
    node.write(`${data}/pgraft.chain`, '2 1 0/1000148 1 1\n3 6 0/0 2 1\n');
    expect(position()).toBeUndefined();
    node.write(`${data}/pgraft.chain`, '2 1 0/1000148 1 1\n');
    node.write(`${data}/system`, '42');
    expect(position()).toBeUndefined();
  });
});
