import { mkdirSync, writeFileSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupsDirectory, backupsVolume } from '../../../cluster/topology.js';
import { backupLines } from '../../../scripts/operations/backups/backup-settings.js';
import { ClusterProject } from '../../support/cluster-project.js';
import { S3Store } from '../../support/s3-store.js';
import { docker, run } from '../../support/shell.js';
import { FaultCluster } from '../fault-cluster.js';

const archive = { name: 'lost-20261201-000000', encryption: 'secret' };

describe('npm run backups on a new machine, with an archive that is now in the bucket backups', () => {
  let project: ClusterProject;
  let store: S3Store;

  beforeAll(async () => {
    project = await ClusterProject.open();
    store = await S3Store.open();
    const cluster = await FaultCluster.form(1);
    try {
      const { node, container } = await cluster.primary();
      const lines = backupLines(archive, { schedule: 'never', days: 7, waiting: 64 });
      node.exec(['pgraft-node', 'backup-settings'], lines.join('\n'));
      node.exec(['pgraft-node', 'backup']);
      await docker('cp', `${container}:${backupsDirectory}/${archive.name}`, store.bucket);
    } finally {
      cluster.remove();
    }
  }, 10 * 60_000);
  afterAll(async () => {
    await store.close();
    await project.close();
  });

  /** The buckets that backups.json and the settings name; undefined for the volume. */
  const list = async (recorded: string | undefined, declared: string | undefined, env = {}) => {
    const { endpoint, certificate = '' } = store.settings;
    const keys = { key: store.keys.PGRAFT_S3_KEY, secret: store.keys.PGRAFT_S3_SECRET };
    const s3 = { endpoint, region: 'us-east-1', path: '/', certificate: readFileSync(certificate, 'base64'), ...keys };
    const file = project.file('backups.json');
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, JSON.stringify([{ ...archive, s3: recorded && { ...s3, bucket: recorded } }]));
    project.configure({ backup: { s3: declared && { ...store.settings, bucket: declared } } });
    const listed = await project.run('node', ['scripts/run.mjs', 'backups'], { env: { ...store.env, ...env } });
    expect(listed.milliseconds, listed.output).toBeLessThan(10_000);
    return listed;
  };

  it('says how to create a volume that is not there yet, and creates none', async () => {
    const { status, stderr } = await list(undefined, undefined);
    expect(stderr).toContain(`--opt device=<folder> ${backupsVolume(project.prefix)}`);
    expect(status).toBe(1);
    expect((await run('docker', ['volume', 'inspect', backupsVolume(project.prefix)])).status).toBe(1);
  });

  it('says that the recorded bucket is gone', async () => {
    expect((await list('former', 'former')).stderr).toContain(
      'no such bucket (/former); create it, or if it was moved',
    );
  });

  it.each(['former', undefined])('finds it once the settings name that bucket instead of %s', async (recorded) => {
    const { status, stdout, output } = await list(recorded, 'backups', store.keys);
    expect(status, output).toBe(0);
    expect(stdout).toMatch(/^\d{8}-\d{6}F /);
    expect(output).toContain('is read from bucket backups');
  });

  it('names a wrong key', async () => {
    expect((await list('backups', 'backups', { PGRAFT_S3_SECRET: 'wrong' })).stderr).toContain('refuses access');
  });
});
