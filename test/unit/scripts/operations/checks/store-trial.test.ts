import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { HookCluster } from '../../../../../cluster/hook-input.js';
import type { Container } from '../../../../../scripts/access/docker.js';
import { openEngines } from '../../../../../scripts/access/engines.js';
import { tryStore } from '../../../../../scripts/operations/checks/trial.js';
import { openArchive, type Archive } from '../../../../../scripts/state/archives.js';
import { container, fakeDocker, fakeEngine, ok, silentReport } from '../../fakes.js';
import { declared, newHome } from '../tls/world.js';

const servers = vi.hoisted(() => ({
  archive: undefined as Archive | undefined,
  backup: undefined as object | undefined,
}));

vi.mock('../../../../../scripts/operations/backups/archive-record.js', () => ({
  findArchiveOfServers: async () => Promise.resolve(servers.archive),
  pullArchives: async () => Promise.resolve({ silent: [] }),
}));

vi.mock('../../../../../scripts/access/server-records.js', async (original) => ({
  ...(await original<object>()),
  readServerRecords: async () => Promise.resolve({ get: () => ({ cluster: { backup: servers.backup } }) }),
}));

const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/team' };
const backup = { schedule: '02:00', days: 14, waiting: 3072, s3 };
const cluster = declared({ backup });

beforeEach(() => {
  newHome();
  Object.assign(servers, { archive: undefined, backup: undefined });
  for (const name of ['PGRAFT_S3_KEY', 'PGRAFT_S3_SECRET']) vi.stubEnv(name, 'k');
});

interface Given {
  /** The trial that fails. */
  readonly failing?: string;
  readonly isRestored?: boolean;
  readonly followed?: Archive;
  readonly declaring?: HookCluster;
  /** Every command works in them. */
  readonly running?: readonly Container[];
}

async function tried({
  failing = 'try-recovery',
  isRestored = false,
  followed,
  declaring = cluster,
  running = [],
}: Given = {}) {
  const notes: string[] = [];
  const engine = fakeEngine((args) => {
    if (args.includes(failing)) return { exitCode: 1, stderr: 'pgraft-node: refused' };
    if (args.join(' ').includes('main.restored')) return { exitCode: isRestored ? 0 : 1 };
    return { stdout: 'pgraft-primary-data\npgraft-backups' };
  });
  const docker = { ...fakeDocker(running, () => ok()), ...openEngines(engine) };
  const report = { ...silentReport(), note: (line: string) => notes.push(line) };
  const { refusals } = await tryStore(declaring, { docker, report }, followed);
  return { refusals, notes };
}

describe('a bucket that allows backups and no recovery', () => {
  const refused = { refusals: ['refused'], notes: [] };
  const warned = { refusals: [], notes: ['warning: refused'] };

  it('stops the deploy that turns backups on, or moves them there', async () => {
    expect(await tried()).toEqual(refused);
    openArchive(cluster.prefix, { ...backup, s3: { ...s3, path: '/former' } });
    expect(await tried()).toEqual(refused);
  });

  it('is a warning for a cluster that backs up there', async () => {
    openArchive(cluster.prefix, backup);
    expect(await tried()).toEqual(warned);
  });

  it('is a warning for a standby cluster that runs', async () => {
    expect(await tried({ followed: openArchive('east', backup).archive })).toEqual(warned);
  });

  it('is a warning for a copy that was just restored', async () => {
    expect(await tried({ isRestored: true })).toEqual(warned);
  });
});

describe('a store that takes no file', () => {
  const failing = 'try-backups';
  const refused = { refusals: ['refused'], notes: [] };
  const warned = {
    refusals: [],
    notes: [expect.stringMatching(/^warning: .*not confirm that backups work: refused$/)],
  };

  it('is a warning if the servers already back up to that bucket with those keys', async () => {
    servers.archive = openArchive(cluster.prefix, backup).archive;
    expect(await tried({ failing })).toEqual(warned);
  });

  it('is a warning if they already back up to that volume', async () => {
    const declaring = declared({ backup: true });
    expect(await tried({ failing, declaring })).toEqual(refused);
    servers.archive = { name: 'pgraft-20260101-000000', encryption: 'key' };
    expect(await tried({ failing, declaring })).toEqual(warned);
  });

  it('stops the deploy of an image that cannot use the store, although the present image can', async () => {
    servers.archive = openArchive(cluster.prefix, backup).archive;
    expect(await tried({ failing, running: [container(1, { image: 'former' })] })).toEqual(refused);
    expect(await tried({ failing, running: [container(1, { image: cluster.server.image })] })).toEqual(warned);
  });

  it('stops the deploy that removes a recipient, which would begin a new archive', async () => {
    servers.archive = openArchive(cluster.prefix, backup).archive;
    servers.backup = { ...backup, recipients: ['age1former'] };
    expect(await tried({ failing })).toEqual(refused);
  });

  it('stops a first deploy, although this directory knows the bucket from an earlier cluster', async () => {
    openArchive(cluster.prefix, backup);
    expect(await tried({ failing })).toEqual(refused);
  });

  it('stops the deploy that brings another bucket, or other keys', async () => {
    servers.archive = openArchive(cluster.prefix, backup).archive;
    const declaring = declared({ backup: { ...backup, s3: { ...s3, bucket: 'other' } } });
    expect(await tried({ failing, declaring })).toEqual(refused);
    vi.stubEnv('PGRAFT_S3_SECRET', 'new');
    expect(await tried({ failing })).toEqual(refused);
  });
});
