import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { LosingMember, raft } from './losing-member.js';
import { data, incarnation } from './rejoining-node.js';

/** Each run of the loop starts some hundred processes. */
vi.setConfig({ testTimeout: 60_000 });

let node: LosingMember;
beforeEach(() => {
  node = new LosingMember();
  node.write(`${raft}/superseded`, '');
  node.write(`${raft}/lost`, 'a recovery replaced its group\n');
});
afterEach(() => {
  node.dispose();
});

describe('R38: a server whose group a recovery has replaced', () => {
  it('starts with its data as it is, and says why it is no member', () => {
    node.turn();
    expect(node.started()).toBe('old');
    expect(node.read(`${data}/pgraft.incarnation`)).toBe(`${incarnation}\n`);
    expect(node.has(`${raft}/superseded`)).toBe(true);
    expect(node.state()).toMatchObject({ lost: 'yes', superseded: 'yes' });
  });

  it('does not go on with a clone that was requested before', () => {
    node.request('clone');
    node.turn({ until: 'recovered without this server' });
    expect(node.read(`${data}/rows`)).toBe('old\n');
    expect(node.started()).toBeUndefined();
  });

  it('leaves its data alone if the proof arrives while it looks for a primary', () => {
    node.request('clone');
    expect(node.call('open_idle_pipe; rejoin_step').status).toBe(0);
    expect(node.read(`${data}/rows`)).toBe('old\n');
  });

  it('refuses a reinit, and names forget', () => {
    expect(node.command(['reinit']).stderr).toContain('pgraft-node forget');
  });

  it.each(['forget', 'recover'])('takes part again after %s', (command) => {
    expect(node.command([command]).status).toBe(0);
    node.turn();
    node.expectAnew('old');
    expect(node.has(`${raft}/superseded`)).toBe(false);
  });
});
