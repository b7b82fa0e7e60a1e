import { describe, expect, it } from 'vitest';
import { primaryOf, type ClusterView } from '../../../../scripts/access/view.js';
import { waitForLeader } from '../../../../scripts/status/wait-for-leader.js';
import { fakeClock, healthyView, withNode } from '../fakes.js';

const silent = { accepting: false, problem: 'no answer' } as const;
const led = healthyView(3);
const primary = primaryOf(led)?.id ?? 0;
const leaderless = withNode(led, primary, { postgres: silent, raft: { available: false, problem: 'no answer' } });
const stopped = { status: 'exited', health: undefined, since: undefined, onNetwork: true } as const;

/** The final view and the number of polls, if a leader appears at poll `ledFrom`. */
async function seen(view: ClusterView | undefined, ledFrom = Infinity) {
  let looks = 0;
  const look = () => {
    looks += 1;
    return Promise.resolve(looks >= ledFrom ? led : view);
  };
  return { view: await waitForLeader(look, fakeClock()), looks };
}

describe('waitForLeader', () => {
  it('looks again while a majority runs and nobody leads', async () => {
    expect(await seen(leaderless, 4)).toEqual({ view: led, looks: 4 });
  });

  it('tells of a cluster that stays without a leader after five seconds', async () => {
    const { view, looks } = await seen(leaderless);
    expect(view).toBe(leaderless);
    expect(looks).toBe(26);
  });

  it('looks once where nobody can be elected, and where nothing is', async () => {
    const lost = leaderless.nodes.reduce((view, { id }) => withNode(view, id, { docker: stopped }), leaderless);
    expect(await seen(lost)).toEqual({ view: lost, looks: 1 });
    expect(await seen(undefined)).toEqual({ view: undefined, looks: 1 });
  });
});
