import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { data, ownSystem, rejoinFile, RejoiningNode } from './rejoining-node.js';
import { volume } from './node-shell.js';

/** Each run of the loop starts some hundred processes. */
vi.setConfig({ testTimeout: 60_000 });

let node: RejoiningNode;
beforeEach(() => {
  node = new RejoiningNode();
});
afterEach(() => {
  node.dispose();
});

describe('a rewind', () => {
  beforeEach(() => {
    node.request('rewind');
  });

  it('R19: recovers without standby.signal, rewinds, and starts as a standby of the same incarnation', () => {
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['recovery', 'pg_rewind']);
  });

  it('needs no recovery after the clean end of a primary', () => {
    node.write(`${data}/state`, 'shut down');
    node.primary('host2');
    node.turn();
    node.expectRejoined();
    expect(node.ran).toEqual(['pg_rewind']);
  });

  it('recovers after a clean end in recovery, whose pages may be newer than what was replayed', () => {
    node.write(`${data}/state`, 'shut down in recovery');
    node.primary('host2');
    node.turn();
    expect(node.ran).toEqual(['recovery', 'pg_rewind']);
  });
});

describe('R3: what the role worker finds in the file afterwards', () => {
  const after = (): Record<string, string> => {
    node.turn();
    return node.rejoin();
  };

  it('is the old position as it was, every link of it', () => {
    node.request('clone');
    node.primary('host2');
    node.turn();
    expect(node.read(rejoinFile)).toMatch(/\nend 0\/4000100\nlink 2 1 0\/3000148 1 1\nlink 3 6 0\/4000000 2 1\n$/);
  });

  it("is the primary's flush position of now, when that is further", () => {
    node.request('clone');
    node.primary('host2', { flush: 'A/10' });
    expect(after()).toMatchObject({ until: 'A/10', term: '7' });
  });

  it('is the wanted position, when that is further', () => {
    node.request('clone', { until: '10/0' });
    node.primary('host2', { flush: '9/FFFFFFFF' });
    expect(after()).toMatchObject({ until: '10/0' });
  });

  it('is the position of another primary of a newer term, even if less', () => {
    node.request('clone', { until: '10/0' });
    node.primary('host3', { term: 9, node: 3, flush: '9/0' });
    expect(after()).toMatchObject({ until: '9/0', term: '9', node: '3', host: 'host3', port: '5433' });
  });
});

describe('R7: the primary', () => {
  it.each(['rewind', 'clone'] as const)(
    'that does not answer leaves the data untouched, and it is started: %s',
    (how) => {
      node.request(how);
      node.write(`${volume}/17/main.new/rows`, 'of an attempt before');
      node.turn({ searchMs: 0 });
      expect(node.started()).toBe('old');
      expect(node.has(rejoinFile)).toBe(false);
      expect(node.has(`${volume}/17/main.new`)).toBe(false);
      expect(node.ran).toEqual([]);
    },
  );

  it('that does not answer leaves the last known position of data that an earlier rejoin has not completed (R3)', () => {
    node.request('clone', { data: 'incomplete' });
    node.turn({ searchMs: 0 });
    expect(node.started()).toBe('old');
    expect(node.rejoin()).toMatchObject({ state: 'done', data: 'incomplete', end: '0/4000100' });
  });

  it('of another cluster is refused, and nothing is overwritten', () => {
    node.request('rewind');
    node.primary('host2', { system: '42' });
    expect(node.turn({ until: 'different clusters' })).toContain(
      `system identifier ${ownSystem}, the primary at host2:5432 has 42`,
    );
    expect(node.state()).toMatchObject({ phase: 'refused' });
    expect(node.started()).toBeUndefined();
    expect(node.ran).toEqual([]);
    expect(node.read(`${data}/rows`)).toBe('old\n');
  });
});

describe('a file that the role worker did not write', () => {
  it.each([
    ['a line that is none', 'how often\n'],
    ['no lines', ''],
    ['a link that is none', 'link 1 2 3\n'],
  ])('has %s: nothing is started or touched without a primary to copy from', (_, text) => {
    node.write(rejoinFile, text);
    expect(node.turn({ until: 'is unknown' })).toMatch(
      /pgraft\/rejoin is damaged \(.*\): waits for a confirmed primary/,
    );
    expect(node.state()).toMatchObject({ phase: 'waiting', lost: 'yes' });
    expect(node.read(`${data}/rows`)).toBe('old\n');
  });

  it('lacks a line: it is named', () => {
    node.request('clone');
    node.write(rejoinFile, node.read(rejoinFile).replace(/^until.*\n/m, ''));
    expect(node.turn({ until: 'is unknown' })).toContain('no line "until"');
  });
});

describe('data of another cluster', () => {
  it('is not started and not touched', () => {
    node.write(`${data}/system`, '42');
    expect(node.turn({ until: 'another cluster' })).toContain(
      `(system identifier 42, not ${ownSystem}); it was not touched`,
    );
    expect(node.state()).toMatchObject({ phase: 'refused' });
    expect(node.started()).toBeUndefined();
  });

  it('is recognized by what the first start has kept', () => {
    node.remove(`${volume}/cluster/system_identifier`);
    node.turn();
    expect(node.started()).toBe('old');
    expect(node.read(`${volume}/cluster/system_identifier`)).toMatch(new RegExp(`^${ownSystem}\n\\d+ 19\n$`));
  });

  it('is not begun in a volume whose data is lost', () => {
    node.call('rm -rf "$data_dir" "$raft_dir"');
    const { status, stderr } = node.command(['initialize']);
    expect(status).toBe(1);
    expect(stderr).toContain(`had data of the cluster with system identifier ${ownSystem}, and that data is lost`);
  });
});
