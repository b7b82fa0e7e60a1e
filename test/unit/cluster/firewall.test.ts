import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { declarationHash, lastingPart } from '../../../cluster/declaration.js';
import { admissionOf, isSameAdmission, widened } from '../../../cluster/firewall.js';
import { hookClusterSchema } from '../../../cluster/hook-input.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { loadSettings } from '../../../cluster/settings/load.js';
import { parseSettings } from '../../../cluster/settings/sources.js';
import { recordMachines } from '../../../scripts/state/deploy-record.js';
import { clusterOn, hostsIn, machinesIn, three, threeMachines } from '../scripts/fake-machines.js';

const hosts = hostsIn(three);
const firewall = ['10.0.1.0/24'];

describe('the setting firewall', () => {
  it.each([
    [' own ', 'own'],
    ['FD00::/8, 10.0.1.7 10.0.1.0/24', ['10.0.1.0/24', 'fd00::/8']],
    ['["0.0.0.0/0"]', ['0.0.0.0/0']],
  ])('is read from the variable %j', (PGRAFT_FIREWALL, value) => {
    const settings = parseSettings({ context: { hosts }, environment: { PGRAFT_FIREWALL } });
    expect(settings.firewall).toEqual(value);
    expect(checkSettings(settings, 'code').firewall).toEqual(value);
  });

  it.each([
    [{ hosts, firewall: [] }, 'firewall = [] (code): the list is empty; write ["10.0.1.0/24"], or "own"'],
    [{ hosts, firewall: false }, "firewall = false (code): not a list of the clients' networks"],
    [{ hosts, firewall: [...firewall, '10.0.2.1/24'] }, '"10.0.2.1/24" (code): the range does not begin there'],
    [{ hosts, firewall: ['10.0.1.0/24 } accept'] }, 'not an address or a CIDR range'],
    [{ hosts, firewall: ['0.0.0.0'] }, 'add /0 to admit everyone'],
    [{ firewall }, 'that is for the machines of hosts'],
  ])('is refused: %#', (props, message) => {
    expect(() => checkSettings(props, 'code')).toThrow(message);
  });

  it('comes from the last deploy together with the machines, unless a source has it', () => {
    const root = mkdtempSync(join(tmpdir(), 'pgraft-firewall-'));
    onTestFinished(() => {
      rmSync(root, { recursive: true });
    });
    const cluster = { ...clusterOn(threeMachines, { firewall }), prefix: 'pgraft' };
    recordMachines(cluster, { root });
    expect(loadSettings(root, {}).firewall).toEqual(firewall);
    expect(loadSettings(root, { PGRAFT_FIREWALL: 'own' }).firewall).toBe('own');
    expect(loadSettings(root, { PGRAFT_HOSTS: JSON.stringify(hosts) }).firewall).toBeUndefined();
    recordMachines({ ...cluster, ownStack: true }, { root });
    expect(loadSettings(root, {}).firewall).toBeUndefined();
  });

  it('is remembered for a copy only as long as that has machines', () => {
    const remembered = () => ({ firewall });
    expect(parseSettings({ remembered, recordedHosts: () => hosts }).firewall).toEqual(firewall);
    expect(parseSettings({ remembered }).firewall).toBeUndefined();
  });

  it('is stored with the declaration, and replaces no container', () => {
    const [silent, closed] = [clusterOn(threeMachines), clusterOn(threeMachines, { firewall })];
    expect(silent).not.toHaveProperty('firewall');
    expect(hookClusterSchema.parse(lastingPart({ cluster: closed }).cluster).firewall).toEqual(firewall);
    expect(declarationHash({ cluster: closed })).not.toBe(declarationHash({ cluster: silent }));
    expect(closed.definitions).toEqual(silent.definitions);
  });
});

describe('whom the firewall admits', () => {
  const one = { machines: ['192.0.2.1'], networks: firewall, clientPorts: [5432, 8008], machinePorts: [7001] };

  it.each([undefined, 'own'])('is left open by firewall: %s', (given) => {
    expect(admissionOf(clusterOn(threeMachines, { firewall: given }))).toBeUndefined();
  });

  it("has every port of the cluster, and keeps Raft's from the clients", () => {
    const cluster = clusterOn(machinesIn({ 1: 'active' }), { firewall, pooler: true, exporter: true });
    expect(admissionOf(cluster)).toEqual({ ...one, clientPorts: [5432, 6432, 6433, 6777, 8008, 9187] });
  });

  it('has a leaving machine only on request, and never a lost one', () => {
    const cluster = clusterOn(machinesIn({ 1: 'active', 2: 'leaving', 3: 'lost' }), { firewall });
    expect(admissionOf(cluster)).toEqual(one);
    expect(admissionOf(cluster, { withLeaving: true })?.machines).toEqual(['192.0.2.1', '192.0.2.2']);
  });

  it("is widened to both sides, without opening a port of Raft's", () => {
    const other = { machines: ['192.0.2.4'], networks: ['10.0.0.0/24'], clientPorts: [7001], machinePorts: [7002] };
    expect(widened(one, other)).toEqual({
      machines: ['192.0.2.1', '192.0.2.4'],
      networks: ['10.0.0.0/23'],
      clientPorts: [5432, 8008],
      machinePorts: [7001, 7002],
    });
  });

  it('is the same in another order and spelling', () => {
    const respelled = { ...one, networks: ['10.0.1.128/25', '10.0.1.0/25'], clientPorts: [8008, 5432] };
    expect(isSameAdmission(one, respelled)).toBe(true);
    expect(isSameAdmission(one, { ...one, machines: ['192.0.2.2'] })).toBe(false);
    expect(isSameAdmission(one, undefined)).toBe(false);
  });
});
