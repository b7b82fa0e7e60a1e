import { expect, it } from 'vitest';
import { hookCluster } from '../../../cluster/container-definition.js';
import { checkSettings } from '../../../cluster/settings/checks.js';
import { isDeclaredVariable } from '../../../cluster/topology.js';

// adopt would leave one that is not recognized out of the state, and the next deploy would replace every server
it.each([{}, { hosts: { 1: 'root@10.0.0.1' } }])('recognizes each variable of a server with %j', (settings) => {
  const { environment } = hookCluster(checkSettings({ ...settings, logicalReplication: true }, 'test'), 'image').server;
  const ofImage = ['LANG=C.UTF-8', 'PATH=/usr/bin'];
  expect([...environment, ...ofImage].filter(isDeclaredVariable)).toEqual(environment);
});
