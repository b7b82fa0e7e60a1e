import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { currentArchive, openArchive } from '../../../../../scripts/state/archives.js';
import {
  generateSecrets,
  isPlaceholder,
  readSecrets,
  secretsPath,
  writeSecrets,
} from '../../../../../scripts/state/secrets.js';
import { forgetLostCluster } from '../../../../../scripts/operations/backups/pending-restore.js';
import { keepPasswords } from '../../../../../scripts/operations/backups/stored-passwords.js';
import { drivers, driverUrl } from '../../../../../scripts/status/driver-urls.js';
import { failed, fakeDocker, ok, silentReport } from '../../fakes.js';

/** Of the password in the example of RFC 7677. */
const pencil =
  'SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=';

async function kept(answer: ReturnType<typeof ok>, stored: readonly string[], secrets = generateSecrets()) {
  return keepPasswords('one', { secrets, stored }, { docker: fakeDocker([], () => answer), report: silentReport() });
}

describe('the passwords of restored data', () => {
  const both = ok(`app\t${pencil}\npostgres\t${pencil}\n`);

  it('are those that fit its verifiers, not the newest', async () => {
    expect(await kept(both, ['older', 'pencil', 'newer'])).toMatchObject({
      application_password: 'pencil',
      superuser_password: 'pencil',
    });
  });

  it('may come from secrets.json', async () => {
    const secrets = { ...generateSecrets(), application_password: 'pencil' };
    expect((await kept(both, [], secrets)).application_password).toBe('pencil');
  });

  it('fit in a spelling that PostgreSQL normalizes', async () => {
    expect((await kept(both, ['ｐencil'])).application_password).toBe('ｐencil');
  });

  it.each([`app\t${pencil}\n`, 'app\t\\N\n', 'app\tmd5abc\n', ''])('are unknown if none fits %j', async (verifiers) => {
    const secrets = await kept(ok(verifiers), ['pen']);
    expect(isPlaceholder(secrets.application_password)).toBe(true);
    expect(isPlaceholder(secrets.superuser_password)).toBe(true);
    expect(await kept(ok(verifiers), ['pen'], secrets)).toEqual(secrets);
  });

  it('are not taken for unknown when the server does not answer', async () => {
    await expect(kept(failed('no space left'), ['pencil'])).rejects.toThrow('no space left');
  });

  it.each(drivers)('are left out of a URL for %s if unknown', (driver) => {
    const endpoints = [{ host: 'one', port: 1 }];
    const url = driverUrl(driver, { endpoints, session: 'read-write', password: undefined });
    expect(url).toMatch(/\/\/app@|[uU]ser(name)?=app/);
    expect(url).not.toMatch(/password|undefined/i);
  });
});

it('a restored cluster has the passwords and S3 keys of the lost one, but neither its archive nor its Raft key', () => {
  const directory = mkdtempSync(join(tmpdir(), 'pgraft-lost-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  vi.stubEnv('PGRAFT_HOME', directory).stubEnv('PGRAFT_S3_KEY', 'key').stubEnv('PGRAFT_S3_SECRET', 'secret');
  const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/' };
  const backup = { schedule: '02:00', days: 14, waiting: 3072, s3 };
  const lost = { ...generateSecrets(), formed: true, members: [1] };
  writeSecrets(secretsPath('one'), lost);
  openArchive('one', backup, new Date(0));
  vi.stubEnv('PGRAFT_S3_KEY', '').stubEnv('PGRAFT_S3_SECRET', '');

  forgetLostCluster('one');

  const secrets = readSecrets(secretsPath('one'));
  expect(secrets).toMatchObject({ application_password: lost.application_password, formed: false, members: [] });
  expect(secrets?.raft_key).not.toBe(lost.raft_key);
  expect(secrets?.replication_password).not.toBe(lost.replication_password);
  expect(currentArchive('one')).toBeUndefined();
  expect(() => openArchive('one', { ...backup, s3: { ...s3, bucket: 'other' } })).toThrow('set PGRAFT_S3_KEY');
  expect(openArchive('one', backup)).toMatchObject({ isNew: true, archive: { s3: { secret: 'secret' } } });
});
