import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { backupsDirectory, backupsVolume, clusterLabel, nodeLabel } from '../../cluster/topology.js';
import { problemOf } from '../../scripts/status/health.js';
import { withLive } from '../../scripts/access/open.js';
import { readExistingCluster } from '../../scripts/access/read.js';
import { ensureImage } from '../support/image.js';
import { docker, NodeContainer } from '../support/node-container.js';
import { mustRun } from '../support/shell.js';

describe('a server whose backup folder is missing', () => {
  const prefix = `pgf-${process.pid}-folder`;
  const folder = mkdtempSync(join(tmpdir(), 'backup disk '));
  const volume = backupsVolume(prefix);
  const labels = ['--label', `${clusterLabel}=${prefix}`, '--label', `${nodeLabel}=1`];
  const node = new NodeContainer({
    place: { prefix, network: `${prefix}-network`, image: ensureImage() },
    name: 'primary',
    id: 1,
    options: [...labels, '--volume', `${volume}:${backupsDirectory}`],
  });
  afterAll(() => {
    node.dispose();
    docker(['volume', 'rm', '--force', volume]);
    docker(['network', 'rm', `${prefix}-network`]);
    rmSync(folder, { recursive: true, force: true });
  });

  it('is started by the command that the status names', async () => {
    docker(['network', 'create', `${prefix}-network`]);
    docker(['volume', 'create', '--opt', 'type=none', '--opt', 'o=bind', '--opt', `device=${folder}`, volume]);
    node.create();
    docker(['kill', node.hostname]);
    rmSync(folder, { recursive: true });
    const problem = await withLive({ prefix }, async (live) => {
      await expect(live.docker.start([node.hostname])).rejects.toThrow(`the backup folder ${folder} is missing`);
      return problemOf(await readExistingCluster(live), 1);
    });
    expect(problem).toContain(`the backup folder ${folder} is missing`);
    const [, create, start] = /sudo (.*); then (.*) brings it back/.exec(problem ?? '') ?? [];
    await mustRun('sh', ['-ec', `${String(create)}; ${String(start)}`]);
    await node.reaches({ phase: 'waiting' });
  });
});
