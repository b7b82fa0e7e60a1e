import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { data, ownSystem } from './rejoining-node.js';
import { LosingMember, raft } from './losing-member.js';

/** Each run of the loop starts some hundred processes. */
vi.setConfig({ testTimeout: 60_000 });

let node: LosingMember;
beforeEach(() => {
  node = new LosingMember();
});
afterEach(() => {
  node.dispose();
});

describe('R4: a member that has lost', () => {
  it('nothing but the request of a rejoin is left with whole data: it is asked for again when it is a member', () => {
    node.request('rewind');
    node.remove(`${raft}/raft`);
    node.turn();
    node.expectAnew('old');
  });

  it.each(['done', 'requested'])(
    'its Raft state keeps the last known position from before a rejoin that is not complete (R3, %s)',
    (state) => {
      node.request('rewind', { state, data: 'incomplete' });
      node.remove(`${raft}/raft`);
      node.turn();
      expect(node.started()).toBe('old');
      expect(node.state()).toMatchObject({ lost: 'yes', incarnation: 'match' });
      expect(node.rejoin()).toMatchObject({ state: 'done', data: 'incomplete', end: '0/4000100' });
      expect(node.command(['position']).stdout).toContain('data=incomplete\n');
    },
  );

  it('its data takes no copy from another cluster', () => {
    node.remove(data);
    node.primary('host2', { system: '42' });
    expect(node.turn({ until: 'different clusters' })).toContain(`had system identifier ${ownSystem}`);
    expect(node.ran).toEqual([]);
  });

  it('its data copies again when the primary has changed meanwhile (R7)', () => {
    node.remove(data);
    node.primary('host2');
    node.write('after.copy', `8 3 ${ownSystem} 0/7000000\n`);
    node.turn();
    node.expectAnew('new');
    expect(node.ran).toEqual(['pg_basebackup', 'pg_basebackup']);
  });

  it('is no loss any more when it has been added', () => {
    node.remove(`${raft}/raft`);
    node.turn();
    node.write(`${raft}/formed`, 'node_id=1\njoined_at=7\n');
    node.write(`${raft}/raft/metadata1`, 'x');
    expect(node.state()).toMatchObject({ lost: 'no' });
    node.turn();
    expect(node.has(`${raft}/renewed`)).toBe(false);
  });
});
