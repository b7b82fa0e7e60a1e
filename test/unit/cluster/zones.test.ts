import { describe, expect, it } from 'vitest';
import { declarationHash } from '../../../cluster/declaration.js';
import { hookClusterSchema } from '../../../cluster/hook-input.js';
import { hostsOf } from '../../../cluster/hosts.js';
import { placementTriggers, preferredIds } from '../../../cluster/preferred-primary.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { mayZoneFail } from '../../../cluster/zones.js';
import { clusterOn, machinesAcross, threeMachines } from '../scripts/fake-machines.js';

const withZones = (...zones: unknown[]) =>
  Object.fromEntries(zones.map((zone, index) => [index + 1, { ssh: `root@192.0.2.${index + 1}`, zone }]));

describe('the zone of a machine', () => {
  it.each([
    [['a', undefined, 'c'], /hosts "2" .*it has no zone, and machine 1 has one; give each a zone, or none/],
    [['eu-1a', 'b', 'EU-1a'], /hosts "3" "zone" = "EU-1a" .*machine 1 has the zone eu-1a; write the two alike/],
    [['1', 'b', 'c'], /hosts "1" "zone" = "1" .*begin with a letter/],
    [[1, 'b', 'c'], /not the name of a zone/],
    [['a ', 'b', 'c'], /not the name of a zone/],
  ])('is refused as %j', (zones, mistake) => {
    expect(() => parseSettings({ context: { hosts: withZones(...zones) } })).toThrow(mistake);
  });

  it('is not needed for a lost machine', () => {
    const hosts = { ...withZones('a', 'b'), 3: { ssh: 'root@192.0.2.3', state: 'lost' } };
    expect(parseSettings({ context: { hosts } }).hosts).toMatchObject({ 1: { zone: 'a' }, 3: { state: 'lost' } });
  });

  it('reaches the hooks and the stored declaration, and replaces no server', () => {
    const [plain, zoned] = [clusterOn(threeMachines), clusterOn(machinesAcross('abc'))];
    expect(hookClusterSchema.parse(zoned).machines?.map(({ zone }) => zone)).toEqual(['a', 'b', 'c']);
    expect(declarationHash({ cluster: zoned })).not.toBe(declarationHash({ cluster: plain }));
    expect(zoned.definitions).toEqual(plain.definitions);
    expect(placementTriggers(plain)).toEqual({});
    expect(placementTriggers(clusterOn(machinesAcross('bab'))).zones).toBe('a=2 b=1,3');
  });

  it('may fail if a majority is outside it, without a server whose zone is not known', () => {
    const machines = machinesAcross('aabbc');
    expect(mayZoneFail('a', machines, [1, 2, 3, 4, 5])).toBe(true);
    expect(mayZoneFail('a', machines, [1, 2, 3, 4, 5], [5])).toBe(false);
    expect(mayZoneFail('a', machines, [1, 2, 3, 4])).toBe(false);
    expect(mayZoneFail('a', machines, [1, 2, 3, 4, 6])).toBe(false);
  });
});

describe('preferredPrimary', () => {
  it('is an id or a zone, also in a variable', () => {
    const hosts = JSON.stringify(hostsOf(machinesAcross('abc')));
    const given = (text: string) =>
      parseSettings({ environment: { PGRAFT_HOSTS: hosts, PGRAFT_PREFERRED_PRIMARY: text } }).preferredPrimary;
    expect([given('2'), given('b')]).toEqual([2, 'b']);
  });

  it('names the servers that stay, and replaces none', () => {
    const machines = machinesAcross('abaca', { 5: 'leaving' });
    expect(preferredIds(clusterOn(machines, { preferredPrimary: 'a' }))).toEqual([1, 3]);
    expect(preferredIds(clusterOn(machines, { preferredPrimary: 4 }))).toEqual([4]);
    expect(preferredIds(clusterOn(machines))).toEqual([]);
    expect(clusterOn(machines, { preferredPrimary: 4 }).definitions).toEqual(clusterOn(machines).definitions);
  });

  it('may name a lost machine, so that a disaster needs no further edit', () => {
    const machines = machinesAcross('abc', { 1: 'lost' });
    for (const preferredPrimary of [1, 'a'])
      expect(preferredIds(clusterOn(machines, { preferredPrimary }))).toEqual([]);
  });

  it.each([
    [4, /preferredPrimary = 4 .*no server has that id; choose one of 1, 2, 3, or leave it out/],
    ['replica1', /no server is in that zone; choose one of 1, 2, 3, or leave it out/],
    [0, /neither the id of a server nor a zone; choose a number from 1 to 9/],
    [1.5, /neither the id/],
    ['2a', /neither the id/],
    [true, /neither the id/],
  ])('is refused as %j', (preferredPrimary, mistake) => {
    expect(() => parseSettings({ context: { preferredPrimary } })).toThrow(mistake);
  });

  it('keeps no command from a cluster whose recorded hosts have lost it', () => {
    const recordedHosts = () => hostsOf(machinesAcross('ab'));
    expect(parseSettings({ context: { preferredPrimary: 3 }, recordedHosts }).nodes).toBe(2);
  });

  it('is refused with the zones to choose from', () => {
    expect(() => clusterOn(machinesAcross('abc'), { preferredPrimary: 'A' })).toThrow('one of 1, 2, 3, a, b, c, or');
  });
});
