import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { backupsVolume } from '../../../cluster/topology.js';
import { archivesPath, readArchives } from '../../../scripts/state/archives.js';
import { buildImageOf } from '../../support/image.js';
import { mustRun, run } from '../../support/shell.js';
import { segmentFile } from './damages.js';
import { loseCluster, type LostCluster } from './lost-cluster.js';
import { latest, StoreCopy, upTo } from './store-copy.js';

const closedArchive = {
  name: 'pgraft-20261201-093000',
  encryption: 'q0yXw1o5Zb8uJm3TfVn7RkA2dLs9HcE4gPi6WxYtB_M',
  source: { packages: [], preloadLibraries: [], backup: { schedule: '02:00', days: 14, waiting: 3072 } },
  closed: true,
};
/** Each with the folder of its image, and its backups.json as it leaves that after a destroy. */
const releases = [
  ['1c339b6', 'image', [closedArchive]],
  ['22943620', 'images/server', [{ ...closedArchive, continues: null }]],
  ['242d6835', 'images/server', [{ ...closedArchive, continues: null }]],
] as const;

describe.each(releases)('an archive and a backups.json of %s, without the cluster,', (released, folder, keys) => {
  const prefix = `pgtest-${process.pid}-${released}`;
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-released-'));
  let lost: LostCluster;

  beforeAll(async () => {
    const sources = join(directory, 'image.tar');
    await mustRun('git', ['archive', '--output', sources, released, folder], {
      cwd: join(import.meta.dirname, '../../..'),
    });
    await mustRun('tar', ['--extract', '--file', sources, '--directory', directory]);
    const image = buildImageOf(directory);
    vi.stubEnv('PGRAFT_HOME', directory);
    mkdirSync(dirname(archivesPath(prefix)));
    writeFileSync(archivesPath(prefix), JSON.stringify(keys));
    const [archive] = readArchives(prefix);
    if (archive === undefined) throw new Error('backups.json has no archive');
    lost = await loseCluster(prefix, image, archive);
  }, 10 * 60_000);
  afterAll(async () => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
    await run('docker', ['volume', 'rm', '--force', backupsVolume(prefix)]);
  });

  it.concurrent('are restored whole, or not at all', async () => {
    await StoreCopy.use(lost, async (copy) => {
      await copy.restore(latest);
      expect(await copy.rows()).toBe(upTo(20));
      await copy.bash(`rm ${segmentFile(lost.segmentOf(14))}`);
      await expect(copy.restore(latest)).rejects.toThrow(lost.segmentOf(14));
    });
  });

  it.concurrent('are restored to just before DROP DATABASE', async () => {
    await StoreCopy.use(lost, async (copy) => {
      await copy.restore(lost.times.beforeDrop);
      expect(await copy.ask('SELECT count(*) FROM orders', 'shop')).toBe('1000');
    });
  });
});
