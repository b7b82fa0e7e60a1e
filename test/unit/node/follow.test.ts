import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

const segmentBytes = 1024 * 1024;
const wal = `${volume}/17/main/pg_wal`;
const fault = `${volume}/cluster/follow/fault`;

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  // timeline 2 is abandoned as a whole
  node.write(`${volume}/cluster/follow/history`, '00000003\n1\t0/500100\tno recovery target specified\n');
});
afterEach(() => {
  node.dispose();
});

/** What precedes a start of data that has been replayed up to `lsn` of `timeline`. */
function fit(timeline: number, lsn: string, state = 'in archive recovery'): void {
  const control = {
    'Bytes per WAL segment': segmentBytes,
    'Database cluster state': state,
    "Latest checkpoint's TimeLineID": 1,
    'Latest checkpoint location': '0/400028',
    "Min recovery ending loc's timeline": timeline,
    'Minimum recovery ending location': lsn,
  };
  const text = Object.entries(control).map(([name, value]) => `${name}: ${value}`);
  node.program('pg_controldata', `cat <<'EOF'\n${text.join('\n')}\nEOF`);
  expect(node.call('fit_follower')).toMatchObject({ status: 0, stderr: '' });
}

describe("a standby cluster's server", () => {
  it.each([
    [1, '0/500100'],
    [3, '0/900000'],
  ])('starts from timeline %i at %s', (timeline, lsn) => {
    fit(timeline, lsn);
    expect(node.has(fault)).toBe(false);
  });

  it.each([
    [1, '0/500108'],
    [2, '0/500200'],
  ])('does not start from timeline %i at %s, which a failover has abandoned', (timeline, lsn) => {
    fit(timeline, lsn);
    expect(node.read(fault)).toMatch(/has abandoned; this server must be restored again/);
  });

  it('does not start after pg_promote()', () => {
    fit(1, '0/400100', 'in production');
    expect(node.read(fault)).toContain('promoted by hand');
  });

  it('forgets abandoned WAL that it has fetched and not replayed', () => {
    const name = (timeline: number, segment: number) => `${wal}/0000000${timeline}000000000000000${segment}`;
    const files = [name(1, 4), name(1, 5), name(1, 6), name(2, 5), name(3, 6)];
    for (const file of files) node.write(file, 'x'.repeat(segmentBytes));
    fit(1, '0/400100');
    const kept = files.map((file) => (node.has(file) ? node.read(file).replaceAll('\0', '').length : 'gone'));
    expect(kept).toEqual([segmentBytes, 0x100, 'gone', 'gone', segmentBytes]);
    expect(node.read(name(1, 5))).toHaveLength(segmentBytes);
  });
});

it.each([
  ['', 100, false],
  ['', 101, true],
  ["max_connections = '120'", 90, false],
  ["max_connections = '120'", 110, false],
  ["max_connections = '120'", 120, false],
  ["max_connections = '120'", 1000, true],
  ["max_wal_senders = '120'", 110, true],
])('after a start with "%s", WAL for %i connections needs a restart: %s', (started, required, isRaised) => {
  node.program('pg_controldata', `echo 'max_connections setting: ${required}'`);
  expect(node.call('is_limit_raised "$1"', [started])).toMatchObject({ status: isRaised ? 0 : 1, stderr: '' });
});
