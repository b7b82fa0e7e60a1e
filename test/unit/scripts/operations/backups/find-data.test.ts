import { expect, it } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { findData } from '../../../../../scripts/operations/backups/find-data.js';
import type { NodeState } from '../../../../../scripts/access/node-state.js';
import { container, fakeDocker, ok, state, stateLines } from '../../fakes.js';

const volumes = ['pgraft-primary-data', 'pgraft-replica1-data'];

async function foundWith(second: Partial<NodeState>, first: Partial<NodeState> = {}) {
  const answer = (name: string) => ok(stateLines(state(name === 'pgraft-replica1' ? second : first)));
  const docker = fakeDocker([container(1), container(2)], answer, { volumes });
  return findData(hookCluster(parseSettings({}), 'image'), docker);
}

it.each<Partial<NodeState>>([{}, { configured: 'yes', formation: 'token' }])(
  'a restore may use volumes whose servers are new: %j',
  async (second) => {
    expect(await foundWith(second)).toBeUndefined();
  },
);

it.each<Partial<NodeState>>([
  { data: 'present' },
  { data: 'present', configured: 'yes', formation: 'token' },
  { phase: 'initializing', configured: 'yes', formation: 'token' },
  { raft: 'present' },
  { formation: 'consumed' },
  { configured: 'yes', system_identifier: '7' },
])('one volume with a trace of a cluster is enough to prevent it: %j', async (second) => {
  expect(await foundWith(second)).toBe('pgraft-replica1-data');
});

it('an empty server that got the secrets again is not said to have data', async () => {
  await expect(foundWith({ configured: 'yes' })).rejects.toThrow(
    /^no volume has data, .*docker volume rm pgraft-replica1-data,/,
  );
});

it('such a server is no obstacle while another has data', async () => {
  expect(await foundWith({ data: 'present' }, { configured: 'yes' })).toBe('pgraft-replica1-data');
});
