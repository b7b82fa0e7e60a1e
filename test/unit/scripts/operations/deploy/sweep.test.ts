import { afterEach, describe, expect, it } from 'vitest';
import { beginFirstDeploy, finishFirstDeploy, forgetRecord } from '../../../../../scripts/state/deploy-record.js';
import type { NamedObject } from '../../../../../scripts/preflight/guards.js';
import { removeLeftovers, sweepFirstDeploy } from '../../../../../scripts/operations/deploy/sweep.js';
import { dockerAnswering } from '../../fakes.js';
import type { Docker } from '../../../../../scripts/access/docker.js';

/** No real cluster has this name, so its directory holds only the record that these tests write. */
const prefix = 'unit-test-sweep';

describe('sweepFirstDeploy', () => {
  /** A docker with a container that waits for data, another in state `other`, one never started, a volume and a network. */
  function recordingDocker(other = { data: 'present', formation: 'token' }): { docker: Docker; removed: string[] } {
    const removed: string[] = [];
    const docker = dockerAnswering((args) => {
      const line = `docker ${args.join(' ')}`;
      if (line.includes(' rm ')) removed.push(line);
      return line.includes('exec') && line.includes('idle') ? { exitCode: 1 } : answer(line, other);
    });
    return { docker, removed };
  }

  function answer(line: string, other: { data: string; formation: string }): string {
    const row = (...names: string[]) => names.map((name) => `${name}\t${name}\t${prefix}\n`).join('');
    if (line.includes('status=created')) return row('idle');
    if (line.startsWith('docker ps')) return row('waiting', 'other', 'idle');
    if (line.startsWith('docker network ls')) return row('network');
    if (line.startsWith('docker volume ls')) return row('volume');
    const { data, formation } = line.includes(' other ') ? other : { data: 'none', formation: 'none' };
    return `data=${data}\nraft=none\nincarnation=none\nconfigured=no\nformation=${formation}\nphase=waiting\n`;
  }

  afterEach(() => {
    forgetRecord(prefix);
  });

  it('takes containers that never were part of a cluster, and on a deploy no volume', async () => {
    beginFirstDeploy(prefix);
    const { docker, removed } = recordingDocker();
    await sweepFirstDeploy(prefix, ['container', 'network'], docker);
    expect(removed).toEqual([
      'docker container rm --force waiting other',
      'docker container rm idle',
      'docker network rm network',
    ]);
  });

  it.each(['consumed', 'none'])(
    'takes no server if one has data and formation %s: the record is old',
    async (formation) => {
      beginFirstDeploy(prefix);
      const { docker, removed } = recordingDocker({ data: 'present', formation });
      await sweepFirstDeploy(prefix, ['container'], docker);
      expect(removed).toEqual(['docker container rm idle']);
    },
  );

  it('does nothing once the cluster has formed, nor where no deploy has begun', async () => {
    const { docker, removed } = recordingDocker();
    await sweepFirstDeploy(prefix, ['container', 'volume', 'network'], docker);
    beginFirstDeploy(prefix);
    finishFirstDeploy(prefix);
    await sweepFirstDeploy(prefix, ['container', 'volume', 'network'], docker);
    expect(removed).toEqual([]);
  });
});

describe('removeLeftovers', () => {
  const object = (kind: NamedObject['kind'], id: string): NamedObject => ({ kind, name: id, id, cluster: 'pgraft' });
  const all = [object('network', 'n1'), object('volume', 'v1'), object('container', 'c1'), object('container', 'c2')];

  /** A fake docker that lists c1 as never started, and records removals. */
  function recordingDocker(): { docker: Docker; removed: string[] } {
    const removed: string[] = [];
    const docker = dockerAnswering((args) => {
      const line = `docker ${args.join(' ')}`;
      if (line.includes(' rm ')) removed.push(line);
      return line.includes('status=created') ? 'c1\tc1\n' : '';
    });
    return { docker, removed };
  }

  it('never takes a container that was started, and never uses force', async () => {
    const { docker, removed } = recordingDocker();
    await removeLeftovers(all, ['container', 'volume', 'network'], docker);
    expect(removed).toEqual(['docker container rm c1', 'docker volume rm v1', 'docker network rm n1']);
  });

  it.each(['ps', 'volume'])(
    'fails when the engine goes away at docker %s, so that nothing is forgotten',
    async (lost) => {
      const away = { exitCode: 1, stderr: 'Cannot connect to the Docker daemon at x' };
      const docker = dockerAnswering(([command]) => (command === lost ? away : ''));
      await expect(removeLeftovers(all, ['container', 'volume'], docker)).rejects.toThrow('Docker does not answer');
    },
  );

  it('leaves volumes alone unless they are asked for', async () => {
    const { docker, removed } = recordingDocker();
    await removeLeftovers(all, ['container', 'network'], docker);
    expect(removed).toEqual(['docker container rm c1', 'docker network rm n1']);
  });
});
