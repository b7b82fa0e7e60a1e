import { beforeEach, describe, expect, it, vi } from 'vitest';
import { checkSettings } from '../../../../cluster/settings/checks.js';
import { backupLines } from '../../../../scripts/operations/backups/backup-settings.js';
import { archiveOf, openArchive, readArchives, rotateArchive } from '../../../../scripts/state/archives.js';
import { newHome } from '../operations/tls/world.js';

const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/team' };
const byKeys = { schedule: '02:00', days: 14, waiting: 3072, s3 };
const role = { key: '', secret: '', metadataService: '127.0.0.1:1338' };
const byRole = { ...byKeys, s3: { ...s3, metadataService: role.metadataService } };

function setKeys(value: string): void {
  for (const name of ['PGRAFT_S3_KEY', 'PGRAFT_S3_SECRET']) vi.stubEnv(name, value);
}

beforeEach(() => {
  newHome();
  setKeys('');
});

describe('the setting metadataService', () => {
  const read = (metadataService: string) =>
    checkSettings({ backup: { s3: { ...s3, metadataService } } }, 'test').backup?.s3?.metadataService;

  it.each([
    ['127.0.0.1:1338', '127.0.0.1:1338'],
    ['http://metadata.example/', 'metadata.example'],
  ])('reads %s', (given, expected) => {
    expect(read(given)).toBe(expected);
  });

  it.each(['https://metadata.example', 'metadata.example/latest', 'metadata.example:0', 'one\nrepo1-path=/'])(
    'refuses %j',
    (given) => {
      expect(() => read(given)).toThrow('not host[:port]');
    },
  );
});

describe("an archive that is reached by the machines' role", () => {
  it.each(['', 'static'])('has no keys, with %j in the variables, and is recovered from a server', (keys) => {
    setKeys(keys);
    const { archive } = openArchive('one', byRole);
    expect(archive.s3).toEqual({ ...s3, ...role });
    const lines = backupLines(archive, byRole).join('\n');
    expect(lines).not.toMatch(/^repo1-s3-key(-secret)?=/m);
    expect(archiveOf(lines)?.s3).toEqual(archive.s3);
  });

  it('goes on from one with keys and back, and takes the closed ones along', () => {
    const stores = () => readArchives('one').map((one) => one.s3);
    setKeys('old');
    rotateArchive('one', openArchive('one', byKeys, new Date(0)).archive);
    setKeys('');
    expect(openArchive('one', byRole).isNew).toBe(false);
    expect(stores()).toEqual(Array(2).fill({ ...s3, ...role }));
    expect(() => openArchive('one', byKeys)).toThrow('set PGRAFT_S3_KEY and PGRAFT_S3_SECRET');
    setKeys('new');
    expect(openArchive('one', byKeys).isNew).toBe(false);
    expect(stores()).toEqual(Array(2).fill({ ...s3, key: 'new', secret: 'new' }));
  });
});
