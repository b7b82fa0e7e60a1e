/** The commands for the volumes run in a real shell, on directories in their place. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { compareVersions, programVersion } from '../../../../../base/version.mjs';
import { readRecord, recordPath } from '../../../../../cluster/cluster-record.js';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import type { Docker } from '../../../../../scripts/access/docker.js';
import { versionFile } from '../../../../../scripts/access/image/paths.js';
import { projectDirectory } from '../../../../../scripts/lib/paths.js';
import {
  readClusterVersion,
  recordVersion,
  refuseNewerCluster,
} from '../../../../../scripts/operations/shared/version.js';
import { changesOf } from '../../../../../scripts/plan/changes.js';
import { review } from '../../../../../scripts/plan/review.js';
import { readPlan } from '../../../../../scripts/plan/terraform-plan.js';
import { versionLines } from '../../../../../scripts/status/version.js';
import { container, dockerAnswering, healthyView, silentReport } from '../../fakes.js';
import { deployed, planOf } from '../../plan/worlds.js';

const prefix = `version-${process.pid}`;
const cluster = hookCluster(parseSettings({ context: { prefix } }), 'image');
const record = recordPath(projectDirectory, prefix);
const own = programVersion();
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-version-'));
});
afterEach(() => {
  for (const path of [directory, dirname(record)]) rmSync(path, { recursive: true, force: true });
});

const fileOf = (id: number) => join(directory, String(id), 'cluster', 'version');
const recorded = () => [1, 2, 3].map((id) => existsSync(fileOf(id)) && readFileSync(fileOf(id), 'utf8').trim());

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Three servers with these versions. No command runs in the volume of a `silent` one. */
function servers(
  versions: (string | undefined)[],
  { stopped = [0], silent = [0], hasImage = true, error = 'OCI runtime failed' } = {},
): Docker {
  for (const [index, version] of versions.entries()) if (version) write(fileOf(index + 1), `${version}\n`);
  const containers = cluster.nodes.map(({ id, container: name }) =>
    container(id, { container: name, status: stopped.includes(id) ? 'exited' : 'running' }),
  );
  const docker = dockerAnswering((args) => {
    if (args[0] === 'image' && args[1] === 'ls') return '';
    if (args[0] === 'image') return hasImage ? 'id' : { exitCode: 1, stderr: 'Error: No such image: image' };
    const { id = 0 } = cluster.nodes.find((node) => args.some((arg) => arg.startsWith(node.container))) ?? {};
    if (silent.includes(id)) return { exitCode: 126, stderr: error };
    const words = args.slice(args.indexOf('-c')).map((word) => (word === versionFile ? fileOf(id) : word));
    const { status, stdout, stderr } = spawnSync('sh', words, { encoding: 'utf8' });
    return { exitCode: status, stdout, stderr };
  });
  return { ...docker, objects: () => Promise.resolve({ containers, volumes: [], networks: [] }) };
}

const recordOn = async (docker: Docker) => recordVersion(cluster, { docker, report: silentReport() });

it('versions are ordered by their numbers, and a prerelease before its release', () => {
  const ordered = ['0.2.0', '0.9.0', '0.10.0-rc.2', '0.10.0-rc.10', '0.10.0', '1.0.0'];
  expect(ordered.toReversed().toSorted(compareVersions)).toEqual(ordered);
});

describe("the cluster's version", () => {
  it('is the highest of any server, and none for a cluster of an earlier release', async () => {
    expect(await readClusterVersion(prefix, servers([]))).toBeUndefined();
    expect(await readClusterVersion(prefix, servers(['0.9.0', '0.10.0', undefined]))).toBe('0.10.0');
  });

  it('is read from the volumes of stopped servers', async () => {
    const docker = servers([own, '99.0.0', '99.0.0'], { stopped: [2, 3] });
    await expect(refuseNewerCluster(prefix, docker)).rejects.toThrow('get pgraft-cluster 99.0.0 or newer');
  });

  it('is not taken for absent while no server tells it', async () => {
    await expect(refuseNewerCluster(prefix, servers([], { silent: [1, 2, 3] }))).rejects.toThrow('cannot be read');
    await expect(refuseNewerCluster(prefix, servers(['x', 'x', 'x']))).rejects.toThrow('"x", which is no version');
  });

  it('is that of cluster.json when the disks of all volumes are gone', async () => {
    const error =
      "docker: Error response from daemon: error while mounting volume '/v/_data': failed to mount local volume: " +
      "mount /disk:/v/_data, flags: 0x1000: no such file or directory\n\nRun 'docker run --help' for more information\n";
    const docker = servers([], { stopped: [1, 2, 3], silent: [1, 2, 3], error });
    await refuseNewerCluster(prefix, docker);
    write(record, '{"version": "99.0.0"}');
    await expect(refuseNewerCluster(prefix, docker)).rejects.toThrow('has version 99.0.0');
  });

  it("is that of cluster.json, with a newer version's fields, when no image is left to read a volume", async () => {
    const docker = servers([], { stopped: [1, 2, 3], hasImage: false });
    await refuseNewerCluster(prefix, docker);
    write(record, '{"version": "99.0.0", "later": 1, "tried": {"later": 1}}');
    await expect(refuseNewerCluster(prefix, docker)).rejects.toThrow('has version 99.0.0');
  });
});

describe('a deploy', () => {
  it('records its version on running and stopped servers, and in cluster.json', async () => {
    await recordOn(servers(['0.1.9'], { stopped: [3] }));
    expect(recorded()).toEqual([own, own, own]);
    expect(readRecord(record).version).toBe(own);
  });

  it('lowers none', async () => {
    await expect(recordOn(servers([undefined, '99.0.0']))).rejects.toThrow('nothing was changed');
    expect(recorded()).toEqual([false, '99.0.0', false]);
  });

  it('needs a majority to take it', async () => {
    await expect(recordOn(servers([], { silent: [2, 3] }))).rejects.toThrow(`${own} is not recorded in volume`);
    await recordOn(servers([], { silent: [3] }));
    expect(recorded()).toEqual([own, own, false]);
  });
});

it('the status says "none recorded" only if every server has answered', () => {
  const line = (ids: number[]) => {
    const version = { program: '0.2.0', cluster: null, servers: ids.map((id) => ({ id, version: null })) };
    return versionLines({ ...healthyView(3), version });
  };
  expect(line([1, 2, 3])).toEqual(['Version: none recorded, as before 0.2.0 (this program is 0.2.0)']);
  expect(line([1, 2])).toEqual(['Version: not known (this program is 0.2.0)']);
});

describe('the review of another version', () => {
  const reviewOf = (from: string, to: string, newer?: string) =>
    review({
      ...{ prefix: 'pgraft', firstUnfinished: false, shrinkBelowMajority: false, newer },
      ...{ situation: { kind: 'live', view: healthyView(3) }, others: [], obstacles: [], remarks: [] },
      changes: changesOf('pgraft', readPlan(planOf({ ...deployed, version: from }, { ...deployed, version: to }))),
    });

  it('is safe for a higher one', () => {
    expect(reviewOf('0.2.0', '0.3.0')).toMatchObject({
      level: 'safe',
      verdict: 'records version 0.3.0 in place of 0.2.0; all data is kept, and no write has to wait.',
    });
  });

  it('foresees the refusal of a newer cluster', () => {
    expect(reviewOf('0.3.0', '0.2.0', 'Get 0.3.0.')).toMatchObject({ outcome: 'refused', dangers: ['Get 0.3.0.'] });
  });
});
