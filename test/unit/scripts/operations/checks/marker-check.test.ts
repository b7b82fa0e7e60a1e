import { expect, it } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import type { Marker } from '../../../../../cluster/marker.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import type { NodeState } from '../../../../../scripts/access/node-state.js';
import { observeRecords } from '../../../../../scripts/access/server-records.js';
import { compareMarker } from '../../../../../scripts/operations/checks/marker-check.js';
import { container, failed, idleEngines, ok, state, stateLines } from '../../fakes.js';
import { openDocker, type Docker } from '../../../../../scripts/access/docker.js';

const cluster = hookCluster(parseSettings({ context: { nodes: 1 } }), 'image');
const restoring = { restoreFrom: { to: 'latest', allowPartial: false, restorePoint: false } };
const member = state({ data: 'present', raft: 'present', configured: 'yes', formation: 'consumed' });

/** One running server. @param id null if its records cannot be read */
function server(id: string | undefined | null, answer: NodeState): Docker {
  const record = id === undefined ? '' : JSON.stringify({ name: 'identity', revision: 1, value: { id } });
  const records = id === null ? failed('Input/output error') : ok(record);
  return {
    ...openDocker(idleEngines),
    objects: () => Promise.resolve({ containers: [container(1)], volumes: ['pgraft-primary-data'], networks: [] }),
    exec: (_, [program]) => Promise.resolve(program === 'sh' ? records : ok(stateLines(answer))),
  };
}

async function compared(declared: HookCluster, marker: Marker, docker: Docker) {
  return compareMarker({ cluster: declared, docker, seen: await observeRecords(declared.prefix, docker) }, marker);
}

it.each<[string, Docker, Partial<HookCluster>, boolean, string]>([
  ["the marker's id", server('ours', member), {}, true, 'same'],
  ['another id, whatever is declared', server('theirs', member), restoring, true, 'refused'],
  ['data and no id', server(undefined, member), {}, true, 'unmarked'],
  ['no data', server(undefined, state()), {}, false, 'refused'],
  ['no data, with a new beginEmpty', server(undefined, state()), {}, true, 'empty'],
  ['no data, with that and restoreFrom', server(undefined, state()), restoring, true, 'restores'],
  ["only the lost cluster's secrets", server(undefined, state({ configured: 'yes' })), {}, true, 'refused'],
  ['a volume that cannot be read', server(null, state()), {}, true, 'unknown'],
])('judges a server that has %s', async (_, docker, declared, mayBeginEmpty, kind) => {
  expect(
    await compared({ ...cluster, ...declared }, { id: 'ours', mayBeginEmpty, objects: [container(1).id] }, docker),
  ).toMatchObject({
    kind,
  });
});

it('refuses data without an id where the state knows only the name of the volume', async () => {
  const marker = { id: 'ours', mayBeginEmpty: true, objects: ['pgraft-primary-data', 'on-another-engine'] };
  expect(await compared({ ...cluster, ...restoring }, marker, server(undefined, member))).toEqual({
    kind: 'refused',
    reason: expect.stringContaining('terraform state rm terraform_data.marker') as string,
  });
});
