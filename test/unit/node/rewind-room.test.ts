import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { data, RejoiningNode } from './rejoining-node.js';
import { succeeds } from './succeeds.js';
import { megabyte } from './wal.js';

vi.setConfig({ testTimeout: 60_000 });

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
  node.primary('host2');
  node.request('rewind');
  node.write(`${data}/base/5/grown`, Buffer.alloc(megabyte));
  node.write(`${data}/base/5/shrunk`, Buffer.alloc(2 * megabyte));
  node.write(`${data}/base/5/dropped`, Buffer.alloc(megabyte));
  node.write('listing', `${3 * megabyte} ./base/5/grown\n0 ./base/5/shrunk\n${4998 * megabyte} ./pg_wal/new\n`);
  node.before('psql', '[[ "$*" != *pg_ls_dir* ]] || exec cat "$PGRAFT_ROOT/listing"');
  node.program(
    'stat',
    `[[ "$1" == --file-system ]] || exec /usr/bin/stat "$@"
     echo "$(cat "$PGRAFT_ROOT/free") 102400 ${megabyte}"`,
  );
});
afterEach(() => {
  node.dispose();
});

describe('R31: a rewind that adds 5000 MB', () => {
  it('runs if they fit beside the reserve', () => {
    node.write('free', '5128');
    succeeds(node.run());
    expect(node.ran).toEqual(['recovery', 'pg_rewind']);
  });

  it("goes on below a clone's reserve", () => {
    node.write('free', '6000');
    node.before('pg_rewind', 'echo 128 >"$PGRAFT_ROOT/less"; /usr/bin/mv "$PGRAFT_ROOT"/{less,free}');
    succeeds(node.run());
    expect(node.ran).toEqual(['recovery', 'pg_rewind']);
  });

  it('becomes a clone if they do not fit, before the data is touched', () => {
    node.write('free', '5127');
    const { stderr } = succeeds(node.run());
    expect(stderr).toContain('no room for a rewind (it needs 5000 MB, 128 MB must stay free, and 5127 MB are free)');
    expect(node.ran).toEqual(['pg_basebackup']);
    expect(node.started()).toBe('new');
  });

  it('is stopped when others fill the disk meanwhile, and the clone takes the place of its data', () => {
    node.write('free', '6000');
    node.before('pg_rewind', 'echo 127 >"$PGRAFT_ROOT/less"; /usr/bin/mv "$PGRAFT_ROOT"/{less,free}; exec sleep 50');
    node.program(
      'rm',
      `[[ "$*" != "-rf $PGRAFT_ROOT/${data}.gone" ]] || echo 6000 >"$PGRAFT_ROOT/free"; exec /usr/bin/rm "$@"`,
    );
    expect(succeeds(node.run()).stderr).toContain('pg_rewind is stopped with 127 MB free');
    expect(node.ran).toEqual(['recovery', 'pg_basebackup']);
    expect(node.started()).toBe('new');
  });
});
