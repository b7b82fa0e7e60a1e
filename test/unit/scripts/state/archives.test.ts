import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  archiveOf,
  archivesPath,
  closeArchives,
  currentArchive,
  keepsItsBucket,
  openArchive,
  readArchives,
} from '../../../../scripts/state/archives.js';
import { withOwnCertificate } from '../../../../scripts/state/archive-source.js';
import { archiveLines, backupLines } from '../../../../scripts/operations/backups/backup-settings.js';

const settings = { schedule: '02:00', days: 14, waiting: 3072 };
const s3 = { bucket: 'backups', endpoint: 'store.example.org:9000', region: 'here', path: '/team' };
const elsewhere = { ...settings, s3 };
const keys = { PGRAFT_S3_KEY: 'key', PGRAFT_S3_SECRET: 'secret' };

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'pgraft-archives-'));
  vi.stubEnv('PGRAFT_HOME', directory);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});

describe('the archives of a cluster', () => {
  it('begin with the first backup settings, and continue while the location is unchanged', () => {
    const now = new Date('2026-12-21T18:30:05Z');
    const first = openArchive('one', settings, now);
    expect(first).toMatchObject({ isNew: true, archive: { name: 'one-20261221-183005' } });
    expect(openArchive('one', { ...settings, days: 7 })).toEqual({ ...first, isNew: false });
    expect(statSync(archivesPath('one')).mode & 0o777).toBe(0o600);
  });

  it('start again for a new location or a recreated cluster; older ones stay readable', () => {
    const first = openArchive('one', settings, new Date(0)).archive;
    Object.entries(keys).forEach(([name, value]) => vi.stubEnv(name, value));
    const second = openArchive('one', elsewhere, new Date(1000)).archive;
    expect(readArchives('one')).toEqual([{ ...first, closed: true }, second]);
    closeArchives('one');
    expect(currentArchive('one')).toBeUndefined();
    expect(openArchive('one', elsewhere, new Date(2000)).isNew).toBe(true);
    expect(readArchives('one')).toHaveLength(3);
  });

  it('need the keys of their store once; others in the environment take their place', () => {
    expect(() => openArchive('one', elsewhere)).toThrow('set PGRAFT_S3_KEY and PGRAFT_S3_SECRET');
    expect(readArchives('one')).toEqual([]);
    Object.entries(keys).forEach(([name, value]) => vi.stubEnv(name, value));
    const { name } = openArchive('one', elsewhere).archive;
    vi.unstubAllEnvs();
    vi.stubEnv('PGRAFT_HOME', directory);
    expect(openArchive('one', elsewhere).archive.s3).toMatchObject({ key: 'key', secret: 'secret' });
    vi.stubEnv('PGRAFT_S3_SECRET', 'other');
    expect(openArchive('one', elsewhere)).toMatchObject({ isNew: false, archive: { name, s3: { secret: 'other' } } });
    expect(currentArchive('one')?.s3?.secret).toBe('other');
  });

  it('are recovered from a server’s configuration', () => {
    const certificate = join(directory, 'authority.pem');
    writeFileSync(certificate, '\uFEFF-----BEGIN CERTIFICATE-----\r\nMII\r\n-----END CERTIFICATE-----\r\n');
    Object.entries(keys).forEach(([name, value]) => vi.stubEnv(name, value));
    for (const one of [settings, elsewhere, { ...settings, s3: { ...s3, path: '/', certificate } }]) {
      const { archive } = openArchive('one', one);
      expect(archiveOf(backupLines(archive, one).join('\n'))).toEqual({ ...archive, continues: undefined });
    }
    expect(archiveOf('')).toBeUndefined();
  });

  it('name a certificate that cannot be used', () => {
    Object.entries(keys).forEach(([name, value]) => vi.stubEnv(name, value));
    const path = join(directory, 'none.pem');
    const open = () => openArchive('one', { ...settings, s3: { ...s3, certificate: path } });
    expect(open).toThrow('there is no such file');
    writeFileSync(path, 'MII');
    expect(open).toThrow('it has no certificate');
  });

  describe('that was restored, and remembers the certificate as a path in the restoring folder,', () => {
    const pem = (text: string) => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`;

    function restored() {
      Object.entries(keys).forEach(([name, value]) => vi.stubEnv(name, value));
      const source = {
        name: 'one',
        encryption: 'x',
        s3: { ...s3, key: 'k', secret: 's', certificate: btoa(pem('A')) },
      };
      const inherited = { backup: { ...settings, s3: { ...s3, certificate: 'lost.pem' } } };
      const path = withOwnCertificate(inherited, source, 'two').backup?.s3?.certificate ?? '';
      const store = { ...s3, certificate: path };
      const open = (changes = {}) => openArchive('two', { ...settings, s3: { ...store, ...changes } });
      return { path, store, open, archive: open().archive };
    }

    it('keep that certificate on a machine without the file', () => {
      const { path, store, open, archive } = restored();
      rmSync(path);
      expect(open()).toEqual({ archive, isNew: false });
      expect(keepsItsBucket(archive, store)).toBe(true);
    });

    it('take a renewed one from the file', () => {
      const { path, open } = restored();
      writeFileSync(path, pem('B'));
      expect(open().archive.s3?.certificate).toBe(btoa(pem('B')));
    });

    it("lend it neither to another store nor to a missing file of the user's", () => {
      const { path, open } = restored();
      rmSync(path);
      for (const changes of [
        { endpoint: 'other.example.org' },
        { certificate: join(directory, 'two', 'mine.pem') },
        { certificate: join(directory, 'store-certificate.pem') },
      ])
        expect(() => open(changes)).toThrow('there is no such file');
    });
  });

  it('are never taken for none when the file is damaged', () => {
    openArchive('one', settings);
    writeFileSync(archivesPath('one'), '[{');
    expect(() => openArchive('one', settings)).toThrow('put your copy of it there');
  });
});

describe('the URI style sent to servers', () => {
  it('is the bucket in the name of the host for Amazon, and in the path for others', () => {
    const archive = { name: 'one-1', encryption: 'e', s3: { ...s3, key: 'k', secret: 's' } };
    expect(archiveLines(archive)).toContain('repo1-s3-uri-style=path');
    expect(archiveLines(archive)).toContain('repo1-storage-port=9000');
    const amazon = { ...archive, s3: { ...archive.s3, endpoint: 's3.eu-central-1.amazonaws.com', path: '/' } };
    expect(archiveLines(amazon)).toEqual(expect.arrayContaining(['repo1-s3-uri-style=host', 'repo1-path=/one-1']));
  });
});
