import { expect, it } from 'vitest';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { clusterTopology } from '../../../../../cluster/topology.js';
import { wantedBy } from '../../../../../scripts/operations/provision/survey.js';

const hosts = { 1: 'root@10.0.0.1', 2: 'root@10.0.0.2', 3: 'root@10.0.0.3' };
const running = clusterTopology(parseSettings({ context: { hosts, exporter: true } }));
const edited = parseSettings({
  context: { hosts: { ...hosts, 3: { ssh: hosts[3], state: 'lost' }, 4: 'root@10.0.0.4' }, firewall: ['10.0.1.0/24'] },
});

it('the first rules of a running cluster fit what runs, and what the code is about to deploy', () => {
  expect(wantedBy(edited, running).admission).toEqual({
    machines: ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'],
    networks: ['10.0.1.0/24'],
    clientPorts: [5432, 8008, 9187],
    machinePorts: [7001],
  });
});

it('rules that return have the deployed networks, and not those of an edit that nobody has reviewed', () => {
  expect(wantedBy(edited, { ...running, firewall: ['10.0.2.0/24'] }).admission.networks).toEqual(['10.0.2.0/24']);
});
