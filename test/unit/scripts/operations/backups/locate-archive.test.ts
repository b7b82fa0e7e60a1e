import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { defaultBackupSettings } from '../../../../../cluster/settings/backup.js';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { locateArchive } from '../../../../../scripts/operations/backups/locate-archive.js';
import * as restoreData from '../../../../../scripts/operations/backups/restore-data.js';
import { silentReport } from '../../fakes.js';
import { Engine } from '../../../../../scripts/access/engine.js';
import type { Backup } from '../../../../../scripts/access/view-details.js';
import { UnreachableError } from '../../../../../scripts/access/docker-errors.js';

/** The number of backups in each bucket that exists. */
let buckets: Record<string, number>;

const place = { endpoint: 'store.example.org', region: 'here', path: '/' };
const recorded = { name: 'one-1', encryption: 'x', s3: { ...place, bucket: 'old', key: 'k', secret: 's' } };
const server = vi.fn(async () => Promise.resolve({ image: 'i', buildArguments: {}, memory: 0, environment: [] }));
const options = { server, report: silentReport(), end: new AbortController().signal };
const locate = async (bucket: string) =>
  locateArchive(recorded, { prefix: 'one', backup: { ...defaultBackupSettings, s3: { ...place, bucket } } }, options);

afterEach(() => {
  vi.restoreAllMocks();
});
// spies, because the test files of a worker share their modules
beforeEach(() => {
  vi.spyOn(Engine.prototype, 'hasVolume').mockResolvedValue(false);
  vi.spyOn(restoreData, 'listArchive').mockImplementation(async ({ archive }) => {
    const length = buckets[archive.s3?.bucket ?? ''];
    if (length === undefined) throw new UserError('no such bucket');
    return Promise.resolve({ made: Array.from<Backup>({ length }), underWay: undefined });
  });
  server.mockClear();
});

describe('an archive', () => {
  it.each([
    ['new', 'the bucket was moved', { new: 1 }],
    ['new', 'its files were moved', { old: 0, new: 1 }],
    ['old', 'later backups go elsewhere', { old: 1, new: 0 }],
    ['old', 'it was copied', { old: 1, new: 1 }],
    ['old', 'it never had a backup', { old: 0 }],
  ])('is read from the %s bucket if %s', async (bucket, _, present) => {
    buckets = present;
    expect(await locate('new')).toMatchObject({ name: 'one-1', encryption: 'x', s3: { bucket } });
  });

  it('that is in neither store has both named', async () => {
    buckets = { new: 0 };
    await expect(locate('new')).rejects.toThrow(/names bucket old at .*no such bucket\n.*bucket new at .*no backups/);
  });

  it('is not taken for moved because the engine did not answer', async () => {
    buckets = { old: 1, new: 1 };
    vi.mocked(restoreData.listArchive).mockRejectedValueOnce(new UnreachableError('Docker does not answer'));
    await expect(locate('new')).rejects.toThrow(/^Docker does not answer$/);
  });

  it('is not searched for while the settings name its store', async () => {
    expect(await locate('old')).toBe(recorded);
    expect(server).not.toHaveBeenCalled();
  });

  it('in a volume that is missing gets the command that makes it, before an image is built', async () => {
    const located = locateArchive({ name: 'one-1', encryption: 'x' }, { prefix: 'one', backup: undefined }, options);
    await expect(located).rejects.toThrow(/docker volume create --opt .* one-backups$/);
    expect(server).not.toHaveBeenCalled();
  });
});
