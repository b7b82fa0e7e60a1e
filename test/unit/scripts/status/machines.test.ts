import { describe, expect, it } from 'vitest';
import { hostsOf } from '../../../../cluster/hosts.js';
import { parseSettings } from '../../../../cluster/settings/sources.js';
import { problemOf, problemsOf } from '../../../../scripts/status/health.js';
import { lostAdvice } from '../../../../scripts/status/machine-advice.js';
import { machinesThatMayFail } from '../../../../scripts/status/machines.js';
import { statusJson, statusPage } from '../../../../scripts/status/status-page.js';
import { machinesIn, three, threeMachines, viewOn, withSilentMachine } from '../fake-machines.js';
import { healthyView, withNode } from '../fakes.js';

describe('the status of machines', () => {
  it('says of each that it may fail, and what then', () => {
    expect(statusPage(viewOn(three))).toContain(
      [
        '=== Machines ===',
        'Machine 1 : root@192.0.2.1, pgraft-primary at 192.0.2.1, may fail: another server takes over',
        'Machine 2 : root@192.0.2.2, pgraft-replica1 at 192.0.2.2, may fail: writes go on',
        'Machine 3 : root@192.0.2.3, pgraft-replica2 at 192.0.2.3, may fail: writes go on',
      ].join('\n'),
    );
    expect(JSON.parse(statusJson(viewOn(three)))).toMatchObject({ healthy: true, mayFail: [1, 2, 3] });
  });

  it('is absent without hosts', () => {
    expect(statusPage(healthyView(3))).not.toContain('Machine');
    expect(JSON.parse(statusJson(healthyView(3)))).not.toHaveProperty('mayFail');
  });

  it('lets no other fail beside a dead one of three, and any beside one of five', () => {
    expect(machinesThatMayFail(withSilentMachine(viewOn(three), 3))).toEqual([]);
    const five = viewOn({ ...three, 4: 'active', 5: 'active' }, 5);
    expect(machinesThatMayFail(withSilentMachine(five, 3))).toEqual([1, 2, 4, 5]);
  });

  it('prints the line to write for a dead machine, and never calls its container missing', () => {
    const page = statusPage(withSilentMachine(viewOn(three), 3));
    expect(page.split('\n').filter((line) => line.includes('lost'))).toEqual([
      '- if machine 3 is gone for good, deploy with these hosts and a new machine as 4: ' +
        '{"1":"root@192.0.2.1","2":"root@192.0.2.2","3":{"ssh":"root@192.0.2.3","state":"lost"}}',
    ]);
    expect(page).toContain('pgraft-replica1 at 192.0.2.2, must not fail: writes would stop');
    expect(page).toContain('have not heard it since 03:03:06 UTC');
    expect(page).not.toMatch(/missing|not running/);
  });

  it('prints hosts that are accepted as they are, with an address that SSH does not imply', () => {
    const named = { id: 4, ssh: 'db4:2222', address: '192.0.2.4', state: 'leaving' } as const;
    const [hosts] = /{.*$/.exec(lostAdvice([...threeMachines, named], [3])) ?? [];
    const marked = hostsOf([...machinesIn({ ...three, 3: 'lost' }), named]);
    expect(parseSettings({ environment: { PGRAFT_HOSTS: hosts } }).hosts).toEqual(marked);
    expect(parseSettings({ context: { hosts: JSON.parse(hosts ?? '') } }).hosts).toEqual(marked);
  });

  it('advises recover when no majority is left, and a restore when nothing is', () => {
    expect(lostAdvice(threeMachines, [1, 2])).toMatch(/: PGRAFT_HOSTS='{[^']+}' npm run recover$/);
    expect(lostAdvice(threeMachines, [1, 2, 3])).toContain('restore a backup');
  });

  it('does not advise giving up a machine that only the operator cannot reach', () => {
    const page = statusPage(withSilentMachine(viewOn(three), 3, { isHeard: true }));
    expect(page).toContain('The other servers still hear it');
    expect(page).not.toContain('gone for good');
  });

  it('does not deny that there is a leader whose machine cannot be asked', () => {
    const problems = problemsOf(withSilentMachine(viewOn(three), 1, { isHeard: true }));
    expect(problems[0]).toBe('pgraft-primary leads, and whether it accepts writes is not known');
    expect(problems.join()).not.toMatch(/no Raft leader|no server accepts/);
  });

  it('is healthy once a lost machine is no member any more', () => {
    const view = viewOn({ ...three, 4: 'lost' });
    expect(problemsOf(view)).toEqual([]);
    expect(statusPage(view)).toContain('Machine 4 : root@192.0.2.4, lost, and its server is no longer a member');
    expect(statusPage(view)).toContain('once that machine is wiped or gone for good, delete its line from hosts');
  });

  it('names the machine in a docker command', () => {
    const docker = { status: 'exited', health: undefined, since: undefined, onNetwork: true };
    expect(problemOf(withNode(viewOn(three), 2, { docker }), 2)).toContain(
      'docker -H ssh://root@192.0.2.2 start pgraft-replica1',
    );
  });
});
