import { describe, expect, it } from 'vitest';
import { losses } from '../../faults/verbs/losses.js';
import { mixes, sideLoads } from '../../faults/campaign/mixes.js';
import { fillNames, freeSpaceFor, leavesFilesInCrash, oversizedNames } from '../../faults/campaign/oversized.js';
import { blockLength, describeRound, roundOf, type Mix } from '../../faults/campaign/schedule.js';

const numbers = Array.from({ length: 4 * blockLength }, (_, index) => index + 1);
const rounds = (seed: number) => numbers.map((number) => roundOf({ seed, mix: 'all' }, number));
const roundsOn = (servers: number, mix: Mix, length: number) =>
  Array.from({ length }, (_, index) => roundOf({ seed: 1, mix, servers }, index + 1));

describe('the rounds of a fault campaign', () => {
  it('are the same for the same seed, each also alone, and others for another seed', () => {
    expect(rounds(7)).toEqual(rounds(7));
    expect(roundOf({ seed: 7, mix: 'all' }, 12)).toEqual(rounds(7)[11]);
    expect(rounds(8)).not.toEqual(rounds(7));
  });

  it('break a minority, or all servers, unless they cut the power', () => {
    for (const { nodes, victims, steps, loss, split, all, cut, strikes, takeBack, volley, overflow } of [
      1, 2, 3, 4,
    ].flatMap(rounds)) {
      expect(new Set(victims).size).toBe(victims.length);
      expect(Math.max(-1, ...victims)).toBeLessThan(nodes);
      if (strikes.length + volley.length > 0 || overflow !== undefined) {
        expect([...victims, ...steps]).toEqual([]);
        continue;
      }
      if (cut !== undefined) {
        expect({ steps, loss, split }).toEqual({ steps: [] });
        continue;
      }
      if (all !== undefined) {
        expect(victims).toHaveLength(nodes);
        expect(loss).toBeUndefined();
        continue;
      }
      expect(victims.length).toBeLessThanOrEqual(Math.max(1, (nodes - 1) / 2));
      if (loss === undefined && split === undefined && !takeBack) expect(steps.length).toBeGreaterThan(0);
      for (const { victim } of steps) expect(victim).toBeLessThan(victims.length);
    }
  });

  it('break no server beside one that has lost its state', () => {
    const lossy = [1, 2, 3, 4].flatMap(rounds).filter(({ loss }) => loss !== undefined);
    expect(new Set(lossy.map(({ nodes }) => nodes))).toEqual(new Set([3, 5]));
    for (const { victims } of lossy) expect(victims).toHaveLength(1);
  });

  it('ask any server of the cluster for a removal', () => {
    const all = [3, 5].flatMap((servers) => roundsOn(servers, 'all', 300));
    const changes = all.flatMap(({ nodes, steps }) => steps.map(({ act }) => ({ nodes, act })));
    const asked = changes.flatMap(({ nodes, act }) =>
      act.verb === 'removeAndAdd' ? [{ nodes, asked: act.asked }] : [],
    );
    for (const { nodes, asked: position } of asked) expect(position).toBeLessThan(nodes);
    expect(new Set(asked.map(({ asked: position }) => position))).toEqual(new Set([0, 1, 2, 3, 4]));
  });

  it('have on hosts one-way and partial partitions, packet loss, and power cuts of some and of all', () => {
    const all = roundsOn(5, 'hosts', 60);
    const acts = all.flatMap(({ steps }) => steps.map(({ act }) => act));
    const partitions = acts.filter((act) => act.verb === 'partition');
    expect(new Set(partitions.map(({ direction }) => direction))).toEqual(new Set(['to', 'from', 'to and from']));
    expect(new Set(partitions.map(({ peer }) => peer === undefined))).toEqual(new Set([true, false]));
    expect(acts.map(({ verb }) => verb)).toContain('loseSomePackets');
    const cuts = all.filter(({ cut }) => cut !== undefined);
    expect(new Set(cuts.map(({ victims }) => victims.length === 5))).toEqual(new Set([true, false]));
  });

  it('use every verb, every loss and every load, and clusters of three, five and one', () => {
    const all = [1, 2, 3, 4].flatMap(rounds);
    const verbs = new Set(all.flatMap(({ steps }) => steps.map(({ act }) => act.verb)));
    expect([...verbs].sort()).toEqual([
      ...['blockPostgres', 'blockRaft', 'disconnect', 'fillDisk', 'kill', 'killProcess', 'loseLargePackets'],
      ...['partition', 'pause', 'removeAndAdd', 'restart', 'stop', 'stopProcess', 'switchover'],
    ]);
    expect(new Set(all.flatMap(({ loss }) => loss?.what ?? []))).toEqual(new Set(losses));
    expect(new Set(all.flatMap(({ loads }) => loads))).toEqual(new Set(sideLoads));
    expect(rounds(1).map(({ nodes }) => nodes)).toEqual(
      [3, 5, 3, 1].flatMap((nodes) => Array<number>(blockLength).fill(nodes)),
    );
  });

  it('ask nothing of a single server that takes another', () => {
    const forOne = mixes.filter((mix) => mix !== 'taken-back');
    for (const { lag, loss, split, strikes, steps, cut } of forOne.flatMap((mix) => roundsOn(1, mix, 100))) {
      expect({ lag, loss, split, strikes }).toEqual({ strikes: [] });
      expect([undefined, 'a roll']).toContain(cut?.aim?.during);
      for (const { act } of steps) expect(act.verb).not.toMatch(/partition|block|lose|remove|switchover/);
    }
  });

  it('cut the power of all servers in a third of the cuts, else of one or several, and aim at every operation', () => {
    const cuts = roundsOn(3, 'power', 300);
    const of = (servers: number) => cuts.filter(({ cut, victims }) => cut !== undefined && victims.length === servers);
    expect([of(3).length, of(1).length + of(2).length]).toEqual([100, 200]);
    for (const servers of [1, 2, 3]) {
      expect(new Set(of(servers).map(({ cut }) => cut?.aim?.during))).toEqual(
        new Set([undefined, 'a clone', 'a rewind', 'a roll', 'a removal', 'an addition']),
      );
    }
  });

  it('age one cluster by failovers and power cuts in turn, at least a third of the cuts of all servers', () => {
    const all = roundsOn(3, 'old-age', 300);
    const cuts = all.filter(({ cut }) => cut !== undefined);
    expect(all.length - cuts.length).toBeGreaterThan(100);
    expect(cuts.length).toBeGreaterThanOrEqual(150);
    expect(cuts.filter(({ victims }) => victims.length === 3).length).toBeGreaterThanOrEqual(cuts.length / 3);
  });

  it('often give a standby whose replay lags WAL that the majority lacks (R19)', () => {
    const forked = roundsOn(5, 'all', 200).filter(
      ({ split, lag, victims }) => split !== undefined && lag !== undefined && victims.includes(lag.position),
    );
    expect(forked.length).toBeGreaterThan(15);
  });

  it('take back a commit that one standby has shown, with nothing beside it, only among five servers', () => {
    const aimed = (servers: number, mix: Mix) => roundsOn(servers, mix, 100).filter(({ takeBack }) => takeBack);
    expect([aimed(1, 'all'), aimed(3, 'all')]).toEqual([[], []]);
    expect(aimed(5, 'all').length).toBeGreaterThanOrEqual(5);
    expect(aimed(5, 'taken-back')).toHaveLength(100);
    for (const { victims, steps, loads, lag } of aimed(5, 'all')) {
      expect(victims.join()).toMatch(/^0,[1-4]$/);
      expect({ steps, loads, lag }).toEqual({ steps: [], loads: [] });
    }
  });

  it('depose primaries in volleys of switchovers, kills and cuts, and only kill a single server', () => {
    const verbs = (servers: number) =>
      new Set(roundsOn(servers, 'all', 100).flatMap(({ volley }) => volley.map(({ verb }) => verb)));
    expect([verbs(1), verbs(3)]).toEqual([new Set(['kill']), new Set(['switchover', 'kill', 'cut'])]);
    for (const { volley } of roundsOn(3, 'volleys', 50)) expect(volley.length).toBeGreaterThan(1);
  });

  it('try every fill and every statement that does not fit with the least room on the primary, on one standby and on both', () => {
    const drawn = roundsOn(3, 'full-disks', 600).map(
      ({ overflow }) => `${overflow?.statement} ${overflow?.tight.toSorted().join()}`,
    );
    const wanted = [...oversizedNames, ...fillNames].flatMap((name) =>
      ['0', '1', '2', '1,2'].map((tight) => `${name} ${tight}`),
    );
    expect(new Set(drawn)).toEqual(new Set(wanted));
    expect(roundsOn(3, 'all', 30).flatMap(({ number, overflow }) => (overflow ? number : []))).toEqual([5, 15, 25]);
  });

  it('begin the mix full-disks with every fill, so that a short campaign has them', () => {
    expect(roundsOn(3, 'full-disks', 3).map(({ overflow }) => overflow?.statement)).toEqual(fillNames);
  });

  it('break one server beside some of those statements, and kill no primary whose statement would leave files', () => {
    const all = roundsOn(3, 'full-disks', 200);
    const faults = all.map(({ victims, steps }) =>
      steps.map(({ act }) => `${act.verb} ${victims[0] === 0 ? 'primary' : 'standby'}`).join(),
    );
    expect(new Set(faults)).toEqual(
      new Set([
        '',
        'kill primary',
        'switchover primary',
        'kill standby',
        'stop standby',
        'pause standby',
        'pauseReplay standby',
      ]),
    );
    const killed = all.filter((_, index) => faults[index] === 'kill primary');
    expect(killed.filter(({ overflow }) => overflow && leavesFilesInCrash(overflow.statement))).toEqual([]);
  });

  it('leave a disk its reserve and the room that was drawn, or the room for a clone if that is more', () => {
    const overflow = { statement: 'INSERT', tight: [1], room: 200, more: 50 } as const;
    expect([0, 1, 2].map((position) => freeSpaceFor(overflow, position, 8_000, 100))).toEqual([650, 600, 650]);
    expect(freeSpaceFor(overflow, 1, 8_000, 1_000)).toBeGreaterThan(400 + 1_100);
    expect([1_000, 20_000].map((disk) => freeSpaceFor(overflow, 1, disk, 100))).toEqual([328, 712]);
  });

  it('read as a line each', () => {
    for (const round of rounds(1))
      expect(describeRound(round)).toMatch(/^round \d+, (1 server|[35] servers)(, beside [Ra-z, ]+)?: \S.*$/);
  });
});
