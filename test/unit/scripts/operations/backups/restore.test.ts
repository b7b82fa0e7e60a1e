import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { checkSettings } from '../../../../../cluster/settings/checks.js';
import { inheritedSettings, recordSource, withOwnCertificate } from '../../../../../scripts/state/archive-source.js';
import { closeArchives, openArchive, readArchives } from '../../../../../scripts/state/archives.js';
import { parseRecoveryTarget } from '../../../../../scripts/operations/backups/recovery-target.js';
import { archiveLatestWal, chooseArchive, exportCommand } from '../../../../../scripts/operations/backups/restore.js';
import type { Live } from '../../../../../scripts/access/open.js';
import { container, fakeDocker, ok, silentReport } from '../../fakes.js';

vi.mock('../../../../../scripts/operations/backups/make-backup.js', () => ({
  archiveNow: () => Promise.reject(new Error('the store is full')),
}));

const live = { docker: fakeDocker([], () => ok()) } as Live;
const backup = { schedule: '02:00', days: 14, waiting: 3072 };
const settings = { prefix: 'one', backup };

describe('the archive to restore from', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'pgraft-restore-'));
    vi.stubEnv('PGRAFT_HOME', directory);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });

  it.each([
    ['2026-12-05 12:00Z', 'one-20261201-000000'],
    ['2026-12-15 12:00Z', 'one-20261210-000000'],
    ['latest', 'one-20261210-000000'],
  ])('for %s is %s after backups were turned off and on', async (to, name) => {
    openArchive('one', backup, new Date('2026-12-01'));
    closeArchives('one');
    openArchive('one', backup, new Date('2026-12-10'));
    expect(await chooseArchive(live, settings, { moment: parseRecoveryTarget(to) })).toMatchObject({ name });
  });

  it('is read with rotated S3 keys, unless they are for another store', async () => {
    const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/' };
    vi.stubEnv('PGRAFT_S3_KEY', 'key').stubEnv('PGRAFT_S3_SECRET', 'old');
    openArchive('one', { ...backup, s3 });
    vi.stubEnv('PGRAFT_S3_SECRET', 'new');
    const secretFor = async (bucket: string) =>
      (await chooseArchive(live, { prefix: 'one', backup: { ...backup, s3: { ...s3, bucket } } })).s3?.secret;
    expect(await secretFor('backups')).toBe('new');
    expect(await secretFor('other')).toBe('old');
  });

  it('is that of the servers if backups.json is an older copy, and both keys are kept', async () => {
    const { archive: old } = openArchive('one', backup, new Date('2026-12-01'));
    const newer = { name: 'one-20261210-000000', encryption: 'newer' };
    const docker = fakeDocker([container(1)], () => ok(`repo1-path=/b/${newer.name}\nrepo1-cipher-pass=newer\n`));
    expect(await chooseArchive({ docker }, settings)).toEqual(newer);
    expect(readArchives('one')).toEqual([{ ...old, closed: true }, newer]);
  });

  it('supplies the deployed settings that the command does not have', async () => {
    const deployed = {
      packages: ['postgresql-17-cron'],
      preloadLibraries: ['pg_cron'],
      backup: { ...backup, days: 90 },
    };
    const inherited = async (declared = {}) =>
      inheritedSettings(await chooseArchive(live, settings), checkSettings(declared, 'test'));
    openArchive('one', backup);
    expect(await inherited()).toEqual({});
    recordSource(hookCluster(checkSettings({ prefix: 'one', ...deployed }, 'test'), 'image'));
    // that limit of the WAL queue is the default which earlier releases have recorded
    expect(await inherited()).toEqual({ ...deployed, backup: { schedule: '02:00', days: 90 } });
    expect(await inherited({ packages: ['less'], backup: true })).toEqual({ preloadLibraries: ['pg_cron'] });
  });

  it.each([
    [17, 18],
    [18, 17],
  ])('of PostgreSQL %i is read by that version, with its own packages, where %i is declared', async (own, other) => {
    const of = (version: number) => ({ postgresVersion: version, packages: [`postgresql-${version}-cron`] });
    openArchive('one', backup);
    recordSource(
      hookCluster(checkSettings({ ...settings, ...of(own) }, 'test'), `postgres-pgraft:${own}-0a1b2c3d4e5f`),
    );
    const declared = checkSettings({ ...of(other), postgresRelease: `${other}.1` }, 'test');
    const used = { ...declared, ...inheritedSettings(await chooseArchive(live, settings), declared) };
    expect(used).toMatchObject({ ...of(own), postgresRelease: `${own}.0` });
    // a release refuses a key that it does not know
    expect(JSON.stringify(readArchives('one')).includes('postgresVersion')).toBe(own === 18);
  });

  it("supplies the store's certificate on a machine that lacks the file", () => {
    const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/', certificate: 'lost.pem' };
    const archive = { name: 'one', encryption: 'x', s3: { ...s3, key: 'k', secret: 's', certificate: btoa('PEM') } };
    const path = withOwnCertificate({ backup: { ...backup, s3 } }, archive, 'two').backup?.s3?.certificate;
    expect(readFileSync(path ?? '', 'utf8')).toBe('PEM');
  });

  it('needs the copy of backups.json once the servers are gone', async () => {
    await expect(chooseArchive(live, settings)).rejects.toThrow(/put back your copy of .*backups.json/);
  });
});

describe('a restore', () => {
  it('continues while archiving fails, except to latest', async () => {
    expect(await archiveLatestWal(live, { kind: 'time', at: 0 }, silentReport())).toBeUndefined();
    await expect(archiveLatestWal(live, { kind: 'latest' }, silentReport())).rejects.toThrow('give a time');
    const notes: string[] = [];
    const report = { ...silentReport(), note: (line: string) => notes.push(line) };
    expect(await archiveLatestWal(live, { kind: 'latest' }, report, true)).toBeUndefined();
    expect(notes).toContainEqual(expect.stringContaining('warning: the newest WAL is not archived'));
  });

  it('prints variables that survive the shell', () => {
    const pooler = JSON.stringify({ port: 6532, note: "it's $HOME" });
    const script = `${exportCommand({ PGRAFT_POOLER: pooler })}; printf %s "$PGRAFT_POOLER"`;
    expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(pooler);
  });
});
