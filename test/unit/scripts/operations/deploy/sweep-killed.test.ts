import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { statePath } from '../../../../../cluster/state-path.js';
import type { DeployRecord } from '../../../../../scripts/state/deploy-record.js';
import { clusterDirectory, projectDirectory } from '../../../../../scripts/lib/paths.js';
import {
  stopWhenSafe,
  sweepBeforeTeardown,
  sweepKilledDeploy,
} from '../../../../../scripts/operations/deploy/sweep-killed.js';
import { FakeGroup } from '../../fake-group.js';
import { dockerAnswering, fakeEngine } from '../../fakes.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import type { Engine } from '../../../../../scripts/access/engine.js';

/** No real cluster has this name, so its directory holds only the state that these tests write. */
const prefix = 'unit-test-sweep-killed';
const settings = { prefix, dockerProvider: 'embedded' } as const;

/** A docker with containers `known` (Terraform knows it) and `made` (it does not), and the cluster's network. */
function recordingDocker(): { docker: Docker; removed: string[] } {
  const removed: string[] = [];
  const docker = dockerAnswering((args) => {
    const line = `docker ${args.join(' ')}`;
    if (line.includes(' rm ')) removed.push(line);
    return answer(line);
  });
  return { docker, removed };
}

function answer(line: string): string {
  const row = (...names: string[]) => names.map((name) => `${name}\t${name}-id\t${prefix}\n`).join('');
  if (line.startsWith('docker ps')) return row('known', 'made');
  return line.startsWith('docker network ls') ? row('network') : '';
}

function fakeRecord(begun: readonly string[] | undefined): DeployRecord & { written: readonly string[] | undefined } {
  return {
    written: begun,
    read() {
      return this.written;
    },
    write(strangers) {
      this.written = strangers;
    },
    forget() {
      this.written = undefined;
    },
  };
}

/** A Terraform state that contains the given objects. */
function deployed(...ids: string[]): void {
  const path = statePath(projectDirectory, prefix);
  mkdirSync(dirname(path), { recursive: true });
  const resources = ids.map((id) => ({ type: 'docker_container', instances: [{ attributes: { id } }] }));
  writeFileSync(path, JSON.stringify({ resources }));
}

describe('what a killed deploy of a running cluster left', () => {
  let spared: string[];
  const stopContainer = async (name: string) => Promise.resolve(void spared.push(name));
  beforeEach(() => {
    spared = [];
    deployed('known-id', 'network-id');
  });
  afterEach(() => {
    rmSync(clusterDirectory(prefix), { recursive: true });
  });

  it('is stopped when that is safe, then removed; managed containers stay', async () => {
    const { docker, removed } = recordingDocker();
    const record = fakeRecord([]);
    expect(await sweepKilledDeploy(settings, docker, { record, stopContainer, isLast: true })).toEqual(['made']);
    expect(spared).toEqual(['made']);
    expect(removed).toEqual(['docker container rm made-id']);
    expect(record.written).toEqual([]);
  });

  it.each([
    ['was there when that deploy began', ['made-id']],
    ['may be anybody’s, since no deploy of this checkout ever began', undefined],
  ])('stays when it %s, and is noted', async (_, begun) => {
    const { docker, removed } = recordingDocker();
    const record = fakeRecord(begun);
    expect(await sweepKilledDeploy(settings, docker, { record, stopContainer, isLast: true })).toEqual([]);
    expect(removed).toEqual([]);
    expect(record.written).toEqual(['made-id']);
  });

  it('stays when another folder has deployed since', async () => {
    const { docker, removed } = recordingDocker();
    await sweepKilledDeploy(settings, docker, { record: fakeRecord([]), stopContainer, isLast: false });
    expect([...spared, ...removed]).toEqual([]);
  });

  it('is not what a machine has kept whose network the state lacks, as one that was lost', async () => {
    const engines = [1, 2].map((id) =>
      fakeEngine(([command]) => {
        const rows = { ps: `made${id}\tmade${id}-id`, network: `network\t${id === 1 ? 'network-id' : 'forgotten-id'}` };
        return command === 'ps' || command === 'network' ? `${rows[command]}\t${prefix}\n` : '';
      }),
    ) as [Engine, Engine];
    const docker = {
      engines,
      engineOf: (name: string) => engines[name === 'made1' ? 0 : 1],
      engineAt: () => engines[0],
    };
    expect(await sweepKilledDeploy(settings, docker, { record: fakeRecord([]), stopContainer, isLast: true })).toEqual([
      'made1',
    ]);
  });

  it('is not looked for before there is a cluster, and nothing is noted: the hook Guard begins the record', async () => {
    deployed();
    const { docker, removed } = recordingDocker();
    const record = fakeRecord(undefined);
    expect(await sweepKilledDeploy(settings, docker, { record, stopContainer, isLast: true })).toEqual([]);
    expect(removed).toEqual([]);
    expect(record.written).toBeUndefined();
  });

  it('stays when the network is another checkout’s: so is the cluster', async () => {
    deployed('known-id');
    const { docker, removed } = recordingDocker();
    await sweepKilledDeploy(settings, docker, { record: fakeRecord([]), stopContainer, isLast: true });
    expect(removed).toEqual([]);
  });

  it('is not looked for with a state that is another cluster’s', async () => {
    const resources = [{ type: 'docker_volume', instances: [{ attributes: { id: 'x', name: 'shop-primary-data' } }] }];
    writeFileSync(statePath(projectDirectory, prefix), JSON.stringify({ resources }));
    const { docker, removed } = recordingDocker();
    await expect(
      sweepKilledDeploy(settings, docker, { record: fakeRecord([]), stopContainer, isLast: true }),
    ).rejects.toThrow(
      /is not the state of cluster unit-test-sweep-killed: it has docker_volume shop-primary-data\. A deploy or a destroy would remove that/,
    );
    expect(removed).toEqual([]);
  });

  it('goes at once when the whole cluster is torn down, and nothing is remembered', async () => {
    const { docker, removed } = recordingDocker();
    const record = fakeRecord([]);
    await sweepBeforeTeardown(prefix, docker, record);
    expect(removed).toEqual(['docker container rm --force made-id']);
    expect(record.written).toBeUndefined();
  });
});

it('a teardown removes the volume and the container of a killed restore of one database', async () => {
  const removed: string[] = [];
  const docker = dockerAnswering((args) => {
    if (args.includes('rm')) removed.push(args.join(' '));
    if (args.includes(`label=pgraft.database-restore=${prefix}`)) return 'restoring\n';
    return args.includes('volume=restoring') ? 'name\ttemporary\n' : '';
  });
  await sweepBeforeTeardown(prefix, docker, fakeRecord(undefined));
  expect(removed).toEqual(['container rm --force temporary', 'volume rm restoring']);
});

describe('stopWhenSafe', () => {
  const stopping = (group: FakeGroup) => {
    const { live } = group;
    const stopped: string[] = [];
    const stop = async (names: readonly string[]) => Promise.resolve(void stopped.push(...names));
    return { stopped, live: { ...live, docker: { ...live.docker, stop } } };
  };

  it('stops a member that is not needed, and a new server regardless of the others', async () => {
    const group = new FakeGroup(3, 1);
    const { live, stopped } = stopping(group);
    await stopWhenSafe('pgraft-replica1', live);
    group.server(2).up = false;
    await stopWhenSafe('pgraft-replica3', live);
    expect(stopped).toEqual(['pgraft-replica1', 'pgraft-replica3']);
  });

  it('leaves a member running that is needed, and says by whom', async () => {
    const group = new FakeGroup(3);
    group.server(3).up = false;
    const { live, stopped } = stopping(group);
    await expect(stopWhenSafe('pgraft-replica1', live)).rejects.toThrow(
      /last seen: .*pgraft-replica2: the container is exited.*pgraft-replica1 was made by a deploy that was killed/,
    );
    expect(stopped).toEqual([]);
  });
});
