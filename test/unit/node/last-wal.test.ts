import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';
import { succeeds } from './succeeds.js';

const wal = `${volume}/17/main/pg_wal`;
const store = `${volume}/cluster/backup.d/store.conf`;
const archiving = 'var/spool/pgbackrest/archiving-timeline';
const segmentBytes = 1024;
const nameOf = (timeline: number, number: number) =>
  [timeline, 0, number].map((part) => part.toString(16).toUpperCase().padStart(8, '0')).join('');

let node: NodeShell;

/** @param holds the segment whose WAL is in the file, which is another one in a recycled file */
function segment(timeline: number, number: number, status?: 'ready' | 'done', holds = number): string {
  const content = Buffer.alloc(segmentBytes);
  content.writeBigUInt64LE(BigInt(holds * segmentBytes), 8);
  const name = nameOf(timeline, number);
  node.write(`${wal}/${name}`, content);
  if (status !== undefined) node.write(`${wal}/archive_status/${name}.${status}`, '');
  return name;
}

/** PostgreSQL ends, `meanwhile` happens, and the container stops. */
function stop(meanwhile = ':') {
  const { stdout, stderr } = succeeds(node.call(`list_last_wal; ${meanwhile}; archive_last_wal`));
  return { pushed: node.read('pushed').split('\n').filter(Boolean), said: stdout + stderr };
}

beforeEach(() => {
  node = new NodeShell();
  node.write(store, '[global]\nrepo1-cipher-pass=secret\n');
  node.write(archiving, '00000003\n');
  node.write('var/lib/pgbackrest/other', '');
  node.write('pushed', '');
  node.program('pgbackrest', 'file="${*: -1}"; test -e "$file" && echo "${file##*/}" >>"$PGRAFT_ROOT/pushed"');
  node.write(`${wal}/00000003.history`, '');
  segment(2, 7, 'ready');
  segment(3, 8, 'done');
  segment(3, 9, 'ready');
  segment(3, 10);
  segment(3, 11, undefined, 4);
});
afterEach(() => {
  node.dispose();
});

const unarchived = [nameOf(2, 7), nameOf(3, 9), nameOf(3, 10)];

describe('a primary that stops', () => {
  it('archives what waits and its unfinished segment in order, but no recycled, abandoned or partial file', () => {
    segment(2, 8);
    node.write(`${wal}/${nameOf(2, 8)}.partial`, '');
    node.write(`${wal}/archive_status/${nameOf(2, 8)}.partial.ready`, '');
    expect(stop()).toEqual({ pushed: unarchived, said: expect.stringContaining('the last WAL is archived') as string });
  });

  it('skips what pgBackRest has pushed in the background', () => {
    node.write(`var/spool/pgbackrest/archive/pgraft/out/${nameOf(2, 7)}.ok`, '');
    expect(stop().pushed).toEqual(unarchived.slice(1));
  });

  it('does so also if it was restarted as a standby first', () => {
    expect(stop('rm "$archiving_file"; list_last_wal').pushed).toEqual(unarchived);
  });

  it('archives nothing beyond a segment that is gone, which would hide the gap', () => {
    const { pushed, said } = stop(`rm "$data_dir/pg_wal/${nameOf(3, 9)}"`);
    expect(pushed).toEqual([nameOf(2, 7)]);
    expect(said).toContain(`the archive lacks the WAL from ${nameOf(3, 9)} on`);
  });

  it('archives nothing of a timeline that no majority has confirmed', () => {
    node.remove(archiving);
    expect(stop().pushed).toEqual([]);
  });

  it.each([
    ['it has followed a later primary', 'touch "$data_dir/pg_wal/00000004.history"'],
    ['its data is being rewound', 'rejoin_pending() { :; }'],
    ['the backups go to another archive', 'echo repo1-cipher-pass=other >"$store_file"'],
    ['backups are off', 'rm "$store_file"'],
  ])('archives nothing once %s', (_, meanwhile) => {
    expect(stop(meanwhile).pushed).toEqual([]);
  });

  it('gives up when the store does not answer', () => {
    node.program('pgbackrest', 'exec sleep 600');
    expect(stop('last_wal_ms=500').said).toContain(`the archive lacks the WAL from ${nameOf(2, 7)} on`);
  });

  it('holds back the next primary from before the transfer of leadership', () => {
    node.program(
      'psql',
      'flock --shared --nonblock "$PGRAFT_ROOT/var/lib/pgbackrest" true; echo $? >>"$PGRAFT_ROOT/locked"; echo t',
    );
    succeeds(node.call('lock_volume; wait_gone() { :; }; step_down'));
    expect(node.read('locked')).toBe('0\n1\n');
  });
});
