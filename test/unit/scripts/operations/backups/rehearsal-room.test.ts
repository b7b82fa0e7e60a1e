import { expect, it, vi } from 'vitest';
import type { ClusterSettings } from '../../../../../cluster/settings/schema.js';
import { UnreachableError, type DockerOutcome } from '../../../../../scripts/access/docker-errors.js';
import type { Live } from '../../../../../scripts/access/open.js';
import type { TemporaryContainer } from '../../../../../scripts/access/temporary-container.js';
import type { Report } from '../../../../../scripts/lib/report.js';
import { rehearse } from '../../../../../scripts/operations/backups/rehearse.js';

const gigabyte = 2 ** 30;
const { chooseArchive } = vi.hoisted(() => ({ chooseArchive: vi.fn() }));

vi.mock('../../../../../scripts/operations/backups/make-backup.js', () => ({
  primaryEndpoint: () => ({}),
  backupServer: () => 'primary',
  readBackupsOf: () => ({ made: [{ name: 'newest', size: 10 * 2 ** 30 }] }),
  archiveNow: () => 1,
  warnOfOpenGap: () => undefined,
}));
vi.mock('../../../../../scripts/operations/backups/restore.js', () => ({
  chooseArchive,
  buildServer: () => ({ image: 'server', environment: [] }),
}));
vi.mock('../../../../../scripts/operations/backups/store-files.js', () => ({
  openStores: () => async () => Promise.resolve({ sealed: [] }),
}));
vi.mock('../../../../../scripts/operations/shared/version-change.js', () => ({ expectSameVersion: () => undefined }));
vi.mock('../../../../../scripts/state/archive-packages.js', () => ({ settingsToRead: () => ({}) }));
// a rehearsal that opened its own engines would reach the real Docker
vi.mock('../../../../../scripts/access/docker.js', () => ({
  openDocker: () => {
    throw new Error('the rehearsal has left the engines that were measured');
  },
}));

const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/', key: 'k', secret: 's' };

/** The gigabytes that are free in a container's own layer, or what comes of the measurement. */
type Layer = number | DockerOutcome | Error;

/** The backup has 10 GiB, and max_wal_size is 2 GiB. Every volume has ample room. */
function cluster(layers: readonly Layer[], { data = 8, hasBucket = true } = {}) {
  const restoredOn: string[] = [];
  const recorded: string[] = [];
  const free = (gigabytes: number) => ({ ok: true, stdout: `f5 ${gigabytes} ${gigabyte}\n`, problem: '' });
  const engines = layers.map((layer, index) => ({
    name: `machine ${index + 1}`,
    machine: { id: index + 1, state: 'active' },
    hasVolume: () => true,
    runContainer: async ({ volumes = [] }: TemporaryContainer) => {
      if (layer instanceof Error) throw layer;
      return Promise.resolve(volumes.length > 0 ? free(999) : typeof layer === 'number' ? free(layer) : layer);
    },
    followContainer: async () => Promise.resolve(restoredOn.push(`machine ${index + 1}`)),
  }));
  const exec = (_container: string, words: readonly string[]) => {
    if (words.includes('rehearsed')) recorded.push(words.join(' '));
    return free(999);
  };
  const sql = { query: () => [{ data: data * gigabyte, wal: 2 * gigabyte }] };
  const live = { docker: { engines, exec }, sql } as unknown as Live;
  const report = { step: (_title: string, work: () => unknown) => work(), note: vi.fn() } as unknown as Report;
  chooseArchive.mockReturnValue({ name: 'one', encryption: 'key', ...(hasBucket && { s3 }) });
  const run = async () =>
    rehearse(live, { prefix: 'shop' } as ClusterSettings, { report, end: new AbortController().signal });
  return { run, restoredOn, recorded };
}

it('rehearses on the first machine if that has room for the backup, its WAL and the reserve', async () => {
  const { run, restoredOn, recorded } = cluster([13, 99]);
  await run();
  expect(restoredOn).toEqual(['machine 1']);
  expect(recorded).toHaveLength(1);
});

it('refuses with the sizes and the fix although the volumes have room, and does not call the backup damaged', async () => {
  const { run, restoredOn, recorded } = cluster([12, 3]);
  await expect(run()).rejects.toThrow(
    /needs 13.0 GiB: 12.0 GiB for the data and its WAL, 1.0 GiB to spare.*machine 1 has 12.0 GiB free.*machine 2 has 3.0 GiB free. Make room/,
  );
  expect([...restoredOn, ...recorded]).toEqual([]);
});

it('counts the live data if it has outgrown the backup', async () => {
  await expect(cluster([22], { data: 20 }).run()).rejects.toThrow('It needs 23.0 GiB');
});

it('uses another machine if the first has no room', async () => {
  const { run, restoredOn } = cluster([12, 13, 99]);
  await run();
  expect(restoredOn).toEqual(['machine 2']);
});

it('uses no other machine if the store is a volume of the first', async () => {
  await expect(cluster([12, 99], { hasBucket: false }).run()).rejects.toThrow('machine 1 has 12.0 GiB free');
});

it.each<[string, Layer]>([
  ['took too long', { ok: false, stdout: `f5 99 ${gigabyte}`, problem: 'took too long' }],
  ['stat has printed ""', { ok: true, stdout: '', problem: '' }],
  ['no answer', new UnreachableError('no answer')],
])('takes room that cannot be measured for too little: %s', async (cause, layer) => {
  await expect(cluster([layer]).run()).rejects.toThrow(`The free space on machine 1 is not known (${cause})`);
  const { run, restoredOn } = cluster([layer, 13]);
  await run();
  expect(restoredOn).toEqual(['machine 2']);
});
